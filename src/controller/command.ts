import { ApiError, ErrorCode, errorName } from '#protocol/errors.js'
import type { BrokerConfig } from '../config/broker-config.js'
import type { MetadataImage, SupportedFeature } from '../metadata/image.js'
import type { MetadataRecord } from '../metadata/record.js'
import type { Clock, Millis, Random } from '../runtime/ports.js'
import type { SickBrokers } from './health/sick-brokers.js'
import type { BrokerSessions } from './nodes/broker-sessions.js'
import type { Notable } from './notable-records.js'
import type { PlannedMoves } from './partitions/planned-moves.js'
import type { ReplicaReports } from './recovery/replica-reports.js'

/** Facts about the active controller that never change. */
export interface ControllerIdentity {
  readonly nodeId: number
  readonly clusterId: string
  /** Feature levels that this node's software supports, including kraft.version. */
  readonly supportedFeatures: readonly SupportedFeature[]
  /** Whether a log directory of this node is case-insensitive. The controller assumes that brokers are alike. */
  readonly ignoresCase?: boolean
}

/** What running clients know of topics that a reset has discarded. Only nodes with test controls have this. */
export interface FormerTopics {
  /** Returns the id that a topic had before the reset. Each id is returned only once. */
  takeId(name: string): string | undefined
  /** The first leader epoch for a partition that clients may know from before the reset. */
  readonly leaderEpoch: number
}

/** Everything that a command can read. */
export interface ControllerContext {
  readonly identity: ControllerIdentity
  /** The cluster metadata, including records that are appended but not yet committed. */
  readonly image: MetadataImage
  readonly sessions: BrokerSessions
  readonly reports: ReplicaReports
  readonly health: Pick<SickBrokers, 'hear' | 'asksForHandOver' | 'minInsyncReplicas'>
  readonly moves: Pick<PlannedMoves, 'admit' | 'isWaiting' | 'hear'>
  /** This node's configuration, including the dynamic options stored in `image`. */
  readonly config: BrokerConfig
  readonly kraftVersion: number
  readonly random: Random
  readonly formerTopics?: FormerTopics | undefined
  readonly clock: Pick<Clock, 'wallTime'>
  readonly now: Millis
  /** The offset of this command's first record. */
  readonly nextOffset: number
}

/** The result of a command: records to append, and the response to send once they are committed. */
export interface CommandResult<Response> {
  readonly records: readonly MetadataRecord[]
  readonly response: Response
  /** Extra log lines, besides those that the driver derives from the records. */
  readonly notes?: readonly Notable[]
  /** Set if the response is not final. The driver runs this after the next periodic task, and uses its result. */
  readonly rest?: Command<Response>
}

/**
 * One controller operation. It returns metadata records instead of changing state, and may modify only broker sessions,
 * reports and planned moves directly. It throws ApiError to reject the whole request.
 */
export type Command<Response> = (context: ControllerContext) => CommandResult<Response>

/** The result of one item of a request; NONE and no message for success. */
export interface ItemError {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
}

export const NO_ERROR: ItemError = { errorCode: ErrorCode.NONE, errorMessage: null }

export function itemError(errorCode: ErrorCode, errorMessage: string | null = null): ItemError {
  return { errorCode, errorMessage }
}

/** Converts an ApiError to the result of one item. The message is null if it only repeats the error's name. */
export function toItemError(error: ApiError): ItemError {
  return { errorCode: error.code, errorMessage: error.message === errorName(error.code) ? null : error.message }
}

/** Kafka's limits on the records written and the partitions created by one user request. */
export const USER_RECORDS_MAX = 10_000
export const USER_PARTITIONS_MAX = 10_000

/** The error for a request that would write too many records, or too large a batch. */
export function batchTooLargeError(): ApiError {
  return new ApiError(ErrorCode.POLICY_VIOLATION, 'Unable to perform excessively large batch operation.')
}
