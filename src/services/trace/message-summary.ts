import { errorName } from '#protocol/errors.js'
import { BATCH_HEADER_BYTES, recordsCount, sizeInBytes } from '#protocol/records/batch.js'
import { type FieldSpec, type Fields, inRange } from '#protocol/schema.js'
import { brokerOptionOf, findOption } from '../../config/options.js'
import { type ApiBody, type ClientRequest, readRequestBody, readResponseBody } from './client-request.js'
import { type ApiItem, listItems, type TopicNames, visitItems } from './items.js'
import { layoutOf } from './layouts.js'

export type MessageSide = 'request' | 'response'

/** A request or response as plain data, with records and credentials removed. */
export interface MessageSummary {
  readonly message: ApiBody | null
  readonly topics: readonly string[]
  readonly groups: readonly string[]
  readonly errors: readonly string[]
}

export const NO_MESSAGE: MessageSummary = { message: null, topics: [], groups: [], errors: [] }

/** The frames of these APIs may contain credentials, and are never kept. */
export const WITH_CREDENTIALS = /^SaslAuthenticate|AlterConfigs|AlterUserScram|DelegationToken/

export function summarize(
  request: ClientRequest,
  side: MessageSide,
  frame: Buffer,
  nameOf: TopicNames,
): MessageSummary {
  const { api, version } = request
  // Record nothing of a SASL request, because even its size reveals the length of the password.
  if (api.name === 'SaslAuthenticate' && side === 'request') return NO_MESSAGE
  const body = (side === 'request' ? readRequestBody : readResponseBody)(request, frame)
  if (body === null) return NO_MESSAGE
  const layout = layoutOf(api, version)
  const items: ApiItem[] = side === 'request' ? listItems(body, layout, nameOf) : []
  if (side === 'response') visitItems(body, layout.response, {}, nameOf, ({ topic }) => items.push({ topic }))
  const errors = new Set<string>()
  const message = plainStruct(body, api[side].fields, { version, errors, nameOf })
  const all = (key: 'topic' | 'group') => [...new Set(items.flatMap(item => item[key] ?? []))]
  return { message, topics: all('topic'), groups: all('group'), errors: [...errors] }
}

interface Walk {
  readonly version: number
  readonly errors: Set<string>
  readonly nameOf: TopicNames
}

/** Copies the fields that exist in this version, and adds topic names where the version has only topic ids. */
function plainStruct(struct: ApiBody, fields: Fields, walk: Walk): ApiBody {
  const plain: ApiBody = {}
  for (const [name, { spec }] of Object.entries(fields)) {
    const value = struct[name]
    if (inRange(spec.versions, walk.version)) plain[name] = plainValue(value, spec, walk)
    else if (name === 'name' || name === 'topic') plain[name] = walk.nameOf(struct.topicId) ?? null
    if ((name === 'errorCode' || name === 'partitionErrorCode') && value !== 0) walk.errors.add(errorName(value))
  }
  if (typeof plain.value === 'string' && mayBeSecret(plain.name)) plain.value = '[hidden]'
  return plain
}

/** Converts a field for display. Bytes are replaced by their size, because they may hold credentials. */
function plainValue(value: unknown, spec: FieldSpec, walk: Walk): unknown {
  if (value === null) return null
  switch (spec.kind) {
    case 'struct':
      return plainStruct(value as ApiBody, spec.fields!, walk)
    case 'array':
      return (value as unknown[]).map(element => plainValue(element, spec.element!, walk))
    case 'bytes':
      return { bytes: (value as Uint8Array).length }
    case 'records':
      return { bytes: (value as Uint8Array).length, count: recordCount(value as Uint8Array) }
    default:
      // Replace a bigint and Infinity, which JSON cannot represent.
      if (typeof value === 'bigint') return String(value)
      return value === Infinity ? Number.MAX_SAFE_INTEGER : value
  }
}

function mayBeSecret(name: string): boolean {
  const option = findOption('topic', name) ?? findOption('group', name) ?? brokerOptionOf(name)
  return option === null || option.type === 'PASSWORD'
}

/** The number of records in all whole batches. */
function recordCount(batches: Uint8Array): number {
  let count = 0
  for (let at = 0; at + BATCH_HEADER_BYTES <= batches.length;) {
    const bytes = sizeInBytes(batches, at)
    if (bytes < BATCH_HEADER_BYTES || at + bytes > batches.length) break
    count += recordsCount(batches, at)
    at += bytes
  }
  return count
}
