import { api, array, bool, int8, int16, int32, string, struct, uuid } from '../schema.js'

const TopicPartitions = struct({ topicId: uuid, topicName: string, partitions: array(int32) })

const Assignment = struct({ topicPartitions: array(TopicPartitions) })

/** Describes consumer groups (KIP-848). */
export const ConsumerGroupDescribe = api({
  key: 69,
  name: 'ConsumerGroupDescribe',
  versions: '0-1',
  flexible: '0+',
  listeners: ['broker'],
  request: () => ({ groupIds: array(string), includeAuthorizedOperations: bool }),
  response: () => ({
    throttleTimeMs: int32.default(0),
    groups: array(
      struct({
        errorCode: int16,
        errorMessage: string.nullable().default(null),
        groupId: string,
        groupState: string,
        groupEpoch: int32,
        assignmentEpoch: int32,
        assignorName: string,
        members: array(
          struct({
            memberId: string,
            instanceId: string.nullable().default(null),
            rackId: string.nullable().default(null),
            memberEpoch: int32,
            clientId: string,
            clientHost: string,
            subscribedTopicNames: array(string),
            subscribedTopicRegex: string.nullable().default(null),
            assignment: Assignment,
            targetAssignment: Assignment,
            memberType: int8.versions('1+').default(-1),
          }),
        ),
        authorizedOperations: int32.default(-2147483648),
      }),
    ),
  }),
})
