import { GetTelemetrySubscriptions } from '#protocol/messages/get-telemetry-subscriptions.js'
import { handler } from '../request/handler.js'
import type { ClientTelemetry } from '../telemetry/client-telemetry.js'

/**
 * GetTelemetrySubscriptions 0.
 * Behaviour: returns the metrics that the matching subscriptions ask for (KIP-714), and an instance id if the client
 *            has none. THROTTLING_QUOTA_EXCEEDED if it asks more than once per interval. Advertised only by a node that
 *            exports metrics.
 * Needs:     nothing.
 */
export const getTelemetrySubscriptions = handler(
  GetTelemetrySubscriptions,
  ({ telemetry }: { readonly telemetry: Pick<ClientTelemetry, 'subscribe'> }, { clientInstanceId }, context) =>
    telemetry.subscribe(clientInstanceId, context),
)
