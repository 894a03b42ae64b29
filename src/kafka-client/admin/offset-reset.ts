import type { Client } from '../client.js'
import { type LogPosition, type LogRange, listRanges, offsetsAt, within } from '../offsets.js'
import { nameOf, type TopicPartition } from '../partitions.js'
import { checkStart, warnBeyondEnd } from './beyond-end.js'
import type { Committed } from './group-offsets.js'

export type ResetTarget = LogPosition | { readonly shiftBy: number }

export interface OffsetChange extends TopicPartition {
  readonly previous: number | null
  readonly offset: number
  readonly lag: number
}

/** Computes the new offsets, clamped to each log. `shiftBy` skips partitions without a committed offset. */
export async function planReset(
  client: Client,
  committed: readonly Committed[],
  partitions: readonly TopicPartition[],
  target: ResetTarget,
  warn: (message: string) => void = () => {},
): Promise<OffsetChange[]> {
  const offsets = new Map(committed.map(one => [nameOf(one), one.offset]))
  const isShift = 'shiftBy' in target
  const ranges = (await listRanges(client, partitions)).filter(range => !isShift || offsets.has(nameOf(range)))
  const shifted = (range: LogRange) => offsets.get(nameOf(range))! + (isShift ? target.shiftBy : 0)
  if (isShift) warnBeyondEnd(ranges, shifted, warn)
  else checkStart(ranges, target, warn)
  const targets = isShift ? ranges.map(range => within(range, shifted(range))) : await offsetsAt(client, ranges, target)
  return ranges.map((range, at) => ({
    topic: range.topic,
    partition: range.partition,
    previous: offsets.get(nameOf(range)) ?? null,
    offset: targets[at]!,
    lag: range.end - targets[at]!,
  }))
}
