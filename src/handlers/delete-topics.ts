import { ApiError, ErrorCode } from '#protocol/errors.js'
import { DeleteTopics, type DeleteTopicsRequest, type DeleteTopicsResponse } from '#protocol/messages/delete-topics.js'
import { ZERO_UUID } from '#protocol/schema.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { deleteTopics as deleteTopicsCommand } from '../controller/topics/delete-topics.js'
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
    if (!config().get('delete.topic.enable')) {
      return failed(request, context.apiVersion < 3 ? ErrorCode.INVALID_REQUEST : ErrorCode.TOPIC_DELETION_DISABLED)
    }
    try {
      const options = { timeoutMs: request.timeoutMs, untilPublished: true }
      return await controller.run(
        deleteTopicsCommand(request, permissions, quotas?.mutationsOf(context, context.apiVersion >= 5)),
        options,
      )
    } catch (error) {
      if (error instanceof ApiError) return failed(request, error.code)
      throw error
    }
  },
)

function failed({ topics, topicNames }: DeleteTopicsRequest, errorCode: ErrorCode): DeleteTopicsResponse {
  const responses = [
    ...topicNames.map(name => ({ name, topicId: ZERO_UUID, errorCode, errorMessage: null })),
    ...topics.map(({ name, topicId }) => ({ name, topicId, errorCode, errorMessage: null })),
  ]
  return { throttleTimeMs: 0, responses }
}
