import type { Timestamped } from '#protocol/records/long.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { Millis } from '../../runtime/ports.js'
import { apiError } from '../replication-error.js'
import type { Partition } from './partition.js'
import { lookUpIn, whileInPlace } from './partition-lookup.js'

const LATEST = -1
const EARLIEST = -2
const MAX_TIMESTAMP = -3
const EARLIEST_LOCAL = -4
const LATEST_TIERED = -5
const EARLIEST_PENDING_UPLOAD = -6

export interface OffsetQuery {
  /** A time in ms since 1970, or one of the special timestamps. */
  readonly timestamp: number
  /** The leader epoch that the client expects; -1 accepts any epoch. */
  readonly currentLeaderEpoch: number
  /** Selects the read limit: the high watermark, the last stable offset or the log end offset. */
  readonly reader: 'uncommitted' | 'committed' | 'replica'
  readonly onlyLeader: boolean
  /** When the request arrived, and the timeout for searching remote records. A timeout of 0 means the default. */
  readonly startedAt?: Millis
  readonly timeoutMs?: Millis
}

/** The result of ListOffsets for one partition. All fields are -1 if no offset was found. */
export interface FoundOffset extends Timestamped {
  readonly offset: number
  readonly leaderEpoch: number
}

const NOTHING: FoundOffset = { timestamp: -1, offset: -1, leaderEpoch: -1 }

/**
 * Handles ListOffsets for one partition, as Kafka's Partition.fetchOffsetForTimestamp. Rejects with ApiError or
 * LogError.
 */
export async function findOffset(partition: Partition, query: OffsetQuery): Promise<FoundOffset> {
  partition.requireEpoch(query.currentLeaderEpoch, query.onlyLeader)
  const { timestamp, reader } = query
  if (reader !== 'replica') partition.requireReadable()
  // Wait for our own sync instead of answering OFFSET_NOT_AVAILABLE, which some clients pass on to the application.
  const needsEnd = reader !== 'replica' && timestamp !== EARLIEST && timestamp !== EARLIEST_LOCAL
  const storing = needsEnd ? partition.whenInheritedStored() : null
  if (storing !== null) await storing
  const answer = (): FoundOffset | Search => answerAtOnce(partition, query)
  // Answer a query for the latest offset from memory, so that a stalled directory does not delay it.
  const answered = timestamp === LATEST && reader !== 'committed' ? answer() : lookUpIn(partition, answer)
  const known = answered instanceof Promise ? await answered : answered
  if ('offset' in known) return known
  const found = await whileInPlace(partition, search(partition, query))
  if (found !== null && found.offset < known.end) return found
  if (known.mayLag) throw notAvailable(partition)
  return NOTHING
}

/**
 * Searches by timestamp: first the local log, then the remote segments. In the opposite order, a segment that is
 * uploaded and deleted locally between the two searches would be missed. Unlike in Kafka, the search for the largest
 * timestamp includes remote records.
 */
async function search(partition: Partition, query: OffsetQuery): Promise<FoundOffset | null> {
  const { log, runJob } = partition
  const isLargest = query.timestamp === MAX_TIMESTAMP
  const local = await (isLargest
    ? log.offsetOfMaxTimestamp(runJob)
    : log.offsetForTime(query.timestamp, log.logEndOffset, runJob))
  if (log.logStartOffset >= log.localStartOffset) return local
  const timestamp = isLargest ? Math.max(0, local?.timestamp ?? 0) : query.timestamp
  return (await partition.remote.search(partition, { timestamp, isLargest }, query)) ?? local
}

/** A timestamp search may return only offsets below `end`. `mayLag` means that `end` may be stale on a new leader. */
interface Search {
  readonly end: number
  readonly mayLag: boolean
}

function answerAtOnce(partition: Partition, query: OffsetQuery): FoundOffset | Search {
  partition.requireEpoch(query.currentLeaderEpoch, query.onlyLeader)
  const { timestamp, reader } = query
  const { highWatermark, log } = partition
  const end =
    reader === 'replica'
      ? log.logEndOffset
      : reader === 'committed'
        ? log.lastStableOffset(highWatermark)
        : highWatermark

  // A new leader's high watermark may be stale until it reaches the start offset of the current epoch.
  const mayLag = reader !== 'replica' && partition.leaderEpochStartOffset > highWatermark
  if (timestamp !== LATEST && log.integrity.mayStartEarlier) {
    throw apiError(
      'OFFSET_NOT_AVAILABLE',
      `${partition.name} may have lost its first segments, and waits for a replica`,
    )
  }

  switch (timestamp) {
    case LATEST:
      if (mayLag) throw notAvailable(partition)
      return { timestamp: -1, offset: end, leaderEpoch: partition.leaderEpoch }
    case EARLIEST:
      return withEpoch(partition, log.logStartOffset)
    case EARLIEST_LOCAL:
      return withEpoch(partition, log.localStartOffset)
    case LATEST_TIERED:
    case EARLIEST_PENDING_UPLOAD: {
      const offset = timestamp === LATEST_TIERED ? log.highestRemoteOffset : earliestPendingUpload(log)
      if (!log.isTiered || offset === -1) return NOTHING
      if (offset < end) return withEpoch(partition, offset)
      if (mayLag) throw notAvailable(partition)
      return NOTHING
    }
  }
  return { end, mayLag }
}

/** The first offset that is not uploaded yet; -1 while the end of the remote records is unknown. */
function earliestPendingUpload({ highestRemoteOffset, logStartOffset, localStartOffset }: PartitionLog): number {
  if (highestRemoteOffset === -1 && logStartOffset < localStartOffset) return -1
  return Math.max(highestRemoteOffset + 1, logStartOffset)
}

function withEpoch(partition: Partition, offset: number): FoundOffset {
  return { timestamp: -1, offset, leaderEpoch: partition.logWithEpoch.epochOf(offset) }
}

function notAvailable({ name, highWatermark, leaderEpochStartOffset }: Partition): Error {
  const text =
    `Failed to fetch offsets for partition ${name}: ` +
    `its high watermark ${highWatermark} is before ${leaderEpochStartOffset}, where its leader began`
  return apiError('OFFSET_NOT_AVAILABLE', text)
}
