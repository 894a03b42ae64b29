import { ErrorCode } from '#protocol/errors.js'
import { ShareGroupDescribe } from '#protocol/messages/share-group-describe.js'
import {
  type DescribedShareGroup,
  describeShareGroup,
  undescribedShareGroup,
} from '../coordinator/group/share/describe.js'
import { handler } from '../request/handler.js'
import { type Permissions, splitAllowed } from '../security/acl/authorizer.js'
import { RepeatedItems } from './repeated-items.js'
import type { ShareGroupServices } from './share-group-services.js'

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
    const refused = (ids: readonly string[], code: ErrorCode) => ids.map(id => undescribedShareGroup(id, code))
    if (groups.cluster.levelOf('share') === 0)
      return { groups: refused(request.groupIds, ErrorCode.UNSUPPORTED_VERSION) }
    const { allowed, denied } = splitAllowed(request.groupIds, id => permissions.allows('DESCRIBE', 'GROUP', id))
    const { allowed: valid, denied: empty } = splitAllowed(allowed, id => id !== '')
    const repeated = new RepeatedItems()
    const shown = new Map<string, DescribedShareGroup>()
    const described = (await groups.runEach(valid, describeShareGroup, undescribedShareGroup)).map(group => {
      if (shown.has(group.groupId)) repeated.add(group)
      else shown.set(group.groupId, authorized(group, permissions, request.includeAuthorizedOperations))
      return shown.get(group.groupId)!
    })
    return {
      groups: [
        ...refused(denied, ErrorCode.GROUP_AUTHORIZATION_FAILED),
        ...refused(empty, ErrorCode.INVALID_GROUP_ID),
        ...described,
      ],
    }
  },
)

function authorized(
  group: DescribedShareGroup,
  permissions: Permissions,
  withOperations: boolean,
): DescribedShareGroup {
  const names = new Set(
    group.members.flatMap(({ assignment }) => assignment.topicPartitions.map(topic => topic.topicName)),
  )
  if ([...names].some(name => !permissions.allows('DESCRIBE', 'TOPIC', name))) {
    return undescribedShareGroup(group.groupId, ErrorCode.TOPIC_AUTHORIZATION_FAILED, HIDDEN_TOPICS)
  }
  if (!withOperations || group.errorCode !== ErrorCode.NONE) return group
  return { ...group, authorizedOperations: permissions.operations('GROUP', group.groupId) }
}
