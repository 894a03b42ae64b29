/** Encodes the records of one call of `produce`, with the schemas that the registry has now. */

import { HttpError } from '../../../base/http.js'
import { Place } from '../../../base/place.js'
import type { PartChoice } from '../../../serde/record-codec.js'
import type { SchemaLookup } from '../../../serde/registry/schema-lookup.js'
import type { Part } from '../../../serde/types.js'
import { type GivenOptions, OVER_HTTP, type SchemaSupport } from '../data/encoding-input.js'
import type { Operation } from '../data/operation.js'
import type { TopicRecords } from '../data/record-input.js'
import { type Choice, type Choices, PARTS, readChoices } from './choices.js'
import { encodeRecords, isMarked, misnamedSubject, withSchemaId } from './encode-records.js'
import { lookupIn, retryingRegistry, TURN_ON } from './own-registry.js'

const AUTO: PartChoice = { decoding: 'auto' }

export async function encodeProduced(
  operation: Operation,
  input: TopicRecords,
  options: GivenOptions,
  support: SchemaSupport,
): Promise<TopicRecords> {
  const { choices, lookup } = await openCall(operation, options, support)
  try {
    const key = await withVersion(choices.key, `${input.topic}-key`, lookup)
    const chosen: Record<Part, PartChoice | null> = {
      key,
      value: await withVersion(choices.value, `${input.topic}-value`, lookup),
    }
    const needsSubject = support.usesSubjects && chosen.value === null && input.records.some(one => one.pending?.value)
    const isMisnamed = needsSubject && (await hasOnlyBareSubject(input.topic, lookup))
    return await encodeRecords(input, lookup, (given, part) => {
      if (isMisnamed && part === 'value' && !isMarked(given)) throw misnamedSubject(input.topic)
      const choice = chosen[part]
      if (choice?.schemaId !== undefined) return { input: withSchemaId(given, choice.schemaId), choice }
      return { input: given, choice: choice ?? (support.usesSubjects || isMarked(given) ? AUTO : null) }
    })
  } catch (error) {
    throw error instanceof HttpError ? operation.error(error.message) : error
  }
}

/** Reads the encoding options of a `produce` or `records` call, and creates the call's schema lookup. */
export async function openCall(
  operation: Operation,
  options: GivenOptions,
  { registry }: SchemaSupport,
): Promise<{ readonly choices: Choices; readonly lookup: SchemaLookup }> {
  const choices = await readChoices(options, new Place([]), options[OVER_HTTP] ? null : '.')
  const access = retryingRegistry(operation, registry)
  const name = PARTS.map(part => choices[part]?.registryOption).find(Boolean)
  if (name !== undefined && access === null) throw operation.error(`${name} needs a schema registry: ${TURN_ON}`)
  return { choices, lookup: lookupIn(access) }
}

async function hasOnlyBareSubject(topic: string, lookup: SchemaLookup): Promise<boolean> {
  const subjects = await lookup.subjectsWith(topic)
  return subjects.includes(topic) && !subjects.includes(`${topic}-value`)
}

async function withVersion(
  choice: Choice | null,
  ownSubject: string,
  lookup: SchemaLookup,
): Promise<PartChoice | null> {
  if (choice === null || choice.version === null) return choice
  const { subject = ownSubject, version, message } = choice
  const schemaId = await lookup.idOf(subject, version)
  return { decoding: 'schema', schema: await lookup.byId(schemaId, subject), schemaId, message }
}
