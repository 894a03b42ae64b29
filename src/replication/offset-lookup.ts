import type { Partition } from './partition.js'
import { lookUpIn, whileInPlace } from './partition-lookup.js'
import { apiError } from './replication-error.js'

const LATEST = -1
const EARLIEST = -2
const MAX_TIMESTAMP = -3
const EARLIEST_LOCAL = -4
const LATEST_TIERED = -5
const EARLIEST_PENDING_UPLOAD = -6

export interface OffsetQuery {
  /** A time in ms since 1970, or one of the special timestamps. */
  readonly timestamp: number
  /** -1 for any epoch. */
  readonly currentLeaderEpoch: number
  /** Determines the read limit. */
  readonly reader: 'uncommitted' | 'committed' | 'replica'
  readonly onlyLeader: boolean
}

/** All fields are -1 if no offset was found. */
export interface FoundOffset {
  readonly timestamp: number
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
  const answer = (): FoundOffset | Search => answerAtOnce(partition, query)
  // The most frequent query needs no file, so a stalled directory does not delay it.
  const answered = timestamp === LATEST && reader !== 'committed' ? answer() : lookUpIn(partition, answer)
  const known = answered instanceof Promise ? await answered : answered
  if ('offset' in known) return known
  const { log, runJob } = partition
  const search =
    timestamp === MAX_TIMESTAMP
      ? log.offsetOfMaxTimestamp(runJob)
      : log.offsetForTime(timestamp, log.logEndOffset, runJob)
  const found = await whileInPlace(partition, search)
  if (found === null) return NOTHING
  if (found.offset < known.end) return found
  if (known.mayLag) throw notAvailable(partition)
  return NOTHING
}

/** The limits of a search by time. */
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
  // A new leader does not know yet which of its records are committed.
  const mayLag = reader !== 'replica' && partition.leaderEpochStartOffset > highWatermark
  switch (timestamp) {
    case LATEST:
      if (mayLag) throw notAvailable(partition)
      return { timestamp: -1, offset: end, leaderEpoch: partition.leaderEpoch }
    case EARLIEST:
    case EARLIEST_LOCAL:
      return {
        timestamp: -1,
        offset: log.logStartOffset,
        leaderEpoch: partition.logWithEpoch.epochOf(log.logStartOffset),
      }
    case LATEST_TIERED:
    case EARLIEST_PENDING_UPLOAD:
      return NOTHING
  }
  return { end, mayLag }
}

function notAvailable({ name, highWatermark, leaderEpochStartOffset }: Partition): Error {
  const text =
    `Failed to fetch offsets for partition ${name}: ` +
    `its high watermark ${highWatermark} is before ${leaderEpochStartOffset}, where its leader began`
  return apiError('OFFSET_NOT_AVAILABLE', text)
}
