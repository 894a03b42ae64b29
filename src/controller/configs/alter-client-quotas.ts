import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { AlterClientQuotasRequest, AlterClientQuotasResponse } from '#protocol/messages/alter-client-quotas.js'
import { hashMapOrder, hashMapSlot, javaHash } from '../../base/java-order.js'
import { inHashOrder } from '../../config/java-text.js'
import type { ClientQuotasImage, QuotaEntityPart } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { quotaEntityKey } from '../../metadata/state/client-quotas-state.js'
import {
  batchTooLargeError,
  type Command,
  type ItemError,
  NO_ERROR,
  toItemError,
  USER_RECORDS_MAX,
} from '../command.js'

type Entity = readonly QuotaEntityPart[]
type Operations = AlterClientQuotasRequest['entries'][number]['ops']

/** The valid range of an integer quota. */
interface WholeRange {
  readonly max: number
  readonly text: string
}

const LONG: WholeRange = { max: 2 ** 63, text: 'a LONG' }
const CLIENT_QUOTAS: ReadonlyMap<string, WholeRange | null> = new Map([
  ['producer_byte_rate', LONG],
  ['consumer_byte_rate', LONG],
  ['request_percentage', null],
  ['controller_mutation_rate', null],
])
const ADDRESS_QUOTAS: ReadonlyMap<string, WholeRange | null> = new Map([
  ['connection_creation_rate', { max: 2 ** 31 - 1, text: 'an INT' }],
])

export const QUOTA_ENTITY_TYPES: readonly string[] = ['user', 'client-id', 'ip']

/**
 * Sets and removes quotas. Each entity succeeds or fails independently. As in Kafka, a duplicate entity gets an error,
 * although its first entry takes effect. `unknownHosts` lists the `ip` entity names that could not be resolved.
 */
export function alterClientQuotas(
  request: AlterClientQuotasRequest,
  unknownHosts: ReadonlySet<string>,
): Command<AlterClientQuotasResponse> {
  return ({ image }) => {
    const records: MetadataRecord[] = []
    const results = new Map<string, ItemError & { readonly entity: Entity }>()
    for (const entry of request.entries) {
      const entity = normalEntity(entry.entity)
      const key = quotaEntityKey(entity)
      try {
        if (results.has(key) || new Set(entry.ops.map(op => op.key)).size < entry.ops.length) {
          const parts = entity.map(({ entityType, entityName }) => `${entityType}=${entityName}`)
          refuse(`Ignoring duplicate entity ClientQuotaEntity(entries={${parts.join(', ')}})`)
        }
        checkEntity(entity, unknownHosts)
        records.push(...buildQuotaRecords(image.clientQuotas, entity, entry.ops))
        results.set(key, { entity, ...NO_ERROR })
      } catch (error) {
        if (!(error instanceof ApiError)) throw error
        results.set(key, { entity, ...toItemError(error) })
      }
    }
    if (records.length > USER_RECORDS_MAX) throw batchTooLargeError()
    const entries = inEntityOrder([...results.values()])
    return { records: request.validateOnly ? [] : records, response: { entries } }
  }
}

/** Sorts entities as Kafka lists them, in the iteration order of a Java HashMap. */
export function inEntityOrder<T extends { readonly entity: Entity }>(items: readonly T[]): T[] {
  const add = (sum: number, part: QuotaEntityPart): number =>
    (sum + (javaHash(part.entityType) ^ javaHash(part.entityName ?? ''))) | 0
  return hashMapOrder(items, ({ entity }) => entity.reduce(add, 31))
}

/** Sorts the entity types or quota keys of one entity as Kafka lists them, in the order of a small Java HashMap. */
export function inKeyOrder(keys: readonly string[]): string[] {
  const slotOf = (key: string): number => hashMapSlot(javaHash(key), keys.length < 4 ? 4 : 8)
  return [...inHashOrder(keys)].sort((a, b) => slotOf(a) - slotOf(b))
}

/** Normalizes a quota entity. If an entity type is repeated, the last entry wins, as in Kafka. */
function normalEntity(parts: Entity): Entity {
  const names = new Map(parts.map(part => [part.entityType, part.entityName]))
  return inKeyOrder([...names.keys()]).map(entityType => ({ entityType, entityName: names.get(entityType) ?? null }))
}

function checkEntity(entity: Entity, unknownHosts: ReadonlySet<string>): void {
  if (entity.length === 0) refuse('Invalid empty client quota entity')
  for (const { entityType, entityName } of entity) {
    if (!QUOTA_ENTITY_TYPES.includes(entityType)) refuse(`Unhandled client quota entity type: ${entityType}`)
    if (entityName === '') refuse(`Empty ${entityType} not supported`)
  }
  const host = entity.find(({ entityType }) => entityType === 'ip')?.entityName
  if (host === undefined) return
  // The missing space in "shouldnot" is deliberate: the message matches Kafka's.
  if (entity.length > 1)
    refuse('Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId')
  if (host !== null && unknownHosts.has(host)) refuse(`${host} is not a valid IP or resolvable host.`)
}

/** Builds the quota records for an entity, skipping operations that change nothing. */
function buildQuotaRecords(image: ClientQuotasImage, entity: Entity, operations: Operations): MetadataRecord[] {
  const current = image.of(entity)?.quotas
  const known = entity[0]!.entityType === 'ip' ? ADDRESS_QUOTAS : CLIENT_QUOTAS
  return hashMapOrder(operations, ({ key }) => javaHash(key)).flatMap(({ key, value, remove }): MetadataRecord[] => {
    if (!remove) checkValue(key, value, known.get(key))
    if (current?.get(key) === (remove ? undefined : value)) return []
    return [
      { type: 'ClientQuotaRecord', version: 0, value: { entity: [...entity], key, value: remove ? 0 : value, remove } },
    ]
  })
}

function checkValue(key: string, value: number, range: WholeRange | null | undefined): void {
  if (range === undefined) refuse(`Invalid configuration key ${key}`)
  if (!(value > 0)) refuse(`Quota ${key} must be greater than 0`)
  if (range === null) return
  if (value > range.max) refuse(`Proposed value for ${key} is too large for ${range.text}.`)
  if (value % 1 > 1e-6) refuse(`${key} cannot be a fractional value.`)
}

function refuse(message: string): never {
  throw new ApiError(ErrorCode.INVALID_REQUEST, message)
}
