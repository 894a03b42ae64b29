/** Requests of every API, with the error for a client without any permission. If they are allowed, they do no harm. */
import type { ErrorCode } from '#protocol/errors.js'
import { buildBatch } from '#protocol/records/build.js'
import type { Api, ListenerKind } from '#protocol/schema.js'
import { brokerHandlers } from '#src/handlers/broker.js'
import { controllerHandlers } from '#src/handlers/controller.js'
import { versionMaxOf } from '#src/request/api-table.js'
import { ALL_ACLS, allow } from './acls.js'

export interface GuardedRequest {
  readonly api: string
  /** Has the fields of all versions, except those with default values. */
  readonly request: object
  readonly error: keyof typeof ErrorCode
  /** By default all listeners and versions of the API. */
  readonly listener?: ListenerKind
  readonly from?: number
  readonly to?: number
}

export interface NamedTopic {
  readonly name: string
  readonly topicId: string
}

type Limits = Pick<GuardedRequest, 'listener' | 'from' | 'to'>

const failing =
  (error: GuardedRequest['error']) =>
  (api: string, request: object = {}, limits: Limits = {}): GuardedRequest => ({ api, request, error, ...limits })
const open = failing('NONE')
const ofTopic = failing('TOPIC_AUTHORIZATION_FAILED')
const ofGroup = failing('GROUP_AUTHORIZATION_FAILED')
const ofTransaction = failing('TRANSACTIONAL_ID_AUTHORIZATION_FAILED')
const ofCluster = failing('CLUSTER_AUTHORIZATION_FAILED')

/** The time of the records. The scripts that compare Ottla with Kafka use it for all their records. */
export const NOW = Date.now()
const timeoutMs = 10_000
const records = [{ timestamp: NOW, key: null, value: Buffer.from('guarded') }]
const first = [{ partitionIndex: 0 }]
const BROKER = { listener: 'broker' } as const
const CONTROLLER = { listener: 'controller' } as const

/** Groups and transactional ids have the names of the topics. Requests for a single one use the last name. */
export function guardedRequests(topics: readonly NamedTopic[]): GuardedRequest[] {
  return [
    recordRequests,
    topicRequests,
    groupRequests,
    heartbeatRequests,
    shareRequests,
    transactionRequests,
    configRequests,
    clusterRequests,
  ].flatMap(requestsOf => requestsOf(topics))
}

function recordRequests(topics: readonly NamedTopic[]): GuardedRequest[] {
  const produce = (batch: Uint8Array, transactionalId: string | null) => ({
    transactionalId,
    acks: -1,
    timeoutMs,
    topicData: topics.map(topic => ({ ...topic, partitionData: [{ index: 0, records: batch }] })),
  })
  const transactional = buildBatch({
    records,
    producerId: 999_999,
    producerEpoch: 0,
    baseSequence: 0,
    isTransactional: true,
  })
  const fetch = {
    topics: topics.map(({ name, topicId }) => ({
      topic: name,
      topicId,
      partitions: [{ partition: 0, partitionMaxBytes: 100_000 }],
    })),
  }
  return [
    ofTopic('Produce', produce(buildBatch({ records }), null)),
    ofTransaction('Produce', produce(transactional, `${topics.at(-1)!.name}-unused`)),
    ofTopic('Fetch', fetch, BROKER),
    ofTopic('Fetch', { ...fetch, replicaId: 7, replicaState: { replicaId: 7 } }, BROKER),
    ofCluster('Fetch', { ...fetch, clusterId: 'other' }, CONTROLLER),
    ofTopic('ListOffsets', {
      replicaId: -1,
      topics: topics.map(({ name }) => ({ name, partitions: [{ partitionIndex: 0, timestamp: -1 }] })),
    }),
    ofTopic('OffsetForLeaderEpoch', {
      topics: topics.map(({ name }) => ({ topic: name, partitions: [{ partition: 0 }] })),
    }),
    ofTopic('DeleteRecords', { timeoutMs, topics: topics.map(({ name }) => ({ name, partitions: first })) }),
    ofTopic('DescribeProducers', { topics: topics.map(({ name }) => ({ name, partitionIndexes: [0] })) }),
  ]
}

function topicRequests(topics: readonly NamedTopic[]): GuardedRequest[] {
  const named = topics.map(({ name }) => ({ name }))
  const missing = topics.map(({ name }) => ({ name: `${name}-missing` }))
  const operations = {
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: true,
    includeTopicAuthorizedOperations: true,
  }
  const dryRun = { timeoutMs, validateOnly: true }
  return [
    ofTopic('Metadata', { ...operations, topics: [...named, ...missing] }),
    ofTopic(
      'Metadata',
      { ...operations, topics: topics.map(({ topicId }) => ({ name: null, topicId })) },
      { from: 12 },
    ),
    open('GetTelemetrySubscriptions'),
    // It needs no permission, but an instance id.
    failing('INVALID_REQUEST')('PushTelemetry'),
    open('Metadata', { ...operations, topics: null }, { from: 1 }),
    ofTopic('DescribeTopicPartitions', { topics: [...named, ...missing] }),
    open('DescribeTopicPartitions', { responsePartitionLimit: 1 }),
    ofTopic('CreateTopics', {
      ...dryRun,
      topics: [...named, ...missing].map(({ name }) => ({ name, numPartitions: 1, replicationFactor: 1 })),
    }),
    ofTopic('CreatePartitions', {
      ...dryRun,
      topics: [...named, ...missing].map(({ name }) => ({ name, count: 2, assignments: null })),
    }),
    ofTopic('DeleteTopics', { timeoutMs, topics: missing, topicNames: missing.map(({ name }) => name) }),
  ]
}

function groupRequests(topics: readonly NamedTopic[]): GuardedRequest[] {
  const names = topics.map(({ name }) => name)
  const groupId = names.at(-1)!
  const member = { groupId, memberId: 'stranger' }
  const asked = topics.map(topic => ({ ...topic, partitionIndexes: [0] }))
  return [
    ofGroup('FindCoordinator', { key: groupId, coordinatorKeys: names }),
    ofGroup('JoinGroup', { ...member, sessionTimeoutMs: 1, protocolType: 'consumer' }),
    ofGroup('SyncGroup', { ...member, protocolType: 'consumer', protocolName: 'range' }),
    ofGroup('Heartbeat', member),
    ofGroup('LeaveGroup', { ...member, members: [{ memberId: 'stranger' }] }),
    ofGroup('OffsetDelete', { groupId, topics: names.map(name => ({ name, partitions: first })) }),
    ofGroup('OffsetCommit', { groupId, topics: topics.map(topic => ({ ...topic, partitions: first })) }),
    ofGroup('OffsetFetch', {
      groupId,
      topics: names.map(name => ({ name, partitionIndexes: [0] })),
      groups: names.map(name => ({ groupId: name, topics: asked })),
    }),
    ofGroup('OffsetFetch', { groupId, topics: null, groups: [{ groupId, topics: null }] }, { from: 2 }),
    ofGroup('DescribeGroups', { groups: names.toReversed(), includeAuthorizedOperations: true }),
    ofGroup('DeleteGroups', { groupsNames: [...names, groupId].map(name => `${name}-missing`) }),
    open('ListGroups'),
  ]
}

/** The requests of consumer, share and streams groups. Their groups do not exist. */
function heartbeatRequests(topics: readonly NamedTopic[]): GuardedRequest[] {
  const groupIds = topics.map(({ name }) => `${name}-missing`)
  const member = { groupId: groupIds.at(-1)!, memberId: 'stranger' }
  const subscribedTopicNames = topics.map(({ name }) => name)
  return [
    ...['Consumer', 'Share', 'Streams'].flatMap(type => [
      ofGroup(`${type}GroupHeartbeat`, {
        ...member,
        memberEpoch: 5,
        ...(type === 'Streams' ? {} : { subscribedTopicNames }),
      }),
      ofGroup(`${type}GroupDescribe`, { groupIds, includeAuthorizedOperations: true }),
    ]),
    ofGroup('StreamsGroupTopologyDescriptionUpdate', member),
  ]
}

function shareRequests(topics: readonly NamedTopic[]): GuardedRequest[] {
  // The group has offsets, so it cannot become a share group.
  const { name: groupId, topicId } = topics.at(-1)!
  const named = topics.map(({ name }) => ({ topicName: name }))
  const session = { groupId, memberId: topicId, shareSessionEpoch: 5 }
  const state = { groupId, topics: [{ topicId, partitions: [{ partition: -1 }] }] }
  const key = `${groupId}:${topicId}:0`
  return [
    ofCluster('FindCoordinator', { keyType: 2, coordinatorKeys: [key] }, { from: 6 }),
    ofGroup('ShareFetch', session),
    ofGroup('ShareAcknowledge', session),
    ofGroup('DescribeShareGroupOffsets', { groups: [{ groupId, topics: null }] }),
    ofGroup('AlterShareGroupOffsets', { groupId, topics: named.map(each => ({ ...each, partitions: first })) }),
    ofGroup('DeleteShareGroupOffsets', { groupId, topics: named }),
    ...['Initialize', 'Read', 'Write', 'Delete'].map(verb => ofCluster(`${verb}ShareGroupState`, state)),
    ofCluster('ReadShareGroupStateSummary', state),
  ]
}

function transactionRequests(topics: readonly NamedTopic[]): GuardedRequest[] {
  const names = topics.map(({ name }) => name)
  const groupId = names.at(-1)!
  const transactionalId = `${groupId}-unused`
  const added = names.map(name => ({ name, partitions: [0] }))
  return [
    ofTransaction('FindCoordinator', { keyType: 1, key: transactionalId, coordinatorKeys: names }, { from: 1 }),
    ofCluster('InitProducerId', { transactionalId: null }),
    ofTransaction('InitProducerId', { transactionalId, transactionTimeoutMs: -5 }),
    ofTransaction(
      'AddPartitionsToTxn',
      { v3AndBelowTransactionalId: transactionalId, v3AndBelowTopics: added },
      { to: 3 },
    ),
    ofCluster('AddPartitionsToTxn', { transactions: [{ transactionalId, topics: added }] }, { from: 4 }),
    ofTransaction('AddOffsetsToTxn', { transactionalId, groupId }),
    ofTransaction('TxnOffsetCommit', {
      transactionalId,
      groupId,
      topics: topics.map(topic => ({ ...topic, partitions: first })),
    }),
    ofTransaction('EndTxn', { transactionalId }),
    ofCluster('WriteTxnMarkers', {
      markers: [{ producerId: 999_999, topics: [{ name: 'missing', partitionIndexes: [0] }] }],
    }),
    ofTransaction('DescribeTransactions', { transactionalIds: names }),
    open('ListTransactions'),
  ]
}

function configRequests(topics: readonly NamedTopic[]): GuardedRequest[] {
  const names = topics.map(({ name }) => name)
  const kinds = [
    [ofTopic, 2, names],
    [ofGroup, 32, names],
    [ofCluster, 4, ['1', '']],
    [ofCluster, 16, ['metrics']],
    [ofCluster, 8, ['1']],
  ] as const
  return kinds.flatMap(([guarded, resourceType, resourceNames]) => {
    const resources = resourceNames.map(resourceName => ({ resourceType, resourceName }))
    return [
      guarded('DescribeConfigs', {
        resources: resources.map(each => ({ ...each, configurationKeys: ['segment.ms'] })),
      }),
      guarded('IncrementalAlterConfigs', { resources, validateOnly: true }),
      // AlterConfigs does not know loggers.
      ...(resourceType === 8
        ? []
        : [
            guarded('AlterConfigs', {
              resources: resources.filter(each => each.resourceName !== ''),
              validateOnly: true,
            }),
          ]),
    ]
  })
}

function clusterRequests(): GuardedRequest[] {
  const otherCluster = { clusterId: 'other' }
  const otherBroker = { brokerId: 99 }
  const name = 'missing'
  return [
    open('ApiVersions', { clientSoftwareName: 'test', clientSoftwareVersion: '1' }),
    open('DescribeCluster', { includeClusterAuthorizedOperations: true }, BROKER),
    ofCluster('DescribeCluster', { includeClusterAuthorizedOperations: true, endpointType: 2 }, CONTROLLER),
    ofCluster('DescribeAcls', { ...ALL_ACLS, resourceNameFilter: name }),
    ofCluster('CreateAcls', { creations: [allow('nobody', 'ALL', 'TOPIC', '')] }),
    ofCluster('DeleteAcls', { filters: [{ ...ALL_ACLS, resourceNameFilter: name }] }),
    ofCluster('ListConfigResources', { resourceTypes: [4] }),
    ofCluster('AlterReplicaLogDirs', { dirs: [{ path: '/missing', topics: [{ name, partitions: [0] }] }] }),
    open('DescribeLogDirs', { topics: null }, { to: 2 }),
    ofCluster('DescribeLogDirs', {}, { from: 3 }),
    ofCluster('ElectLeaders', { timeoutMs, topicPartitions: [{ topic: name, partitions: [0] }] }),
    ofCluster('AlterPartitionReassignments', { topics: [{ name, partitions: first }] }),
    ofCluster('ListPartitionReassignments', { topics: [{ name, partitionIndexes: [0] }] }),
    ofCluster('UpdateFeatures', { featureUpdates: [{ feature: name, maxVersionLevel: 1 }] }),
    ofCluster('DescribeQuorum', { topics: [{ topicName: name, partitions: first }] }),
    ofCluster('UnregisterController', { controllerId: 99 }),
    ofCluster('ControllerRegistration', { controllerId: 99 }),
    ofCluster('BrokerRegistration', { ...otherBroker, ...otherCluster }),
    ofCluster('Envelope'),
    ...['UnregisterBroker', 'BrokerHeartbeat', 'AlterPartition', 'AllocateProducerIds', 'AssignReplicasToDirs'].map(
      api => ofCluster(api, otherBroker),
    ),
    ...['Vote', 'BeginQuorumEpoch', 'EndQuorumEpoch', 'FetchSnapshot'].map(api => ofCluster(api, otherCluster)),
    ...['AddRaftVoter', 'RemoveRaftVoter', 'UpdateRaftVoter'].map(api => ofCluster(api, otherCluster)),
    ofCluster('DescribeClientQuotas'),
    ofCluster('AlterClientQuotas', {
      validateOnly: true,
      entries: [{ entity: [{ entityType: 'user', entityName: name }] }],
    }),
    ofCluster('DescribeUserScramCredentials', { users: [{ name }] }),
    ofCluster('AlterUserScramCredentials', { deletions: [{ name, mechanism: 1 }] }),
    failing('DELEGATION_TOKEN_AUTHORIZATION_FAILED')(
      'CreateDelegationToken',
      { ownerPrincipalType: 'User', ownerPrincipalName: 'admin' },
      { from: 3 },
    ),
    // The owner and the renewers of a token need no ACL.
    ...['RenewDelegationToken', 'ExpireDelegationToken'].map(api => failing('DELEGATION_TOKEN_NOT_FOUND')(api)),
    open('DescribeDelegationToken', { owners: [{ principalType: 'User', principalName: 'admin' }] }),
  ]
}

/** The listeners on which a request is served, each with its API and stable versions. */
export function servedAs({ api: name, listener, from = 0, to = Infinity }: GuardedRequest) {
  const tables = [
    ['broker', brokerHandlers],
    ['controller', controllerHandlers],
  ] as const
  return tables.flatMap(([kind, handlers]) => {
    const api: Api | undefined = handlers.find(each => each.api.name === name)?.api
    if (api === undefined || (listener ?? kind) !== kind) return []
    const all = Array.from({ length: Math.min(to, versionMaxOf(api, false)) + 1 }, (_, version) => version)
    return [{ kind, api, versions: all.slice(Math.max(from, api.versions.from)) }]
  })
}
