import { AlterConfigs, type AlterConfigsRequest } from '#protocol/messages/alter-configs.js'
import { alterLegacy } from '../config/alter.js'
import { legacyAlterConfigs } from '../controller/configs/alter-configs.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { handler } from '../request/handler.js'
import type { Permissions } from '../security/acl/authorizer.js'
import type { SplitRequest } from './support/forwarded.js'
import { type OwnOptionsServices, splitOptions } from './support/own-options.js'

/**
 * AlterConfigs 0-2.
 * Behaviour: the controller replaces all dynamic options of topics, brokers, the cluster, groups and client metrics
 *            subscriptions; options that the request omits are deleted. The changes are in effect when the response
 *            arrives. Each resource succeeds or fails alone. A resource that the request names twice fails (Kafka never
 *            responds then). Unlike in Kafka, a request that clears all options of a departing broker can be sent to
 *            any broker.
 * Needs:     ALTER_CONFIGS on the topic or group, and on the cluster for other resources.
 * Versions:  2 flexible.
 */
export const alterConfigs = handler(
  AlterConfigs,
  (
    { controller }: { readonly controller: ControllerRequests },
    { resources, validateOnly },
    { listenerKind },
    permissions,
  ) => controller.run(legacyAlterConfigs(resources, validateOnly, listenerKind, permissions), { untilPublished: true }),
)

/** Sends all resources to the controller, after this broker has validated changes of its own options. */
export function splitLegacy(
  request: AlterConfigsRequest,
  services: OwnOptionsServices,
  permissions: Permissions,
): SplitRequest {
  return splitOptions(request, services, permissions, alterLegacy, () => false)
}
