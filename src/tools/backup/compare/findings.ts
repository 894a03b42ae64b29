import { ErrorCode } from '#protocol/errors.js'
import { Survey } from '../../../kafka-client/admin/survey.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, Status } from '../../../kafka-client/failure.js'
import type { BackupManifest } from '../format/manifest.js'

const SENTENCES_MAX = 100

/** The result of comparing a backup with a cluster. Each list is cut to 100 messages plus a count of the rest. */
export interface Comparison {
  /** Differences that normal cluster activity since the backup cannot explain. */
  readonly wrong: readonly string[]
  /** Differences that may have arisen since the backup. */
  readonly changed: readonly string[]
  /** Messages about data that was not compared, or whose comparison is inconclusive. */
  readonly unchecked: readonly string[]
  /** False if a part of the cluster could not be read. `unchecked` names it. */
  readonly isComplete: boolean
  /** The number of records that are equal in the backup and the cluster. */
  readonly records: number
}

export type DifferenceKind = 'wrong' | 'changed' | 'unchecked'

export class Findings {
  records = 0
  #isComplete = true
  readonly #sentences: Record<DifferenceKind, string[]> = { wrong: [], changed: [], unchecked: [] }
  readonly #counts: Record<DifferenceKind, number> = { wrong: 0, changed: 0, unchecked: 0 }

  add(verdict: DifferenceKind, sentence: string): void {
    if (this.#counts[verdict]++ < SENTENCES_MAX) this.#sentences[verdict].push(sentence)
  }

  /**
   * Records that `subject` could not be read from the cluster, which makes the comparison incomplete if `isNeeded` is
   * set. Rethrows any error that is not a Failure.
   */
  unreadable(subject: string, error: unknown, isNeeded = true): void {
    if (!(error instanceof Failure)) throw error
    if (isNeeded) this.#isComplete = false
    this.add('unchecked', `${subject} cannot be read: ${error.message.replace(/\.?$/, '.')}`)
  }

  get comparison(): Comparison {
    const list = (verdict: DifferenceKind) => {
      const more = this.#counts[verdict] - SENTENCES_MAX
      return [...this.#sentences[verdict], ...(more > 0 ? [`There are ${more} more.`] : [])]
    }
    const [wrong, changed, unchecked] = [list('wrong'), list('changed'), list('unchecked')]
    return { wrong, changed, unchecked, isComplete: this.#isComplete, records: this.records }
  }
}

/** Tracks the count, minimum and maximum of a set of offsets. */
export class OffsetTally {
  count = 0
  #first = Infinity
  #last = -1

  add(offset: number): void {
    this.count++
    this.#first = Math.min(this.#first, offset)
    this.#last = Math.max(this.#last, offset)
  }

  /** Formats the count and range, such as "3 keys (offsets 5 to 9)". */
  text(noun: string): string {
    return `${this.count} ${noun}${this.count === 1 ? '' : 's'} (${offsetsText(this.#first, this.#last + 1)})`
  }
}

export function offsetsText(start: number, end: number): string {
  return end - start === 1 ? `offset ${start}` : `offsets ${start} to ${end - 1}`
}

/** The state shared by all steps of one comparison. */
export interface Context {
  readonly client: Client
  readonly manifest: BackupManifest
  readonly findings: Findings
  readonly signal: AbortSignal
  /** Whether the backup was made from this cluster. Any other cluster is assumed to be restored from it. */
  readonly isSource: boolean
  /**
   * Whether inconclusive differences count as errors. True when an old-format backup (without `selection`) is compared
   * with its source cluster, because old Ottla versions could silently omit data.
   */
  readonly isSuspect: boolean
  wallTime(): number
  onProgress(): void
}

/** Retries `read` until all brokers answer. On timeout, records a finding and returns the partial result. */
export async function survey<T>(context: Context, subject: string, read: (survey: Survey) => Promise<T>) {
  const { client, findings, signal } = context
  let result: T | undefined
  const attempt = async () => {
    const one = new Survey(client, client.timeoutMs)
    result = await read(one)
    if (one.gaps.length > 0) throw new Failure(one.gaps.join(' '), Status.FAILED, ErrorCode.LEADER_NOT_AVAILABLE)
  }
  await client
    .retry(signal)
    .run(attempt)
    .catch(error => findings.unreadable(subject, error))
  return result
}
