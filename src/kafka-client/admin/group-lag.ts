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

/** Adds the lags. They leave out the offsets in `deletions`, which is a result of `countDeleted`. */
export function withLag(group: FoundGroup, consumed: readonly Consumed[], ends: Offsets, deletions?: Offsets) {
  const partitions = consumed.map(one => {
    const end = ends.get(nameOf(one)) ?? null
    const deleted = deletions?.get(nameOf(one))
    const lag = lagOf(one, end === null ? null : end - (deleted ?? 0))
    return { ...one, end, lag, ...(deleted !== undefined && { deleted }) }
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

type Position = Pick<Consumed, 'topic' | 'partition' | 'offset'>

/**
 * Counts the deleted offsets that a group had not reached, by partition name. If there seem to be any, it reads the
 * group's offsets again. Meanwhile the group may have committed and deleted what it has read, as Kafka Streams does.
 */
export async function countDeleted(
  positions: readonly Position[],
  starts: Offsets,
  readAgain: () => Promise<readonly Position[] | null | undefined>,
): Promise<Map<string, number>> {
  const deletedIn = (some: readonly Position[]) =>
    some.flatMap(one => {
      const count = one.offset === null ? 0 : (starts.get(nameOf(one)) ?? 0) - one.offset
      return count > 0 ? [[nameOf(one), count] as const] : []
    })
  return new Map(deletedIn(positions).length === 0 ? [] : deletedIn((await readAgain()) ?? []))
}
