/** How long routes wait for the cluster. */

import { HttpError } from '../../../base/http.js'
import { poll } from '../../../base/retry.js'
import { Survey } from '../../../kafka-client/admin/survey.js'
import type { Client } from '../../../kafka-client/client.js'

const VISIBLE_WITHIN_MS = 1000
const POLL_MS = 50

/**
 * Waits briefly for `reading`, without which a view has nothing to show. If the cluster is slow, the request fails
 * early with `reason`, and the page asks again.
 */
export async function promptly<T>(client: Client, reading: Promise<T>, reason: string): Promise<T> {
  if ((await new Survey(client).wait(Promise.all([reading]), reason)) === null) throw new HttpError(503, reason)
  return reading
}

/**
 * Brokers learn of a change shortly after the controller has confirmed it. Without this wait, the page would reload the
 * old state. It never fails: the change is made, even if it took away the user's permission to read it.
 */
export async function untilVisible(isVisible: () => Promise<boolean>): Promise<void> {
  await poll(VISIBLE_WITHIN_MS, POLL_MS, () => isVisible().catch(() => true))
}
