import { useRealNextTick } from './real-next-tick.js'
import { keepProcessAlive } from './real-time.js'

/**
 * Runs work that starts or stops brokers. Until it is done, the process stays alive and `process.nextTick` is the real
 * function.
 */
export async function whileAlive<T>(work: () => Promise<T>): Promise<T> {
  const releases = [keepProcessAlive(), useRealNextTick()]
  try {
    return await work()
  } finally {
    for (const release of releases) release()
  }
}
