/** The private tagged fields of DescribeLogDirs that describe a node's log directories and replicas. */
import { privateJsonTag, privateTag } from './private-tag.js'

export const DIRECTORY_STATES = ['healthy', 'slow', 'stalled'] as const

export interface ReportedHealth {
  readonly state: (typeof DIRECTORY_STATES)[number]
  readonly handedOver: number
}

const HEALTH_BYTES = 5

/**
 * The health of a log directory, for `ottla doctor`.
 *
 *   int8 state (index in DIRECTORY_STATES) | int32 number of replicas that are handed over
 */
export const DIRECTORY_HEALTH_TAG = privateTag<ReportedHealth>(30_000, {
  encode({ state, handedOver }) {
    const data = Buffer.alloc(HEALTH_BYTES)
    data[0] = DIRECTORY_STATES.indexOf(state)
    data.writeInt32BE(handedOver, 1)
    return data
  },
  decode(data) {
    const state = data.length < HEALTH_BYTES ? undefined : DIRECTORY_STATES[data[0]!]
    return state === undefined ? null : { state, handedOver: data.readInt32BE(1) }
  },
})

const TIER_NUMBERS = [
  'remoteBytes',
  'remoteSegments',
  'copyLagBytes',
  'copyLagSegments',
  'copyLagMs',
  'deleteLagBytes',
  'deleteLagSegments',
] as const
const FAILURE_LENGTH_AT = 8 * TIER_NUMBERS.length
const FAILURE_AT = FAILURE_LENGTH_AT + 2
const FAILURE_LENGTH_MAX = 500

export type ReportedTier = Readonly<Record<(typeof TIER_NUMBERS)[number], number> & { failure: string | null }>

/**
 * The state of a tiered partition. Only the leader reports it.
 *
 *   one int64 for each of TIER_NUMBERS | int16 length of the failure, or -1 | the failure in UTF-8
 */
export const TIER_TAG = privateTag<ReportedTier>(30_001, {
  encode(status) {
    const failure = Buffer.from(status.failure?.slice(0, FAILURE_LENGTH_MAX) ?? '')
    const data = Buffer.concat([Buffer.alloc(FAILURE_AT), failure])
    for (const [at, name] of TIER_NUMBERS.entries()) data.writeBigInt64BE(BigInt(Math.round(status[name])), 8 * at)
    data.writeInt16BE(status.failure === null ? -1 : failure.length, FAILURE_LENGTH_AT)
    return data
  },
  decode(data) {
    if (data.length < FAILURE_AT) return null
    const numbers = TIER_NUMBERS.map((name, at) => [name, Number(data.readBigInt64BE(8 * at))])
    const length = data.readInt16BE(FAILURE_LENGTH_AT)
    const failure = length < 0 ? null : data.toString('utf8', FAILURE_AT, FAILURE_AT + length)
    return { ...Object.fromEntries(numbers), failure }
  },
})

export const SET_ASIDE_KINDS = ['loss', 'stray'] as const

/** Totals of the set-aside entries of one kind in one log directory. */
export interface SetAsideSummary {
  readonly directory: string
  readonly kind: (typeof SET_ASIDE_KINDS)[number]
  readonly bytes: number
  readonly partitionCount: number
  /** The names of the first few partitions that have set-aside records. */
  readonly partitions: readonly string[]
}

/** The field belongs to the whole response, because it covers the metadata directory too. */
export const SET_ASIDE_TAG = privateJsonTag<SetAsideSummary[]>(30_010, summaries =>
  summaries.filter(
    ({ kind, directory, partitions }) =>
      SET_ASIDE_KINDS.includes(kind) && typeof directory === 'string' && Array.isArray(partitions),
  ),
)

/** A summary of the logs that cannot be compacted, for one log directory. */
export interface UncleanableSummary {
  readonly partitionCount: number
  /** The names of the first few uncleanable partitions. `reason` says why the first of them cannot be compacted. */
  readonly partitions: readonly string[]
  readonly reason: string
}

/** Why a log directory is offline. */
export interface DirectoryFailure {
  readonly reason: string
  readonly isFull: boolean
}

export const DIRECTORY_FAILURE_TAG = privateJsonTag<DirectoryFailure>(30_003, failure =>
  typeof failure.reason === 'string' && typeof failure.isFull === 'boolean' ? failure : null,
)

export const UNCLEANABLE_TAG = privateJsonTag<UncleanableSummary>(30_002, summary =>
  Array.isArray(summary.partitions) && typeof summary.reason === 'string' ? summary : null,
)
