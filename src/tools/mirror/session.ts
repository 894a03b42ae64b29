import { ErrorCode } from '#protocol/errors.js'
import { BackOff } from '../../base/back-off.js'
import { entryOf, groupBy } from '../../base/lists.js'
import { Failure, hasCode, isOutage } from '../../kafka-client/failure.js'
import type { SchemaId } from '../../serde/framing.js'
import type { Problem, ProblemKind } from '../transfer/report.js'
import { joinIds } from '../transfer/schema-ids.js'
import { Silences } from './source/silences.js'
import type { SourceLog } from './source/source-log.js'
import type { MirrorTarget } from './target/mirror-target.js'
import type { HistoryRow, StateChange } from './target/state.js'
import type { MirrorJob } from './types.js'

/** An error that lasts for less than this is not a problem: elections take that long. */
export const PATIENCE_MS = 10_000
const RETRIES = { firstMs: 50, factor: 1.1, maxMs: 1000 }
const STAGED_BYTES_MAX = 20 * 1024 ** 3

/**
 * What the tasks of a mirror share while it is the writer of one epoch. An error of the source only delays a task. If a
 * write to the target fails, nobody knows what the target has. Then the session ends, and the next one reads it again.
 */
export class MirrorSession {
  readonly job: MirrorJob
  readonly target: MirrorTarget
  readonly signal: AbortSignal
  /** The partitions of each mirrored topic. */
  readonly topics = new Map<string, SourceLog[]>()
  /** The current problems, by the task that has found them. */
  readonly problems = new Map<string, readonly Problem[]>()
  readonly silences = new Silences()
  /** The partitions in which the target still has keys that the source has deleted. See tombstone-check.ts. */
  readonly withDeletedKeys = new Set<SourceLog>()
  /** Lists what delays the next checkpoint, or would delay a failover to the target. */
  listWaits = (): Problem[] => []
  /** The monotonic time at which the source last answered. */
  sourceSeenAt: number
  hasCheckpoint = false
  readonly #ending: AbortController
  readonly #waiters = new Set<() => void>()
  readonly #storedHistories = new WeakSet<HistoryRow>()
  #logs: readonly SourceLog[] | null = null

  constructor(job: MirrorJob, target: MirrorTarget, ending: AbortController) {
    this.job = job
    this.target = target
    this.sourceSeenAt = job.clock.now()
    this.signal = ending.signal
    this.#ending = ending
    this.signal.addEventListener('abort', () => this.wake())
  }

  /** All partitions. A later `add` does not change the returned list. */
  get logs(): readonly SourceLog[] {
    return (this.#logs ??= [...this.topics.values()].flat())
  }

  add(log: SourceLog): void {
    entryOf(this.topics, log.topic, () => []).push(log)
    this.#logs = null
  }

  /** The schema ids that were found in each topic, without the topics that have none. */
  get schemaIds(): Map<string, SchemaId[]> {
    const named = groupBy(
      this.logs.filter(log => log.history.schemaIds),
      log => log.topic,
    )
    return new Map([...named].map(([topic, logs]) => [topic, joinIds(...logs.map(log => log.history.schemaIds!))]))
  }

  /** The size of the staged batches, as a share of their limit. */
  get stagingFill(): number {
    return this.target.stagedBytes / (this.job.settings.stagedBytesMax ?? STAGED_BYTES_MAX)
  }

  /** Replaces the problems that `task` reported earlier. Each of the `texts` becomes a problem of this `kind`. */
  report(task: string, kind: ProblemKind, texts: readonly string[]): void {
    this.problems.set(
      task,
      texts.map(text => ({ kind, text })),
    )
  }

  /** Stores a change of the mirror's state. A failure ends the session. */
  update(compute: () => StateChange): Promise<void> {
    return this.endOnFailure(this.target.update(compute))
  }

  /** Writes the `history` of each log (leader epochs, gaps and so on) to the state topic, if it has changed. */
  async storeHistories(logs: readonly SourceLog[]): Promise<void> {
    const changed = logs.filter(log => !this.#storedHistories.has(log.history))
    let histories: [string, HistoryRow][] = []
    const change = () => {
      histories = changed.map(log => [log.name, log.history])
      return { histories }
    }
    if (changed.length > 0) await this.update(change)
    for (const [, history] of histories) this.#storedHistories.add(history)
  }

  end(reason: unknown): void {
    this.#ending.abort(reason)
  }

  /** Ends the session if `work` fails, and rejects too. */
  async endOnFailure<T>(work: Promise<T>): Promise<T> {
    try {
      return await work
    } catch (error) {
      this.end(error)
      throw error
    }
  }

  /** Runs a task in the background. Its failure ends the session. */
  spawn(work: Promise<unknown>): Promise<void> {
    return work.then(
      () => {},
      error => this.end(error),
    )
  }

  /**
   * Repeats `step` until the session ends. If it keeps failing, that is a problem that begins with `consequence`.
   * `rest` is the pause between two steps in ms, or a function that waits after a success.
   */
  repeat(consequence: string, rest: number | (() => Promise<void>), step: () => Promise<unknown>): void {
    const { clock } = this.job
    const backOff = new BackOff(RETRIES)
    const loop = async () => {
      for (let failingSince: number | null = null; !this.signal.aborted;) {
        try {
          await step()
          failingSince = null
          backOff.reset()
          this.problems.delete(consequence)
          if (typeof rest !== 'number') await rest()
        } catch (error) {
          if (!(error instanceof Failure) || hasCode(error, ErrorCode.PRODUCER_FENCED)) throw error
          failingSince ??= clock.now()
          const isProblem = !isOutage(error) || clock.now() - failingSince > PATIENCE_MS
          if (isProblem) this.report(consequence, 'task-failing', [`${consequence}: ${error.message}`])
          await this.pause(backOff.next())
        }
        if (typeof rest === 'number') await this.pause(rest)
      }
    }
    void this.spawn(loop())
  }

  async pause(ms: number): Promise<void> {
    if (ms > 0 && !this.signal.aborted) await this.job.clock.pause(ms, this.signal)
  }

  /** Makes the callers of `until` check their conditions again. */
  wake(): void {
    for (const check of this.#waiters) check()
  }

  /** Resolves when `isDone` returns true after a `wake`. Rejects when the session ends. */
  async until(isDone: () => boolean): Promise<void> {
    await new Promise<void>(resolve => {
      const check = () => {
        if (!this.signal.aborted && !isDone()) return
        this.#waiters.delete(check)
        resolve()
      }
      this.#waiters.add(check)
      check()
    })
    this.signal.throwIfAborted()
  }
}
