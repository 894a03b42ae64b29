import { expectNotHalfRestored, mayBeHalfRestored } from './admin/copy-states.js'
import { checked } from './failure.js'
import { EARLIEST, LATEST, listFromLeader } from './leader-requests.js'
import { nameOf, type TopicPartition, toLeaders } from './partitions.js'
import type { PartitionWithLeader, Transport } from './transport.js'

export { EARLIEST, LATEST }

/** Offsets keyed by partition name, such as 'orders-0'. */
export type Offsets = ReadonlyMap<string, number>

/** A position in a partition: an offset, a distance from the end, or a time. */
export type LogPosition = { readonly offset: number } | { readonly beforeEnd: number } | { readonly timeMs: number }

export interface LogRange extends TopicPartition {
  readonly start: number
  readonly end: number
}

interface Lookup {
  /** Whether to use the last stable offset as a partition's end. */
  readonly isCommitted?: boolean
  /** Leave out partitions without a leader, instead of waiting for one. */
  readonly skipsOffline?: boolean
}

/** Lists each partition's offset at EARLIEST, LATEST or a time in ms. It is -1 if all records are older. */
export async function listOffsets(
  transport: Transport,
  partitions: readonly TopicPartition[],
  timestamp: number,
  { isCommitted, skipsOffline }: Lookup = {},
): Promise<Offsets> {
  const distinct = [...new Map(partitions.map(partition => [nameOf(partition), partition])).values()]
  const entries = await toLeaders(transport, distinct, async led => {
    if (led[0]!.leader === null && skipsOffline) return []
    const offsets = await listLedOffsets(transport, led, timestamp, isCommitted)
    return led.map((one, at) => [nameOf(one), offsets[at]!] as const)
  })
  return new Map(entries)
}

/** Like `listOffsets`, but asks one leader once. */
export async function listLedOffsets(
  transport: Transport,
  led: readonly PartitionWithLeader[],
  timestamp: number,
  isCommitted?: boolean,
): Promise<number[]> {
  const results = await listFromLeader(transport, led, timestamp, isCommitted)
  const failed = led.filter((_, at) => mayBeHalfRestored(results[at]!))
  await expectNotHalfRestored(transport, failed)
  return led.map((one, at) => checked(results[at]!, nameOf(one)).offset)
}

export async function listRanges(
  transport: Transport,
  partitions: readonly TopicPartition[],
  lookup?: Lookup,
): Promise<LogRange[]> {
  const starts = await listOffsets(transport, partitions, EARLIEST, lookup)
  const ends = await listOffsets(transport, partitions, LATEST, lookup)
  return partitions.flatMap(({ topic, partition }) => {
    const [start, end] = [starts, ends].map(offsets => offsets.get(nameOf({ topic, partition })))
    return start === undefined || end === undefined ? [] : { topic, partition, start, end }
  })
}

/** Resolves a position to one offset for each range, clamped to that range. */
export async function offsetsAt(
  transport: Transport,
  ranges: readonly LogRange[],
  position: LogPosition,
): Promise<number[]> {
  if ('offset' in position) return ranges.map(range => within(range, position.offset))
  if ('beforeEnd' in position) return ranges.map(range => within(range, range.end - position.beforeEnd))
  const found = await listOffsets(transport, ranges, position.timeMs)
  return ranges.map(range => {
    const offset = found.get(nameOf(range))!
    return offset < 0 ? range.end : within(range, offset)
  })
}

export function within({ start, end }: LogRange, offset: number): number {
  return Math.max(start, Math.min(offset, end))
}
