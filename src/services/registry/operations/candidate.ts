/** A schema that a client sends, before and after it is parsed. */
import { FormatError, isSchemaType } from '../../../serde/formats/format.js'
import type { SchemaContent } from '../../../serde/registry/state/content.js'
import type { RegistryCall } from './call.js'
import { errors } from './errors.js'
import { type CheckedSchema, Checks } from './parsed-schemas.js'
import { normalizedReferences, REFERENCES_MAX, targetOf, targetSubject } from './references.js'
import { configOf, modeOf } from './settings.js'

export const ANY_VERSION = 0
export const ANY_ID = -1
/** The maximum length of the schema text that is quoted in an error. */
export const QUOTED_LENGTH_MAX = 10 * 1024

export interface Submission extends SchemaContent {
  readonly subject: string
  /**
   * The requested version: a number, ANY_VERSION or LATEST. With LATEST, the schema becomes the latest version even if
   * it is already registered as an earlier version.
   */
  readonly version: number
  /** The id that an import asks for, or else ANY_ID. */
  readonly id: number
  readonly normalize: boolean
}

/** A parsed submission, whose text and references are in the form that is stored. */
export interface NewSchema extends Submission {
  readonly parsed: CheckedSchema
}

export function isEmpty({ schema }: SchemaContent): boolean {
  return schema.trim() === ''
}

/** Parses and validates a submission. `isNew` adds the checks that stored and imported schemas are exempt from. */
export async function parseCandidate(call: RegistryCall, submission: Submission, isNew: boolean): Promise<NewSchema> {
  const { state } = call
  const { subject, schemaType } = submission
  if (isEmpty(submission)) throw errors.invalidSchema('Empty schema')
  if (!isSchemaType(schemaType)) throw errors.invalidSchema(`Invalid schema type ${schemaType}`)
  await requireReadableReferences(call, submission)
  const config = configOf(call, subject)
  const normalize = submission.normalize || config.normalize === true
  let checks: Checks = isNew && (config.validateNewSchemas ?? normalize) ? Checks.STRICT : Checks.NORMAL
  if (modeOf(state, subject) === 'IMPORT') checks = Checks.LENIENT
  try {
    const references = submission.references.map(reference => ({
      ...reference,
      version: targetOf(state, subject, reference).version,
    }))
    const parsed = await call.schemas.parse(state, { ...submission, references }, checks)
    if (!normalize) return { ...submission, parsed, references, schema: parsed.text }
    return { ...submission, parsed, references: normalizedReferences(references), schema: await parsed.normalized() }
  } catch (error) {
    if (!(error instanceof FormatError)) throw error
    throw errors.invalidSchema(`Invalid schema ${describe(submission)}, details: ${error.message}`)
  }
}

/** Throws unless the caller may read every reference. Otherwise referencing a schema would bypass its ACLs. */
async function requireReadableReferences(call: RegistryCall, { subject, references }: Submission): Promise<void> {
  const { state, access, pace } = call
  if (references.length > REFERENCES_MAX) {
    throw errors.invalidSchema(`The schema has more than ${REFERENCES_MAX} references`)
  }
  if (pace.isDue) await pace.pause()
  for (const reference of references) {
    const name = targetSubject(subject, reference)
    const target = state.version(name, reference.version)
    await access.requireReadable(state, name, target === undefined ? [] : [target])
  }
}

function describe({ subject, version, id, schemaType, references, metadata, ruleSet, schema }: Submission): string {
  const items = references.map(item => `{name='${item.name}', subject='${item.subject}', version=${item.version}}`)
  const list = `[${items.join(', ')}]`
  const contract = `metadata=${JSON.stringify(metadata ?? null)},ruleSet=${JSON.stringify(ruleSet ?? null)}`
  return (
    `{subject=${subject},version=${version},id=${id},schemaType=${schemaType},references=${list},${contract},` +
    `schema=${schema.slice(0, QUOTED_LENGTH_MAX)},schemaTags=null,ts=null,deleted=null} ` +
    `with refs ${list} of type ${schemaType}`
  )
}
