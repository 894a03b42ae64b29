import { ErrorCode } from '#protocol/errors.js'
import type { Api } from '#protocol/schema.js'

/** What a list's elements represent. 'resource' is a config resource: a topic, group or node. */
export type ListLevel = 'group' | 'topic' | 'partition' | 'resource' | 'directory'

/** A path through a message's nested lists, outermost first. Each step is a field name and its element kind. */
export type ListPath = readonly (readonly [field: string, level: ListLevel])[]

/** Describes where groups, topics and partitions appear in an API's requests and responses. */
export interface ApiLayout {
  readonly request: ListPath
  /** The response lists whose elements have error codes. Empty if the request can only fail as a whole. */
  readonly response: ListPath
  /** Extra fields to set on a failed response element, where Kafka sends something other than the field's default. */
  readonly failed?: object
  /**
   * Set if each group or topic in the response has an error code of its own, besides those of its partitions. Fault
   * injection uses that code to fail a whole group or topic.
   */
  readonly outerErrors?: 'group' | 'topic'
  /** Whether clients expect this error per topic or partition, instead of in the top-level error code. */
  readonly isInnerError?: (code: number) => boolean
}

const groups = (field: string): ListPath => [[field, 'group']]
const topics = (field = 'topics'): ListPath => [[field, 'topic']]
const resources = (field: string): ListPath => [[field, 'resource']]
const partitions = (outer = 'topics', inner = 'partitions'): ListPath => [...topics(outer), [inner, 'partition']]

const NOTHING: ApiLayout = { request: [], response: [] }
const PLAIN: ApiLayout = { request: partitions(), response: partitions() }
const INDEXES = partitions('topics', 'partitionIndexes')
const ALTERED: ApiLayout = { request: resources('resources'), response: resources('responses') }
const DESCRIBED: ApiLayout = {
  request: topics(),
  response: partitions(),
  outerErrors: 'topic',
  failed: { leaderId: -1 },
}
const GROUP_IDS: ApiLayout = { request: groups('groupIds'), response: groups('groups') }
const OF_GROUPS: ListPath = [...groups('groups'), ...partitions()]
const SESSION_ERRORS: readonly number[] = [
  ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
  ErrorCode.INVALID_FETCH_SESSION_EPOCH,
  ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR,
]
const TOPIC_ERRORS: readonly number[] = [
  ErrorCode.UNSTABLE_OFFSET_COMMIT,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC,
]
const isTopicError = (code: number): boolean => TOPIC_ERRORS.includes(code)

const LAYOUTS: Readonly<Record<string, ApiLayout | ((version: number) => ApiLayout)>> = {
  Produce: {
    request: partitions('topicData', 'partitionData'),
    response: partitions('responses', 'partitionResponses'),
    failed: { baseOffset: -1 },
  },
  Fetch: {
    request: partitions(),
    response: partitions('responses'),
    failed: { highWatermark: -1 },
    isInnerError: code => !SESSION_ERRORS.includes(code),
  },
  ListOffsets: PLAIN,
  Metadata: { ...DESCRIBED, isInnerError: code => code !== ErrorCode.REBOOTSTRAP_REQUIRED },
  OffsetCommit: PLAIN,
  OffsetFetch: version => {
    const outer = version >= 8 ? groups('groups') : []
    return {
      request: [...outer, ...INDEXES],
      response: [...outer, ...partitions()],
      failed: { committedOffset: -1 },
      outerErrors: 'group',
      isInnerError: isTopicError,
    }
  },
  FindCoordinator: version =>
    version >= 4
      ? { request: groups('coordinatorKeys'), response: groups('coordinators'), failed: { nodeId: -1, port: -1 } }
      : NOTHING,
  DescribeGroups: { request: groups('groups'), response: groups('groups') },
  CreateTopics: { request: topics(), response: topics() },
  DeleteTopics: version => ({ request: topics(version >= 6 ? 'topics' : 'topicNames'), response: topics('responses') }),
  DeleteRecords: { ...PLAIN, failed: { lowWatermark: -1 } },
  OffsetForLeaderEpoch: PLAIN,
  AddPartitionsToTxn: {
    request: partitions('v3AndBelowTopics'),
    response: partitions('resultsByTopicV3AndBelow', 'resultsByPartition'),
  },
  TxnOffsetCommit: PLAIN,
  DescribeConfigs: { request: resources('resources'), response: resources('results') },
  AlterConfigs: ALTERED,
  AlterReplicaLogDirs: { request: [['dirs', 'directory'], ...partitions()], response: partitions('results') },
  DescribeLogDirs: { request: partitions(), response: [] },
  CreatePartitions: { request: topics(), response: topics('results') },
  DeleteGroups: { request: groups('groupsNames'), response: groups('results') },
  ElectLeaders: {
    request: partitions('topicPartitions'),
    response: partitions('replicaElectionResults', 'partitionResult'),
  },
  IncrementalAlterConfigs: ALTERED,
  AlterPartitionReassignments: { request: partitions(), response: partitions('responses') },
  ListPartitionReassignments: { request: INDEXES, response: [] },
  OffsetDelete: { ...PLAIN, isInnerError: isTopicError },
  DescribeProducers: { request: INDEXES, response: partitions() },
  DescribeTopicPartitions: DESCRIBED,
  ConsumerGroupDescribe: GROUP_IDS,
  ShareGroupDescribe: GROUP_IDS,
  StreamsGroupDescribe: GROUP_IDS,
  DescribeShareGroupOffsets: {
    request: OF_GROUPS,
    response: OF_GROUPS,
    failed: { startOffset: -1 },
    outerErrors: 'group',
  },
  AlterShareGroupOffsets: { request: partitions(), response: partitions('responses') },
  DeleteShareGroupOffsets: { request: topics(), response: topics('responses') },
}

export function layoutOf({ name }: Api, version: number): ApiLayout {
  const layout = LAYOUTS[name] ?? NOTHING
  return typeof layout === 'function' ? layout(version) : layout
}

export function hasLevel(path: ListPath, wanted: ListLevel): boolean {
  return path.some(([, level]) => level === wanted)
}

/** Whether this API's requests can be filtered by group, by topic or by partition. */
export function canFilter(api: Api, filter: 'group' | 'topic' | 'partition'): boolean {
  const { request, response } = layoutOf(api, api.versions.to)
  if (hasLevel(request, filter) || hasLevel(response, filter)) return true
  return (
    (filter !== 'partition' && hasLevel(request, 'resource')) || (filter === 'group' && 'groupId' in api.request.fields)
  )
}
