/** Checks tiered storage for failing or lagging uploads, and for unworkable local retention settings. */

import { groupBy, sum, unique } from '../../base/lists.js'
import type { LeaderLog } from '../../kafka-client/admin/leader-logs.js'
import { savesSpace, type TopicTiering } from '../../kafka-client/admin/tier-options.js'
import { nameOf, type PartitionInfo } from '../../kafka-client/partitions.js'
import type { Millis } from '../../runtime/ports.js'
import { abridged, counted, sentence } from '../../runtime/text.js'
import { type Finding, firstFew, newWarning } from './finding.js'

export interface TieredPartition extends PartitionInfo {
  readonly tiering: TopicTiering
  readonly log: LeaderLog | null
  /** The boundaries of the tiers (see `Tiers`), or null if the leader does not report all of them. */
  readonly offsets: Readonly<Record<'start' | 'localStart' | 'uploadedEnd' | 'end', number>> | null
}

const MIB = 1024 * 1024
const MINUTE_MS: Millis = 60_000
/** Warn if a segment waits this long for upload. We warn after a minute if the backlog exceeds the free disk space. */
const WAITING_MS_MAX: Millis = 15 * MINUTE_MS
/** If a broker reports no upload lag, uploads count as late once the backlog exceeds both of these limits. */
const WAITING_SEGMENTS_MAX = 4
const WAITING_BYTES_MAX = 1024 * MIB

export function* uploadFindings(partitions: readonly TieredPartition[]): Generator<Finding> {
  const failing = partitions.filter(({ log }) => typeof log?.tier?.failure === 'string')
  if (failing.length > 0) {
    const { leader, log } = failing[0]!
    yield newWarning('store-failing', {
      problem:
        `Uploads or deletions fail in ${abridged(failing.map(nameOf))}, so local disks fill. ` +
        `Node ${leader} says: ${sentence(log!.tier!.failure!)}`,
      fix:
        "Check that the store is reachable and has room, and that the broker's credentials may write and delete. " +
        'The broker keeps the segments and tries again by itself.',
    })
  }
  const uploading = partitions.filter(({ tiering, log }) => log !== null && !tiering.isCopyDisabled)
  for (const onDisk of groupBy(uploading, ({ leader, log }) => `${leader} ${log!.directory.path}`).values()) {
    yield* backlogFindings(onDisk)
  }
}

/** Reports late uploads among partitions that share a leader and a log directory. */
function* backlogFindings(partitions: readonly TieredPartition[]): Generator<Finding> {
  const { leader, log } = partitions[0]!
  const { path, usableBytes } = log!.directory
  const bytes = sum(partitions.map(waitingBytes))
  const limitMs = usableBytes >= 0 && bytes > usableBytes ? MINUTE_MS : WAITING_MS_MAX
  const late = partitions.filter(one => isLate(one, limitMs))
  if (late.length === 0) return
  const longestMs = late.reduce((most, one) => Math.max(most, one.log!.tier?.copyLagMs ?? 0), 0)
  const time = longestMs > 0 ? `, the oldest for ${counted(Math.floor(longestMs / MINUTE_MS), 'minute')}` : ''
  const free = usableBytes < 0 ? '' : ` ${path} has ${Math.floor(usableBytes / MIB)} MiB left.`
  yield newWarning('upload-behind', {
    problem:
      `Node ${leader} is behind with the uploads of ${abridged(late.map(nameOf))}: ` +
      `${Math.ceil(bytes / MIB)} MiB wait${time}.${free}`,
    fix:
      "Local segments stay until they are uploaded. Look for errors in the broker's log, and for open transactions, " +
      'which hold segments back. If uploads are only slow, raise ' +
      'remote.log.manager.copy.max.bytes.per.second if it is set, or set on the brokers:',
    settings: { 'remote.log.manager.copier.thread.pool.size': '<up to twice as many as now>' },
  })
}

function isLate(partition: TieredPartition, limitMs: Millis): boolean {
  const { log, tiering } = partition
  if (log!.tier !== null) return log!.tier.copyLagMs >= limitMs
  const bytesMax = Math.max(WAITING_BYTES_MAX, WAITING_SEGMENTS_MAX * tiering.segmentBytes)
  return !tiering.hasCopyLag && waitingBytes(partition) > bytesMax
}

/** The bytes that wait for upload. For Kafka's brokers, they are estimated from the offsets. */
function waitingBytes({ log, offsets }: TieredPartition): number {
  if (log!.tier !== null) return log!.tier.copyLagBytes
  if (offsets === null || offsets.end <= offsets.uploadedEnd) return 0
  return (log!.bytes * (offsets.end - offsets.uploadedEnd)) / (offsets.end - offsets.localStart)
}

export function* localRetentionFindings(partitions: readonly TieredPartition[]): Generator<Finding> {
  // Skip topics with remote copying disabled, because they cannot have a separate local retention.
  const copied = partitions.filter(({ tiering }) => !tiering.isCopyDisabled)
  const causes = {
    'is not below the total retention': copied.filter(({ tiering }) => !savesSpace(tiering)),
    'is larger than the disk': copied.filter(one => savesSpace(one.tiering) && exceedsDisk(one)),
  }
  for (const [cause, affected] of Object.entries(causes)) {
    const topics = unique(affected.map(({ topic }) => topic))
    if (topics.length === 0) continue
    yield newWarning('local-retention', {
      problem: `Tiered storage frees no disk space for ${abridged(topics)}: the local retention ${cause}.`,
      fix: 'Set a shorter one, as a time or as a size for each partition. For example:',
      commands: firstFew(topics).map(
        topic => `ottla topics alter ${topic} --local-retention ${exampleOf(affected, topic)}`,
      ),
    })
  }
}

function exceedsDisk({ tiering: { local, total }, log }: TieredPartition): boolean {
  const capacity = log?.directory.totalBytes ?? -1
  return capacity > 0 && local.ms === total.ms && local.bytes !== null && local.bytes >= capacity
}

/** Suggests a local retention that is below the topic's total retention, as brokers require. */
function exampleOf(partitions: readonly TieredPartition[], topic: string): string {
  const { ms } = partitions.find(one => one.topic === topic)!.tiering.total
  return ms === null || ms > 60 * MINUTE_MS ? '1h' : `${Math.floor(ms / 2)}ms`
}
