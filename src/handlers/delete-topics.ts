import { ApiError, ErrorCode } from '#protocol/errors.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { deleteTopics as deleteTopicsCommand } from '../controller/topics/delete-topics.js'
import { errorResponse } from '../request/error-response.js'
import { handler } from '../request/handler.js'
import type { MutationServices } from './create-topics.js'

export interface DeleteTopicsServices extends MutationServices {
  readonly config: () => BrokerConfig
}

/**
 * DeleteTopics 1-6.
 * Behaviour: the controller deletes topics, each of which succeeds or fails alone; the response has no particular
 *            order. This broker stops serving the topics before it responds. `delete.topic.enable=false` forbids all
 *            deletions.
 * Needs:     DELETE on the cluster or the topic.
 * Versions:  3 TOPIC_DELETION_DISABLED (before: INVALID_REQUEST), 4 flexible, 5 error messages, 6 topic ids.
 */
export const deleteTopics = handler(
  DeleteTopics,
  async ({ controller, config, quotas }: DeleteTopicsServices, request, context, permissions) => {
    const { apiVersion } = context
    const failed = (code: ErrorCode) => errorResponse(DeleteTopics, apiVersion, request, code, null)
    if (!config().get('delete.topic.enable')) {
      return failed(apiVersion < 3 ? ErrorCode.INVALID_REQUEST : ErrorCode.TOPIC_DELETION_DISABLED)
    }
    try {
      const command = deleteTopicsCommand(request, permissions, quotas?.mutationsOf(context, apiVersion >= 5))
      return await controller.run(command, { timeoutMs: request.timeoutMs, untilPublished: true })
    } catch (error) {
      if (error instanceof ApiError) return failed(error.code)
      throw error
    }
  },
)
