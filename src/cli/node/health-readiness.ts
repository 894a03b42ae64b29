import { get, type IncomingMessage } from 'node:http'
import { json } from 'node:stream/consumers'
import type { BrokerConfig } from '../../config/broker-config.js'
import { urlOf } from '../../services/http/address.js'
import type { HealthReason } from '../../services/http/health.js'
import { NODE_HEADER, nodeTagOf, readHttpSettings } from '../../services/http/settings.js'

const TIMEOUT_MS = 2000

/**
 * Returns the reasons why this container's node is not ready, from its /readyz. Returns no reasons if the node has no
 * HTTP server, or if another container of the same network answers on that port.
 */
export async function readinessProblems(config: BrokerConfig): Promise<readonly string[]> {
  const settings = readHttpSettings(config, true)
  if (settings === null || settings.port === 0) return []
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const options = { agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) }
      get(`${urlOf(settings)}/readyz`, options, resolve).on('error', reject)
    })
    if (response.headers[NODE_HEADER] !== nodeTagOf(config)) {
      response.destroy()
      return []
    }
    const { reasons } = (await json(response)) as { readonly reasons: readonly HealthReason[] }
    // Having no active controller does not make the node unhealthy. Restarting it would not restore the quorum, and the
    // other controllers' containers may be waiting for this one to become healthy before they start.
    return reasons.every(({ code }) => code === 'no-controller') ? [] : reasons.map(({ message }) => message)
  } catch {
    // Ignore a failed HTTP request. The caller still checks the Kafka listener.
    return []
  }
}
