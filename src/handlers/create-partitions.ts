import { CreatePartitions } from '#protocol/messages/create-partitions.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { createPartitions as createPartitionsCommand } from '../controller/topics/create-partitions.js'
import { handler } from '../request/handler.js'
import type { QuotaServices } from '../security/quota/client-quotas.js'

/**
 * CreatePartitions 0-3.
 * Behaviour: the controller adds partitions to topics; the count is the new total. This broker serves the new
 *            partitions when the response arrives.
 * Needs:     ALTER on the topic.
 * Versions:  2 flexible, 3 quotas.
 */
export const createPartitions = handler(
  CreatePartitions,
  (
    { controller, quotas }: QuotaServices & { readonly controller: ControllerRequests },
    request,
    context,
    permissions,
  ) =>
    controller.run(
      createPartitionsCommand(request, permissions, quotas?.mutationsOf(context, context.apiVersion >= 3)),
      {
        timeoutMs: request.timeoutMs,
        untilPublished: true,
      },
    ),
)
