import { ErrorCode } from '#protocol/errors.js'
import { ConsumerGroupDescribe } from '#protocol/messages/consumer-group-describe.js'
import { hasConsumerProtocol } from '../coordinator/group/consumer/consumer-groups.js'
import { type DescribedConsumerGroup, describeConsumerGroup } from '../coordinator/group/consumer/describe.js'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.js'
import { describeError } from '../coordinator/group/heartbeats.js'
import { handler } from '../request/handler.js'
import { type GroupDescriber, visibleGroups } from './support/visible-groups.js'

const describer: GroupDescriber<DescribedConsumerGroup> = {
  describe: describeConsumerGroup,
  failed: describeError,
  topicsOf: ({ members }) =>
    members
      .flatMap(({ assignment, targetAssignment }) =>
        assignment.topicPartitions.concat(targetAssignment.topicPartitions),
      )
      .map(({ topicName }) => topicName),
  topicDeniedMessage: 'The group has described topic(s) that the client is not authorized to describe.',
}

/**
 * ConsumerGroupDescribe 0-1.
 * Behaviour: describes the epochs, members and assignments of consumer groups (KIP-848). GROUP_ID_NOT_FOUND for other
 *            groups. UNSUPPORTED_VERSION while `group.version` is 0.
 * Needs:     DESCRIBE on the group and on all of its assigned topics.
 * Versions:  1 the protocol of each member (KIP-1099).
 */
export const consumerGroupDescribe = handler(
  ConsumerGroupDescribe,
  async ({ groups }: { readonly groups: GroupCoordinator }, request, _context, permissions) => ({
    groups: hasConsumerProtocol(groups.cluster)
      ? await visibleGroups(groups, request, permissions, describer)
      : request.groupIds.map(id => describeError(id, ErrorCode.UNSUPPORTED_VERSION)),
  }),
)
