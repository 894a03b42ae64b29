import { sum, unique } from '../../base/lists.js'
import { LATEST, type Offsets } from '../offsets.js'
import { findTopics, inOrder, nameOf, type TopicPartition } from '../partitions.js'
import type { Committed } from './group-offsets.js'
import type { FoundGroup } from './groups.js'
import type { Survey } from './survey.js'

export interface Consumed extends TopicPartition {
  readonly offset: number | null
  /** The member that is assigned the partition. If several share it, this is one of them. */
  readonly member: string | null
  /** The lag as the broker reports it. Only share groups have this field. */
  readonly lag?: number
}

/** The partitions that have a committed offset or a member. */
export function consumedPartitions({ members }: FoundGroup, committed: readonly Committed[]): Consumed[] {
  const rows = new Map<string, Consumed>()
  for (const one of committed) rows.set(nameOf(one), { ...one, member: null })
  for (const { id, partitions } of members) {
    for (const one of partitions) rows.set(nameOf(one), { ...one, offset: null, ...rows.get(nameOf(one)), member: id })
  }
  return inOrder(rows.values())
}

export function withLag(group: FoundGroup, consumed: readonly Consumed[], ends: Offsets) {
  const partitions = consumed.map(one => {
    const end = ends.get(nameOf(one)) ?? null
    return { ...one, end, lag: lagOf(one, end) }
  })
  const lags = partitions.filter(({ offset }) => offset !== null).map(({ lag }) => lag)
  return { ...group, lag: totalLag(lags), partitions }
}

export function lagOf({ offset, lag }: Pick<Consumed, 'offset' | 'lag'>, end: number | null): number | null {
  return lag ?? (end === null || offset === null ? null : Math.max(end - offset, 0))
}

/** Sums the lags. Returns null if any is unknown, because a partial sum would understate the lag. */
export function totalLag(lags: readonly (number | null)[]): number | null {
  return lags.length > 0 && lags.every(lag => lag !== null) ? sum(lags) : null
}

/** If only some of the lags are known, returns their sum. Returns undefined if all are known, or if the sum is 0. */
export function partialLag(lags: readonly (number | null)[]): number | undefined {
  return (lags.includes(null) && sum(lags.map(lag => lag ?? 0))) || undefined
}

/**
 * Whether a committed offset is beyond the end of its partition. The end must have been read after the offset.
 * Otherwise a consumer that keeps up with new messages would seem to be beyond it.
 */
export function isBeyondEnd({ offset, end }: { readonly offset: number | null; readonly end: number | null }): boolean {
  return offset !== null && end !== null && offset > end
}

/** Reads the end offsets of all topics that appear in `committed`. */
export async function surveyEnds(survey: Survey, committed: readonly Committed[]): Promise<Offsets> {
  const topics = await findTopics(survey.client, unique(committed.map(({ topic }) => topic)))
  const partitions = topics.flatMap(topic => topic.partitions)
  return survey.offsets(partitions, LATEST)
}
