import { api, array, bool, int8, int16, int32, type ResponseOf, string, struct } from '../schema.js'

/** Describes the nodes of the cluster. */
export const DescribeCluster = api({
  key: 60,
  name: 'DescribeCluster',
  versions: '0-2',
  flexible: '0+',
  listeners: ['broker', 'controller'],
  request: () => ({
    includeClusterAuthorizedOperations: bool,
    endpointType: int8.versions('1+').default(1),
    includeFencedBrokers: bool.versions('2+'),
  }),
  response: () => ({
    throttleTimeMs: int32.default(0),
    errorCode: int16,
    errorMessage: string.nullable().default(null),
    endpointType: int8.versions('1+').default(1),
    clusterId: string,
    controllerId: int32.default(-1),
    brokers: array(
      struct({
        brokerId: int32,
        host: string,
        port: int32,
        rack: string.nullable().default(null),
        isFenced: bool.versions('2+'),
      }),
    ),
    clusterAuthorizedOperations: int32.default(-2147483648),
  }),
})

export interface DescribeClusterResponse extends ResponseOf<typeof DescribeCluster> {}
