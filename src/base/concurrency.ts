import { soon } from '../runtime/node/real-time.js'

/** The number of items that `mapConcurrently` works on at the same time. */
const CONCURRENT_MAX = 32

/** Yields to the event loop. A long series of in-process requests would otherwise starve other clients. */
export function yieldToOthers(): Promise<void> {
  return new Promise(resolve => soon(resolve))
}

/** Like `Promise.all`, but rejects only when all promises are settled, so no work is still running after a failure. */
export async function allFinished<T>(promises: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(promises)
  return Promise.all(promises)
}

/** Maps items concurrently, one batch at a time. After a failure, it waits for the current batch and then rejects. */
export async function mapConcurrently<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = []
  for (let at = 0; at < items.length; at += CONCURRENT_MAX) {
    if (at > 0) await yieldToOthers()
    results.push(...(await allFinished(items.slice(at, at + CONCURRENT_MAX).map(item => work(item)))))
  }
  return results
}
