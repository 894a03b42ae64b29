import { CreateTopics, type CreateTopicsRequest } from '#protocol/messages/create-topics.js'
import type { BrokerConfig } from '../config/broker-config.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { withConfiguredFactor } from '../controller/internal-topics.js'
import { createTopics as createTopicsCommand } from '../controller/topics/create-topics.js'
import { handler } from '../request/handler.js'
import type { QuotaServices } from '../security/quota/client-quotas.js'
import type { SplitRequest } from './support/forwarded.js'

export interface MutationServices extends QuotaServices {
  readonly controller: ControllerRequests
}

/**
 * CreateTopics 2-7.
 * Behaviour: the controller creates topics, each of which succeeds or fails alone. This broker serves the new topics
 *            when the response arrives, so the client can produce at once.
 * Needs:     CREATE on the cluster or the topic. DESCRIBE_CONFIGS on the topic to get its options in the response.
 * Versions:  4 defaults for -1 partitions and replicas (here in all versions), 5 flexible, partitions, replication
 *            factor and options of the new topic, 6 quotas, 7 topic id.
 */
export const createTopics = handler(
  CreateTopics,
  ({ controller, quotas }: MutationServices, request, context, permissions) => {
    const command = createTopicsCommand(request, permissions, quotas?.mutationsOf(context, context.apiVersion >= 6))
    return controller.run(command, { timeoutMs: request.timeoutMs, untilPublished: true })
  },
)

/** Forwards the whole request, with the replication factor that the user has set on this broker in place of -1. */
export function splitCreateTopics(
  request: CreateTopicsRequest,
  { config }: { config: () => BrokerConfig },
): SplitRequest {
  const topics = request.topics.map(topic => withConfiguredFactor(topic, config()))
  return { forController: { ...request, topics }, forThisNode: null, merge: remote => remote! }
}
