import { printable } from '../../../runtime/text.js'
import { guidOfDigest } from '../../../serde/registry/state/content.js'
import type { SchemaVersion } from '../../../serde/registry/state/subject.js'
import { unknownFieldsOf } from '../../../serde/registry/stored/unknown-fields.js'
import type { RegistryCall } from '../operations/call.js'
import { unlessEmpty } from '../operations/contract.js'
import { errors } from '../operations/errors.js'
import type { Listing } from '../operations/listing.js'
import { targetSubject } from '../operations/references.js'
import type { Input } from './input.js'

/** The default and the maximum of `limit` in lists of schemas. */
export const SCHEMAS_PER_PAGE = 1000
const PAGE_LENGTH_MAX = 32 * 1024 * 1024

export function jsonText(value: unknown): string {
  return printable(JSON.stringify(value))
}

export interface PageOptions<T> {
  readonly limitMax?: number
  readonly present?: (item: T) => unknown
}

/** The items that `offset` and `limit` select, as JSON. */
export async function page<T>(
  { pace }: RegistryCall,
  input: Input,
  items: Listing<T>,
  { limitMax = Number.POSITIVE_INFINITY, present = item => item }: PageOptions<T> = {},
): Promise<string> {
  const limit = input.integer('limit')
  const count = limit > 0 ? Math.min(limit, limitMax) : limitMax
  let skips = input.integer('offset')
  if (skips < 0) throw errors.badRequest('offset must not be negative')
  const texts: string[] = []
  let length = 0
  for (const item of items) {
    if (pace.isDue) await pace.pause()
    if (item === undefined || skips-- > 0) continue
    const text = jsonText(present(item))
    length += text.length
    if (length > PAGE_LENGTH_MAX) {
      throw errors.unprocessable(`The response is too large: set limit=${texts.length}, and use offset for the rest`)
    }
    if (texts.push(text) === count) break
  }
  return `[${texts.join(',')}]`
}

export function entityOf(stored: SchemaVersion) {
  const { subject, version, id, schemaType, metadata, ruleSet, schema } = stored
  const guid = guidOfDigest(stored.digest)
  const references = unlessEmpty(stored.references)
  const entity = { subject, version, id, guid, schemaType, references, metadata, ruleSet, schema }
  return { ...entity, ...unknownFieldsOf(stored.unknownFields ?? {}, Object.keys(entity)) }
}

/** Builds the response for a version, printing its schema as the `format` query parameter requests. */
export async function formatEntity({ state, schemas }: RegistryCall, input: Input, stored: SchemaVersion) {
  const format = input.text('format').trim()
  if (format === '') return entityOf(stored)
  return { ...entityOf(stored), schema: await (await schemas.parse(state, stored)).formatted(format) }
}

/** Builds a version's response with its timestamp, its deleted flag, and the tags requested by `findTags`. */
export async function describeEntity(call: RegistryCall, input: Input, stored: SchemaVersion) {
  const wanted = new Set(input.texts('findTags'))
  const tagged = wanted.size === 0 ? [] : await (await call.schemas.parse(call.state, stored)).inlineTags()
  const schemaTags = tagged
    .filter(({ add }) => wanted.has('*') || add.some(tag => wanted.has(tag)))
    .map(({ entityPath, entityType, add }) => ({ schemaEntity: { entityPath, entityType }, tags: add }))
  const entity = await formatEntity(call, input, stored)
  if (input.text('referenceFormat') === 'qualified') {
    entity.references &&= entity.references.map(one => ({ ...one, subject: targetSubject(stored.subject, one) }))
  }
  return { ...entity, schemaTags: unlessEmpty(schemaTags), ts: stored.timestamp, deleted: stored.deleted }
}
