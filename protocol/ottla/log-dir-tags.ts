/**
 * Private tagged fields, which give Ottla's CLI replica details that Kafka's responses lack. A broker adds such a field
 * only on request, so other clients never see one.
 */

import { DIRECTORY_STATES, type DirectoryState } from '#src/health/directory-health.js'
import type { TierStatus } from '#src/tiered/tier.js'
import type { UncleanableLog } from '#storage/directory/cleaner.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import { privateTag, type Tagged } from './private-tag.js'

/** ListOffsets: the leader epoch of a replica's last record. `elect-leaders --unclean` uses it to rank replicas. */
export const LAST_EPOCH_TAG = privateTag<number>(30_000, {
  encode(epoch) {
    const data = Buffer.alloc(4)
    data.writeInt32BE(epoch)
    return data
  },
  decode: data => (data.length === 4 ? data.readInt32BE() : null),
})

export interface ReportedHealth {
  readonly state: DirectoryState
  readonly handedOver: number
}

const HEALTH_BYTES = 5

/**
 * DescribeLogDirs: the health of a log directory, for `ottla doctor`.
 *
 *   int8 state (index in DIRECTORY_STATES) | int32 number of replicas that are handed over
 */
export const HEALTH_TAG = privateTag<ReportedHealth>(30_000, {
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

export type ReportedTier = Pick<TierStatus, (typeof TIER_NUMBERS)[number] | 'failure'>

/**
 * DescribeLogDirs: the state of a tiered partition. Only the leader reports it.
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

/** Totals of the set-aside entries of one kind in one log directory. */
export interface SetAsideSummary {
  readonly directory: string
  readonly kind: 'loss' | 'stray'
  readonly bytes: number
  readonly partitionCount: number
  /** The names of the first few partitions that have set-aside records. */
  readonly partitions: readonly string[]
}

const NAMES_MAX = 5
const KINDS = ['loss', 'stray'] as const

/**
 * DescribeLogDirs: a JSON summary of the records that a node has set aside. A request asks for it with HEALTH_TAG. The
 * field belongs to the whole response, because it covers the metadata directory too.
 */
export const SET_ASIDE_TAG = privateTag<SetAsideSummary[]>(30_010, {
  encode: summaries => Buffer.from(JSON.stringify(summaries)),
  decode(data) {
    try {
      return (JSON.parse(data.toString()) as SetAsideSummary[]).filter(
        ({ kind, directory, partitions }) =>
          KINDS.includes(kind) && typeof directory === 'string' && Array.isArray(partitions),
      )
    } catch {
      return null
    }
  },
})

export function summarizeSetAside(directories: readonly LogDirectory[]): Tagged {
  const summaries = directories.flatMap(one => KINDS.map(kind => summarize(one, kind))).filter(({ bytes }) => bytes > 0)
  return summaries.length === 0 ? {} : SET_ASIDE_TAG.write(summaries)
}

function summarize({ setAside, absolutePath }: LogDirectory, kind: SetAsideSummary['kind']): SetAsideSummary {
  const entries = setAside.entries.filter(entry => entry.kind === kind && entry.bytes > 0)
  const names = [...new Set(entries.map(({ topic, partition }) => `${topic}-${partition}`))]
  const bytes = entries.reduce((sum, entry) => sum + entry.bytes, 0)
  return { directory: absolutePath, kind, bytes, partitionCount: names.length, partitions: names.slice(0, NAMES_MAX) }
}

/** A summary of the logs that cannot be compacted, for one log directory. */
export interface UncleanableSummary {
  readonly partitionCount: number
  /** The names of the first few uncleanable partitions. `reason` says why the first of them cannot be compacted. */
  readonly partitions: readonly string[]
  readonly reason: string
}

/** DescribeLogDirs: a JSON summary of a directory's uncleanable logs. A request asks for it with HEALTH_TAG. */
export const UNCLEANABLE_TAG = privateTag<UncleanableSummary>(30_002, {
  encode: summary => Buffer.from(JSON.stringify(summary)),
  decode(data) {
    try {
      const summary = JSON.parse(data.toString()) as UncleanableSummary
      return Array.isArray(summary.partitions) && typeof summary.reason === 'string' ? summary : null
    } catch {
      return null
    }
  },
})

export function summarizeUncleanable(logs: readonly UncleanableLog[]): Tagged {
  if (logs.length === 0) return {}
  const partitions = logs.slice(0, NAMES_MAX).map(({ log }) => `${log.topic}-${log.partition}`)
  const reason = logs[0]!.reason.slice(0, FAILURE_LENGTH_MAX)
  return UNCLEANABLE_TAG.write({ partitionCount: logs.length, partitions, reason })
}
