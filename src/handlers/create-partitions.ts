import { CreatePartitions } from '#protocol/messages/create-partitions.js'
import { createPartitions as createPartitionsCommand } from '../controller/topics/create-partitions.js'
import { handler } from '../request/handler.js'
import type { MutationServices } from './create-topics.js'

/**
 * CreatePartitions 0-3.
 * Behaviour: the controller adds partitions to topics; the count is the new total. This broker serves the new
 *            partitions when the response arrives. POLICY_VIOLATION for internal topics (not in Kafka).
 * Needs:     ALTER on the topic.
 * Versions:  2 flexible, 3 quotas.
 */
export const createPartitions = handler(
  CreatePartitions,
  ({ controller, quotas }: MutationServices, request, context, permissions) => {
    const command = createPartitionsCommand(request, permissions, quotas?.mutationsOf(context, context.apiVersion >= 3))
    return controller.run(command, { timeoutMs: request.timeoutMs, untilPublished: true })
  },
)
