/** Polling for tests that have no event to wait for. It uses real time, even while a test fakes the timers. */
import { inspect } from 'node:util'
import { now, pause as pauseFor } from '#src/runtime/node/real-time.js'

interface WaitOptions {
  /** Names the expected state in the error. */
  readonly what?: string
  readonly timeoutMs?: number
  /** Milliseconds between two attempts, or a function that is awaited instead, for example to move a virtual clock. */
  readonly pause?: number | (() => Promise<unknown>)
  /** Whether an error of an attempt leads to another attempt. By default, each error ends the wait. */
  readonly isTemporary?: (error: unknown) => boolean
}

/** Calls `read` until `isDone` accepts its result, and returns that result. Fails after a minute by default. */
export async function until<T>(
  read: () => T | Promise<T>,
  isDone: (value: T) => boolean = Boolean,
  { what, timeoutMs = 60_000, pause = 1, isTemporary = () => false }: WaitOptions = {},
): Promise<T> {
  const deadline = now() + timeoutMs
  for (;;) {
    let last: unknown
    try {
      const value = await read()
      if (isDone(value)) return value
      last = value
    } catch (error) {
      if (!isTemporary(error) || (what === undefined && now() > deadline)) throw error
      last = error
    }
    if (now() > deadline) {
      throw new Error(`timed out after ${timeoutMs} ms waiting for ${what ?? read}: ${inspect(last, { depth: 6 })}`)
    }
    await (typeof pause === 'number' ? pauseFor(pause) : pause())
  }
}

/** Waits until a condition is true. */
export async function waitFor(what: string, isTrue: () => boolean | Promise<boolean>): Promise<void> {
  await until(isTrue, Boolean, { what, pause: 2 })
}

/** Calls the body until it does not throw, and returns its result. When time is up, throws the last error. */
export function eventually<T>(body: () => Promise<T>, timeoutMs = 20_000, pause = 100): Promise<T> {
  return until(body, () => true, { timeoutMs, pause, isTemporary: () => true })
}
