import { useRealNextTick } from './real-next-tick.js'
import { keepProcessAlive } from './real-time.js'

/** Runs `work` with the real `process.nextTick`, and keeps the process alive until the work is done. */
export async function whileAlive<T>(work: () => Promise<T>): Promise<T> {
  const releases = [keepProcessAlive(), useRealNextTick()]
  try {
    return await work()
  } finally {
    for (const release of releases) release()
  }
}
