import type { Clock, Millis, Timer } from './ports.js'

/** A timer that is late by more than this shows that the whole process was blocked. */
const LATE_MS: Millis = 100
/** How many turns of the event loop a late timer waits, so that pending input is handled first. */
const TURNS = 2

/** Resolves at the deadline, or as soon as `sooner` is settled. Never rejects, and leaves no timer. */
export async function pauseUntil(clock: Clock, deadline: Millis, sooner?: Promise<unknown>): Promise<void> {
  let timer: Timer | null = null
  const over = new Promise<void>(resolve => {
    timer = clock.at(deadline, resolve)
  })
  await (sooner === undefined ? over : Promise.race([over, sooner.catch(() => {})]))
  ;(timer as Timer | null)?.cancel()
}

/**
 * Like `Clock.at`, for a timeout on a message from another node. If this process was blocked past the deadline, the
 * message may be waiting unread. A late timer therefore lets pending input be handled first, which may cancel it.
 */
export function atAfterPendingInput(clock: Clock, deadline: Millis, wake: () => void): Timer {
  let isCancelled = false
  const wait = (turns: number): void => {
    if (isCancelled) return
    if (turns === 0) wake()
    else clock.soon(() => wait(turns - 1))
  }
  const timer = clock.at(deadline, () => wait(clock.now() > deadline + LATE_MS ? TURNS : 0))
  return {
    cancel: () => {
      isCancelled = true
      timer.cancel()
    },
  }
}

const settled = Promise.resolve()

/** Runs `task` as a microtask. Unlike `queueMicrotask`, this still works when a test library fakes timers. */
export function startMicrotask(task: () => void): void {
  void settled.then(task)
}
