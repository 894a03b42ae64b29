/** The retry loop shared by all clients. Each client configures it with a RetryPolicy. */

import { now, pause } from '../runtime/node/real-time.js'
import { pauseUntil } from '../runtime/pause.js'
import type { Clock, Millis } from '../runtime/ports.js'
import { BackOff, type BackOffPolicy, steadily } from './back-off.js'

/** The time that is left for some work. Several retries can share it. */
export class Deadline {
  /** The deadline's clock, or null for real time. Real-time pauses keep the process alive. */
  readonly clock: Clock | null
  readonly #timeoutMs: Millis
  #at: Millis = 0

  constructor(timeoutMs: Millis, clock: Clock | null = null) {
    this.clock = clock
    this.#timeoutMs = timeoutMs
    this.restart()
  }

  get leftMs(): Millis {
    return this.#at - this.#now()
  }

  restart(): void {
    this.#at = this.#now() + this.#timeoutMs
  }

  #now(): Millis {
    return this.clock === null ? now() : this.clock.now()
  }
}

export interface RetryPolicy {
  readonly backOff: BackOffPolicy
  /** Whether another attempt may succeed after this error. */
  isTemporary(error: unknown): boolean
  /** The maximum number of attempts. By default, only the deadline limits them. */
  readonly attemptsMax?: number
  /** Aborting this signal ends the current pause and prevents further attempts. */
  readonly signal?: AbortSignal | undefined
  /** Called before each back-off pause. */
  onRetry?(error: Error): void
  /** Creates the error to throw when time or attempts run out. By default, the last attempt's error is thrown. */
  giveUp?(last: Error): Error | Promise<Error>
}

/** Retries one operation. The first attempt is made even if the deadline has passed. */
export class Retry {
  readonly deadline: Deadline
  readonly #policy: RetryPolicy
  readonly #backOff: BackOff
  #failures = 0

  constructor(deadline: Deadline, policy: RetryPolicy) {
    this.deadline = deadline
    this.#policy = policy
    this.#backOff = new BackOff(policy.backOff)
  }

  /** Repeats `attempt` until it succeeds. Attempts are never interrupted, so each needs its own timeout. */
  async run<T>(attempt: (isRepeated: boolean) => T | Promise<T>): Promise<T> {
    for (let isRepeated = false; ; isRepeated = true) {
      this.#policy.signal?.throwIfAborted()
      try {
        return await attempt(isRepeated)
      } catch (error) {
        await this.backOff(error)
      }
    }
  }

  /** Like `run`, but resolves with false instead of throwing when it gives up. */
  async succeeds(attempt: (isRepeated: boolean) => unknown): Promise<boolean> {
    try {
      await this.run(attempt)
      return true
    } catch (error) {
      if (this.#policy.isTemporary(error)) return false
      throw error
    }
  }

  /** Waits before the next attempt, or throws if the policy allows no retry. For callers with their own loop. */
  async backOff(error: unknown): Promise<void> {
    const { isTemporary, attemptsMax = Infinity, onRetry, giveUp } = this.#policy
    if (!isTemporary(error)) throw error
    if (this.deadline.leftMs <= 0 || ++this.#failures >= attemptsMax) throw (await giveUp?.(error as Error)) ?? error
    onRetry?.(error as Error)
    await this.pause()
  }

  /** Waits for the next back-off delay. */
  async pause(): Promise<void> {
    const { signal } = this.#policy
    const { clock } = this.deadline
    const pauseMs = this.#backOff.next()
    if (signal?.aborted) return
    if (clock === null) return await pause(pauseMs, signal)
    const { promise: aborted, resolve: wake } = Promise.withResolvers<unknown>()
    signal?.addEventListener('abort', wake)
    await pauseUntil(clock, clock.now() + pauseMs, signal && aborted)
    signal?.removeEventListener('abort', wake)
  }
}

const NOT_DONE = Symbol('not done')

/** Calls `isDone` every `pauseMs` of real time until it returns true. Resolves with false after the timeout. */
export function poll(timeoutMs: Millis, pauseMs: Millis, isDone: () => boolean | Promise<boolean>): Promise<boolean> {
  const policy: RetryPolicy = { backOff: steadily(pauseMs), isTemporary: error => error === NOT_DONE }
  return new Retry(new Deadline(timeoutMs), policy).succeeds(async () => {
    if (!(await isDone())) throw NOT_DONE
  })
}
