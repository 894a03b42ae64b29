import { api, array, bool, bytes, int16, int32, string, struct } from '../schema.js'

/** Describes classic groups. */
export const DescribeGroups = api({
  key: 15,
  name: 'DescribeGroups',
  versions: '0-6',
  flexible: '5+',
  listeners: ['broker'],
  request: () => ({ groups: array(string), includeAuthorizedOperations: bool.versions('3+') }),
  response: () => ({
    throttleTimeMs: int32.versions('1+'),
    groups: array(
      struct({
        errorCode: int16,
        errorMessage: string.nullable().versions('6+').default(null),
        groupId: string,
        groupState: string,
        protocolType: string,
        protocolData: string,
        members: array(
          struct({
            memberId: string,
            groupInstanceId: string.nullable().versions('4+').default(null),
            clientId: string,
            clientHost: string,
            memberMetadata: bytes,
            memberAssignment: bytes,
          }),
        ),
        authorizedOperations: int32.versions('3+').default(-2147483648),
      }),
    ),
  }),
})
