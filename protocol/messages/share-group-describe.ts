import { api, array, bool, int16, int32, type ResponseOf, string, struct, uuid } from '../schema.js'

const TopicPartitions = struct({ topicId: uuid, topicName: string, partitions: array(int32) })

const Assignment = struct({ topicPartitions: array(TopicPartitions) })

/** Describes share groups. */
export const ShareGroupDescribe = api({
  key: 77,
  name: 'ShareGroupDescribe',
  versions: '1',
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
            rackId: string.nullable().default(null),
            memberEpoch: int32,
            clientId: string,
            clientHost: string,
            subscribedTopicNames: array(string),
            assignment: Assignment,
          }),
        ),
        authorizedOperations: int32.default(-2147483648),
      }),
    ),
  }),
})

export interface ShareGroupDescribeResponse extends ResponseOf<typeof ShareGroupDescribe> {}
