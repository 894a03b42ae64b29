import { ErrorCode } from '#protocol/errors.js'
import { PushTelemetry } from '#protocol/messages/push-telemetry.js'
import { handler } from '../request/handler.js'
import type { ClientTelemetry } from '../telemetry/client-telemetry.js'

/**
 * PushTelemetry 0.
 * Behaviour: takes the metrics of a client once per interval, and once more when it closes. UNKNOWN_SUBSCRIPTION_ID
 *            after its subscription has changed. Advertised only by a node that exports metrics.
 * Needs:     nothing.
 */
export const pushTelemetry = handler(
  PushTelemetry,
  async ({ telemetry }: { readonly telemetry: Pick<ClientTelemetry, 'push'> }, request, context) => {
    await telemetry.push(request, context)
    return { errorCode: ErrorCode.NONE }
  },
)
