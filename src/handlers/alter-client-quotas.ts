import { AlterClientQuotas } from '#protocol/messages/alter-client-quotas.js'
import { alterClientQuotas as alterClientQuotasCommand } from '../controller/configs/alter-client-quotas.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { clusterHandler } from '../request/handler.js'
import type { Network } from '../runtime/ports.js'

export interface AlterClientQuotasServices {
  readonly controller: ControllerRequests
  readonly resolver: Pick<Network, 'addressOf'>
}

/**
 * AlterClientQuotas 0-1.
 * Behaviour: the controller sets and removes quotas of users, client ids and addresses. Each entity succeeds or fails
 *            alone. This broker applies the new quotas when the response arrives.
 * Needs:     ALTER_CONFIGS on the cluster.
 * Versions:  1 flexible.
 */
export const alterClientQuotas = clusterHandler(
  AlterClientQuotas,
  'ALTER_CONFIGS',
  async ({ controller, resolver }: AlterClientQuotasServices, request) => {
    const parts = request.entries.flatMap(({ entity }) => entity).filter(({ entityType }) => entityType === 'ip')
    const unknownHosts = new Set<string>()
    // Look up one host at a time, because DNS lookups share their thread pool with disk operations.
    for (const host of new Set(parts.map(({ entityName }) => entityName))) {
      if (host) await resolver.addressOf(host).catch(() => unknownHosts.add(host))
    }
    return controller.run(alterClientQuotasCommand(request, unknownHosts), { untilPublished: true })
  },
)
