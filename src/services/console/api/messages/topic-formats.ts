/** Suggests the formats for a new message, based on the subjects of the topic and its newest messages. */

import { HttpError } from '../../../../base/http.js'
import { Failure } from '../../../../kafka-client/failure.js'
import type { Transport } from '../../../../kafka-client/transport.js'
import { FormatError, type ParsedSchema, unlessInvalid } from '../../../../serde/formats/format.js'
import { nullFor } from '../../../../serde/registry/registry-calls.js'
import type { SchemaLookup } from '../../../../serde/registry/schema-lookup.js'
import { Decoder } from './decoder.js'
import { scan } from './scan.js'
import { StepTime } from './step-time.js'
import type { Content, InputChoice, MessageRow, Part, SchemaTemplate, TemplateRequest, TopicFormats } from './types.js'

/** Several messages are sampled, because the newest may be a tombstone. */
const SAMPLED_MESSAGES = 5
const RECORD_SUBJECTS_MAX = 20

interface Subject {
  readonly name: string
  readonly schema: ParsedSchema
  /** The part of the subject name after "TOPIC-": `key`, `value`, or a record name. */
  readonly suffix: string
}

export async function topicFormats(
  client: Transport,
  topic: string,
  lookup: SchemaLookup,
  signal: AbortSignal,
): Promise<TopicFormats> {
  const messages = await newestMessages(client, topic, lookup, signal)
  const [key, value] = (['key', 'value'] as const).map(part => messages.find(one => one[part] !== null)?.[part] ?? null)
  try {
    const subjects = await findSubjects(topic, lookup)
    const choice = async (part: Part, newest: Content | null) => {
      const schema = newest?.schemaId === undefined ? null : await lookup.byId(newest.schemaId, `${topic}-${part}`)
      return choiceFor(part, subjects, newest, newest?.message ?? schema?.recordName)
    }
    const choices = { key: await choice('key', key!), value: await choice('value', value!) }
    // Warn if the newest message has a schema id that could not be resolved, as when there is no registry.
    const doubt = (part: Part, newest: Content | null) => (choices[part].format === 'schema' ? null : newest?.problem)
    const reason = doubt('value', value!) ?? doubt('key', key!)
    return reason ? { ...choices, problem: `The newest message seems to have a schema. ${reason}` } : choices
  } catch (error) {
    if (!(error instanceof HttpError || error instanceof FormatError)) throw error
    return { key: likeNewest(key!), value: likeNewest(value!), problem: error.message }
  }
}

/** Reads the newest messages. Returns none on failure, because a producer may lack the Read permission. */
async function newestMessages(client: Transport, topic: string, lookup: SchemaLookup, signal: AbortSignal) {
  try {
    const request = { topic, limit: SAMPLED_MESSAGES }
    return (await scan(client, request, new Decoder(request, lookup), new StepTime(signal))).messages
  } catch (error) {
    if (error instanceof HttpError || error instanceof Failure) return [] as readonly MessageRow[]
    throw error
  }
}

/** Finds the subjects of a topic, as named by TopicNameStrategy or TopicRecordNameStrategy. */
async function findSubjects(topic: string, lookup: SchemaLookup): Promise<Subject[]> {
  const listed = (await lookup.subjectsWith(`${topic}-`)).map(name => name.slice(topic.length + 1))
  const recordNames = listed.filter(suffix => !/^(key|value)$|-(key|value)$/.test(suffix)).slice(0, RECORD_SUBJECTS_MAX)
  const subjects: Subject[] = []
  for (const suffix of ['key', 'value', ...recordNames]) {
    const name = `${topic}-${suffix}`
    const schema = (await lookup.latest(name).catch(nullFor(403, 404)))?.schema
    const isOfTopic =
      !recordNames.includes(suffix) || schema?.recordName === suffix || schema?.messages.includes(suffix)
    if (schema !== undefined && isOfTopic) subjects.push({ name, schema, suffix })
  }
  return subjects
}

/** Chooses the format of a new key or value. `newest` is the topic's latest one, and `recordName` its type name. */
function choiceFor(part: Part, subjects: readonly Subject[], newest: Content | null, recordName?: string): InputChoice {
  const withSuffix = (suffix: string | undefined) => subjects.find(one => one.suffix === suffix)
  // If no message shows which subject to use, guess: record names ending in "key" are for keys, others for values.
  const isLikely = ({ suffix }: Subject) => !/^(key|value)$/.test(suffix) && /key$/i.test(suffix) === (part === 'key')
  const isUndecided = newest === null || (part === 'value' && newest.schemaId === undefined)
  const subject = withSuffix(part) ?? withSuffix(recordName) ?? (isUndecided ? subjects.find(isLikely) : undefined)
  if (subject === undefined) return likeNewest(newest)
  const message = [subject.suffix, newest?.message].find(name => subject.schema.messages.includes(name ?? ''))
  return { format: 'schema', subject: subject.name, message }
}

function likeNewest(content: Content | null): InputChoice {
  if (content?.schemaId !== undefined) return { format: 'schema', schemaId: content.schemaId, message: content.message }
  const format = content?.format
  return { format: format === 'json' || format === 'long' || format === 'integer' ? format : 'text' }
}

export async function schemaTemplate(request: TemplateRequest, lookup: SchemaLookup): Promise<SchemaTemplate> {
  const { subject, schemaId, message } = request
  try {
    const { id, schema } =
      schemaId === undefined
        ? await lookup.latest(subject)
        : { id: schemaId, schema: await lookup.byId(schemaId, subject) }
    const template = unlessInvalid(() => schema.template(message)) ?? null
    return { type: schema.type, schemaId: id, messages: schema.messages, template }
  } catch (error) {
    throw error instanceof FormatError ? new HttpError(422, error.message) : error
  }
}
