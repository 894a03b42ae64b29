import type { AppendPolicy, CheckedRecords, RecordSummary } from '#protocol/records/validate.js'
import type { Millis } from '../../runtime/ports.js'
import type { LeaderState } from '../partition/leader.js'
import type { Partition } from '../partition/partition.js'
import type { DirectoryWait } from './directory-wait.js'
import { type ErrorDetails, ProduceResults } from './produce-response.js'
import type { TransactionVerification } from './transaction-verification.js'

/** What a batch needs before it can be appended: time on the event loop, or a check of its schema ids or records. */
export type Need = 'time' | 'schemas' | 'records'

/** The intermediate results of a request that takes several turns, by the position of each batch in the request. */
interface Findings {
  /** The positions of the batches whose schema ids have passed validation. */
  readonly schemas: Set<number>
  /** The results of the ValidationPool. They depend only on the bytes of a batch, so they stay valid. */
  readonly summaries: (RecordSummary | null)[]
  /** Validation results from worker threads. A result is valid only while the topic still has the same `policy`. */
  readonly records: Map<number, { readonly policy: AppendPolicy; readonly checked: CheckedRecords }>
  /** The batches that have failed. With `isExplained`, the response includes the error message. */
  readonly errors: Map<number, { readonly error: Error; readonly isExplained: boolean }>
  /** The partition's LeaderState when each batch was appended, to detect a later change of leader. */
  readonly leaders: (LeaderState | null)[]
}

/**
 * The progress of one Produce request, from its first check until its response is encoded.
 *
 * All requests that finish in one turn of the event loop reuse one instance, so they allocate nothing here. A request
 * that continues in later turns keeps the instance.
 */
export class PendingProduce {
  readonly results = new ProduceResults()
  /** The partition to which each batch of the request was appended; null if the batch failed or was skipped. */
  readonly partitions: (Partition | null)[] = []
  /** For each batch of the request, the offset after its last appended record. */
  readonly ends: number[] = []
  /** The positions of the request's topics to which the client may not write; null if there are none. */
  denied: Set<number> | null = null
  hasErrors = false
  /** True if the response must wait until the appended records are stored or committed. */
  mustWait = false
  /** The reason why the current batch cannot be appended yet, or null. */
  need: Need | null = null
  /** The batches that were skipped because their log directory is not ready; null if there are none. */
  skipped: DirectoryWait | null = null
  /** The verification of the request's transaction; null if it has no transactional batches. */
  verification: TransactionVerification | null = null
  /** The validation results collected while the request is deferred; null until `defer` is called. */
  findings: Findings | null = null
  /** The deadline of a deferred request; null until the request first waits for a log directory. */
  timeoutAt: Millis | null = null

  /** Clears this instance for the next request. A deferred request keeps it until that request has finished. */
  reset(): void {
    this.results.count = 0
    this.denied = null
    this.hasErrors = false
    this.mustWait = false
    this.need = null
    this.skipped = null
    this.verification = null
    this.findings = null
    this.timeoutAt = null
  }

  /**
   * Prepares the request to continue in a later turn of the event loop. For each batch that is already appended, it
   * remembers the partition's leader state, so that a later change of leader can be detected.
   */
  defer(): void {
    const leaders = this.partitions.slice(0, this.results.count).map(partition => partition?.leader ?? null)
    this.findings = { schemas: new Set(), summaries: [], records: new Map(), errors: new Map(), leaders }
  }

  /** Sets an error as the result of the batch at position `i`. */
  fail(i: number, code: number, logStartOffset: number, details: ErrorDetails | null): void {
    this.results.set(i, code, -1, -1, logStartOffset)
    this.results.details[i] = details
    this.partitions[i] = null
    this.hasErrors = true
  }
}
