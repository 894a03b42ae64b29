/** How long routes wait for the cluster. */

import { HttpError } from '../../../base/http.js'
import { poll } from '../../../base/retry.js'
import { Survey } from '../../../kafka-client/admin/survey.js'
import type { Client } from '../../../kafka-client/client.js'

const VISIBLE_WITHIN_MS = 1000
const POLL_MS = 50

/** Waits briefly for `reading`. If the cluster is slow, fails with status 503 and `reason`, so the page retries. */
export async function promptly<T>(client: Client, reading: Promise<T>, reason: string): Promise<T> {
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
