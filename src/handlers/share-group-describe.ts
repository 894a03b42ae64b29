import { ErrorCode } from '#protocol/errors.js'
import { ShareGroupDescribe } from '#protocol/messages/share-group-describe.js'
import { describeError } from '../coordinator/group/heartbeats.js'
import { describeShareGroup } from '../coordinator/group/share/describe.js'
import { handler } from '../request/handler.js'
import type { ShareGroupServices } from './support/share-requests.js'
import { visibleGroups } from './support/visible-groups.js'

const HIDDEN_TOPICS = 'The group has described topic(s) that the client is not authorized to describe.'

/**
 * ShareGroupDescribe 1 (KIP-932).
 * Behaviour: describes share groups; GROUP_ID_NOT_FOUND for any other group. A group that the request names twice is
 *            described twice (see `RepeatedItems` for the limit).
 * Needs:     share.version 1, DESCRIBE on the group and on all assigned topics.
 */
export const shareGroupDescribe = handler(
  ShareGroupDescribe,
  async ({ groups }: ShareGroupServices, request, _context, permissions) => {
    if (groups.cluster.levelOf('share') === 0) {
      return { groups: request.groupIds.map(id => describeError(id, ErrorCode.UNSUPPORTED_VERSION)) }
    }
    return {
      groups: await visibleGroups(groups, request, permissions, {
        describe: describeShareGroup,
        failed: describeError,
        topicsOf: ({ members }) =>
          members.flatMap(({ assignment }) => assignment.topicPartitions.map(topic => topic.topicName)),
        topicDeniedMessage: HIDDEN_TOPICS,
      }),
    }
  },
)
