/** Timeouts and concurrency limits for the console's HTTP requests. */

import { Limiter } from '#storage/queue/limiter.js'
import { HttpError } from '../../../base/http.js'
import { poll } from '../../../base/retry.js'
import { Survey } from '../../../kafka-client/admin/survey.js'
import type { Client } from '../../../kafka-client/client.js'

const VISIBLE_WITHIN_MS = 1000
const POLL_MS = 50

/** Waits briefly for `reading`. If the cluster is slow, fails with status 503 and `reason`, so the page retries. */
export async function awaitBriefly<T>(client: Client, reading: Promise<T>, reason: string): Promise<T> {
  if ((await new Survey(client).wait(Promise.all([reading]), reason)) === null) throw new HttpError(503, reason)
  return reading
}

/**
 * Waits briefly until a confirmed change has reached the brokers, so that the page does not reload the old state.
 * Errors are ignored, because the change may have removed the user's permission to read the result.
 */
export async function untilVisible(isVisible: () => Promise<boolean>): Promise<void> {
  await poll(VISIBLE_WITHIN_MS, POLL_MS, () => isVisible().catch(() => true))
}

const WAITING_MAX = 200

/** Returns a function that runs at most `runningMax` tasks at a time, and fails with 503 if its queue is full. */
export function limiter(runningMax: number): <T>(task: () => Promise<T>) => Promise<T> {
  const slots = new Limiter(runningMax)
  return async task => {
    if (slots.waiting >= WAITING_MAX) throw new HttpError(503, 'too many requests are waiting: try again')
    return await slots.run(task)
  }
}
