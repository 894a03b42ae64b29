import { keepProcessAlive } from './real-time.js'

type NextTick = typeof process.nextTick

/** How many callers currently need the real `process.nextTick`. */
let users = 0
/** The fake `process.nextTick` that the test has installed. */
let fake: NextTick

/**
 * Restores the real `process.nextTick` until the returned function is called. Node.js sockets and streams depend on it,
 * and Sinon fakes it by default.
 */
function useRealNextTick(): () => void {
  const real = realNextTick(process.nextTick)
  if (users === 0 && real === null) return () => {}
  if (users++ === 0) {
    fake = process.nextTick
    // If the test reassigns `process.nextTick` meanwhile, remember that function and install it afterwards.
    const set = (assigned: NextTick): void => void (fake = assigned)
    Object.defineProperty(process, 'nextTick', { configurable: true, enumerable: true, get: () => real, set })
  }
  return () => {
    if (--users > 0) return
    Object.defineProperty(process, 'nextTick', { configurable: true, enumerable: true, writable: true, value: fake })
  }
}

/** Returns the real `nextTick` behind a @sinonjs/fake-timers fake, or null if the argument is not such a fake. */
function realNextTick(nextTick: NextTick): NextTick | null {
  const { clock } = nextTick as NextTick & { readonly clock?: { readonly _nextTick?: NextTick } }
  return clock?._nextTick ?? null
}

/** Runs `work` with the real `process.nextTick`, and keeps the process alive until the work is done. */
export async function whileAlive<T>(work: () => Promise<T>): Promise<T> {
  const releases = [keepProcessAlive(), useRealNextTick()]
  try {
    return await work()
  } finally {
    for (const release of releases) release()
  }
}
