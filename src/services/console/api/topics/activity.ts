/**
 * Computes message rates and their history, which Kafka's protocol lacks, from samples taken while a page is open. The
 * console of a node fills the gaps between the samples from its background measurements.
 */
import { sum } from '../../../../base/lists.js'
import type { Pace } from '../../../../base/pace.js'
import { totalOfTiers } from '../../../../kafka-client/admin/tiers.js'
import { worstHealth } from '../../../../kafka-client/admin/topics.js'
import type { Millis } from '../../../../runtime/ports.js'
import { type ActivitySnapshot, HISTORY_MS, ratesAt, roundedRate, summarizeVisible } from '../../history/snapshot.js'
import type { Sample, SampledTopic } from './sample.js'
import type { HistoryPoint, TopicRow } from './types.js'

/** No rate is computed from samples further apart than this: such a long average is not the current rate. */
const RATE_MS_MAX: Millis = 60_000
/** If samples are at least this far apart, no page was open, so background measurements fill the gap. */
const GAP_MS_MIN: Millis = 15_000

export interface Activity extends Sample {
  /** One row for each item of `topics`, in the same order. */
  readonly rows: readonly TopicRow[]
  /** The total rate and the highest lag of the topics. */
  readonly history: readonly HistoryPoint[]
}

/** The node's background measurements from the time when the user had no page open. */
export interface Missed {
  readonly points: readonly HistoryPoint[]
  readonly latest: ActivitySnapshot | undefined
}

/** Returns the node's measurements between two samples, limited to the topics and groups that appear in `sample`. */
export async function missedBefore(
  sample: Sample,
  previous: Activity | null,
  countsInternal: boolean,
  snapshots: readonly ActivitySnapshot[],
  pace: Pace,
): Promise<Missed> {
  const since = previous?.time ?? -Infinity
  const missed =
    sample.time - since < GAP_MS_MIN ? [] : snapshots.filter(({ time }) => time > since && time < sample.time)
  if (missed.length === 0) return { points: [], latest: undefined }
  const counted = sample.topics.filter(({ isInternal }) => countsInternal || !isInternal)
  const visible = new Map(counted.map(({ id, groups }) => [id, new Set(groups.map(({ group }) => group))]))
  const hasGroups = counted.some(({ groups }) => groups.some(({ hasOffsets }) => hasOffsets))
  const points: HistoryPoint[] = []
  for (const snapshot of missed) {
    if (pace.isDue) await pace.pause()
    points.push(summarizeVisible(snapshot, visible, hasGroups))
  }
  return { points, latest: missed.at(-1) }
}

/** Computes rates since the previous sample, and adds a history point. `countsInternal` includes internal topics. */
export function computeActivity(
  sample: Sample,
  previous: Activity | null,
  countsInternal: boolean,
  { points, latest }: Missed = { points: [], latest: undefined },
): Activity {
  const { time } = sample
  const elapsedMs = time - (previous?.time ?? time)
  const hasRates = elapsedMs > 0 && elapsedMs <= RATE_MS_MAX
  const before = new Map(hasRates ? previous!.topics.map(topic => [topic.name, topic]) : [])
  const measured = latest !== undefined && time - latest.time <= RATE_MS_MAX ? ratesAt(latest) : null
  const rows = sample.topics.map(topic =>
    rowOf(topic, measured === null ? rateOf(topic, before.get(topic.name), elapsedMs) : measured(topic.id)),
  )
  const counted = rows.filter(({ isInternal }) => countsInternal || !isInternal)
  const point = { time, rate: knownTotal(counted.map(row => row.rate)), lag: highest(counted.map(row => row.lag)) }
  const older = [...(previous?.history ?? []), ...points].filter(
    one => one.time < time && one.time >= time - HISTORY_MS,
  )
  return { ...sample, rows, history: [...older, point] }
}

function rowOf({ name, isInternal, partitions, groups, copy }: SampledTopic, rate: number | null): TopicRow {
  const tiers = partitions.flatMap(partition => partition.tiers ?? [])
  return {
    name,
    isInternal,
    partitions: partitions.length,
    replicas: partitions[0]?.replicas.length ?? 0,
    health: worstHealth(partitions.map(({ health }) => health)),
    messages: total(partitions.map(({ start, end }) => distance(start, end))),
    bytes: total(partitions.map(({ bytes }) => bytes)),
    rate,
    lag: highest(groups.map(({ lag }) => lag)),
    ...(tiers.length > 0 && { tiers: totalOfTiers(tiers) }),
    ...(copy && { copy }),
  }
}

function rateOf(topic: SampledTopic, before: SampledTopic | undefined, elapsedMs: Millis): number | null {
  if (before?.id !== topic.id) return null
  const endOf = ({ partitions }: SampledTopic) => total(partitions.map(({ end }) => end))
  const added = distance(endOf(before), endOf(topic))
  return added === null ? null : roundedRate((added * 1000) / elapsedMs)
}

/** Returns `to - from`, but at least 0, because an unclean election can move the log end back. */
function distance(from: number | null, to: number | null): number | null {
  return from === null || to === null ? null : Math.max(0, to - from)
}

/** Sums the parts. Returns null if any part is unknown. */
function total(parts: readonly (number | null)[]): number | null {
  return parts.includes(null) ? null : knownTotal(parts)
}

/** Sums the values that are not null. Returns null if all are null, but 0 for an empty list. */
export function knownTotal(parts: readonly (number | null)[]): number | null {
  const known = parts.filter(part => part !== null)
  return known.length === 0 && parts.length > 0 ? null : sum(known)
}

function highest(values: readonly (number | null)[]): number | null {
  return values.reduce((most, value) => (value === null ? most : Math.max(most ?? 0, value)), null)
}
