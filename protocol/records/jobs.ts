import {
  type CompressionType,
  compress,
  DEFAULT_INFLATED_BYTES_MAX,
  decompress,
  INFLATED_AT_ONCE_BYTES_MAX,
} from './compression/compression.js'
import { InvalidRecordError, type InvalidRecordKind, LargeBatchError, type RecordError } from './error.js'
import { type FoundRecord, findTimestamp, type TimestampQuery } from './find-timestamp.js'
import {
  type AppendContext,
  type AppendPolicy,
  type CheckedRecords,
  checkInPieces,
  newValidatedBatch,
  validateBatch,
} from './validate.js'

/**
 * A job is work on one batch that is too slow for the event loop (see loop-limits.ts). Jobs and their outcomes are
 * plain data, so that they can be sent to another thread. Jobs use the same functions as the event loop, and so produce
 * the same bytes and errors.
 *
 * A job's first attempt may decompress at most `INFLATED_AT_ONCE_BYTES_MAX`, which bounds its running time. If it needs
 * more, it is retried as a "huge" job without that limit. Huge jobs must not delay ordinary jobs.
 */

/** A job that validates the batch in `bytes` and applies the topic's configs to it. */
export interface CheckJob {
  readonly kind: 'check'
  readonly bytes: Uint8Array
  readonly policy: AppendPolicy
  readonly context: AppendContext
}

export interface InflateJob {
  readonly kind: 'inflate'
  readonly bytes: Uint8Array
  readonly type: CompressionType
  readonly ignoreLz4HeaderChecksum: boolean
  /** If this is set, a larger result fails with MESSAGE_TOO_LARGE, and the job never becomes huge. */
  readonly bytesMax?: number | undefined
}

/** Compresses `bytes` at the default level. */
export interface DeflateJob {
  readonly kind: 'deflate'
  readonly bytes: Uint8Array
  readonly type: CompressionType
}

/** Searches the batch in `bytes` for a timestamp. */
export interface FindJob {
  readonly kind: 'find'
  readonly bytes: Uint8Array
  readonly query: TimestampQuery
}

export type BatchJob = CheckJob | InflateJob | DeflateJob | FindJob

export type BatchJobResult<Job extends BatchJob> = Job extends CheckJob
  ? CheckedRecords
  : Job extends FindJob
    ? FoundRecord | null
    : Uint8Array

/** Runs a job. `job.bytes` must not change meanwhile. Rejects with InvalidRecordError for invalid data. */
export type RunBatchJob = <Job extends BatchJob>(job: Job) => Promise<BatchJobResult<Job>>

export type JobOutcome =
  | { readonly is: 'done'; readonly result: BatchJobResult<BatchJob> }
  | { readonly is: 'huge' }
  | {
      readonly is: 'invalid'
      readonly kind: InvalidRecordKind
      readonly message: string
      readonly recordErrors: readonly RecordError[]
    }

/** Runs a job as a generator that yields between steps. It may modify `job.bytes`. */
export function* jobSteps(job: BatchJob, isHuge: boolean): Generator<void, JobOutcome, void> {
  try {
    if (job.kind === 'check') return { is: 'done', result: yield* check(job, isHuge) }
    if (job.kind === 'find') {
      const bytesMax = isHuge ? Infinity : INFLATED_AT_ONCE_BYTES_MAX
      return { is: 'done', result: yield* findTimestamp(job.bytes, job.query, bytesMax) }
    }
    if (job.kind === 'inflate') return { is: 'done', result: inflate(job, isHuge) }
    if (!isHuge && job.bytes.length > INFLATED_AT_ONCE_BYTES_MAX) return { is: 'huge' }
    return { is: 'done', result: compress(job.type, job.bytes) }
  } catch (error) {
    if (error instanceof LargeBatchError) return { is: 'huge' }
    if (!(error instanceof InvalidRecordError)) throw error
    return { is: 'invalid', kind: error.kind, message: error.message, recordErrors: error.recordErrors }
  }
}

function* check({ bytes, context, ...job }: CheckJob, isHuge: boolean): Generator<void, CheckedRecords, void> {
  const policy = { ...job.policy, isOnLoop: false }
  const inPieces = isHuge ? yield* checkInPieces(bytes, 0, policy, context) : null
  const into = newValidatedBatch()
  validateBatch(bytes, 0, policy, context, into, inPieces)
  return {
    inflatedBytes: inPieces?.inflatedBytes ?? 0,
    maxTimestamp: into.maxTimestamp,
    offsetDeltaOfMaxTimestamp: into.offsetDeltaOfMaxTimestamp,
    offsetsCountFromZero: true,
    rewritten: into.isRewritten ? into.buffer : null,
  }
}

function inflate({ type, bytes, ignoreLz4HeaderChecksum, ...job }: InflateJob, isHuge: boolean): Uint8Array {
  if (job.bytesMax !== undefined) return decompress(type, bytes, job.bytesMax, ignoreLz4HeaderChecksum)
  const bytesMax = isHuge ? DEFAULT_INFLATED_BYTES_MAX : INFLATED_AT_ONCE_BYTES_MAX
  try {
    return decompress(type, bytes, bytesMax, ignoreLz4HeaderChecksum)
  } catch (error) {
    const isTooLarge = error instanceof InvalidRecordError && error.kind === 'MESSAGE_TOO_LARGE'
    throw isTooLarge && !isHuge ? new LargeBatchError(bytesMax) : error
  }
}

/** Runs a job by calling `attempt`. If the job exceeds the normal memory limit, retries it without that limit. */
export async function completeJob<Job extends BatchJob>(
  job: Job,
  attempt: (job: BatchJob, isHuge: boolean) => Promise<JobOutcome>,
): Promise<BatchJobResult<Job>> {
  let outcome = await attempt(job, false)
  if (outcome.is === 'huge') outcome = await attempt(job, true)
  if (outcome.is === 'huge') throw new Error('a huge job has no limit that it could exceed')
  if (outcome.is === 'invalid') throw new InvalidRecordError(outcome.kind, outcome.message, outcome.recordErrors)
  return outcome.result as BatchJobResult<Job>
}
