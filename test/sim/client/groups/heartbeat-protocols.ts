import { ConsumerGroupHeartbeat } from '#protocol/messages/consumer-group-heartbeat.js'
import { ShareGroupHeartbeat } from '#protocol/messages/share-group-heartbeat.js'
import { StreamsGroupHeartbeat } from '#protocol/messages/streams-group-heartbeat.js'
import { Violation } from '../../checkers/history.js'
import { QUEUE_TOPIC, SIDE_TOPIC } from '../../group-plan.js'
import type { CoordinatorLink } from './coordinator-link.js'
import type { HeartbeatProtocol } from './heartbeat-membership.js'
import { byTopic, partitionNames } from './membership.js'

export const REBALANCE_TIMEOUT_MS = 3000
export const REPARTITION_TOPIC = 'streams-repartition'

/** The administrator creates and deletes the topics own0, own1 and so on. */
const NAMES = [[QUEUE_TOPIC], [QUEUE_TOPIC, SIDE_TOPIC], [QUEUE_TOPIC, SIDE_TOPIC], [QUEUE_TOPIC, 'own0', 'own1']]
const SUBSCRIPTIONS = [
  ...NAMES.map(names => ({ names, regex: '' })),
  { names: [], regex: 'qu.*|side' },
  { names: [QUEUE_TOPIC], regex: 'own\\d+' },
]

interface IdAssignment {
  readonly topicPartitions: readonly { readonly topicId: string; readonly partitions: readonly number[] }[]
}

/** Translates between partition names and topic ids, also after a topic is deleted. */
function topicIds({ world }: CoordinatorLink) {
  const names = new Map<string, string>()
  return {
    read: (assignment: IdAssignment | null) =>
      assignment?.topicPartitions.flatMap(({ topicId, partitions }) => {
        if (!names.has(topicId)) names.set(topicId, world.truth.image.topics.byId(topicId)?.name ?? topicId)
        return partitionNames(names.get(topicId)!, partitions)
      }) ?? null,
    write: (owned: readonly string[]) =>
      byTopic(owned).map(({ topic, partitions }) => {
        return { topicId: [...names].find(([, name]) => name === topic)![0], partitions }
      }),
  }
}

/** KIP-848. */
export function consumerProtocol(link: CoordinatorLink): HeartbeatProtocol {
  const { random } = link.client
  const ids = topicIds(link)
  const assignor = random.pick([null, 'uniform', 'range'])
  let subscription = random.pick(SUBSCRIPTIONS)
  let sent = subscription
  return {
    subscribes: topic => subscription.names.includes(topic) || new RegExp(`^(${subscription.regex})$`).test(topic),
    resubscribe() {
      subscription = random.pick(SUBSCRIPTIONS)
    },
    async send({ isFull, owned, ...identity }) {
      const isChanged = isFull || sent !== subscription
      sent = subscription
      const response = await link.ask(ConsumerGroupHeartbeat, 1, {
        ...identity,
        ...(isFull && { rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS, serverAssignor: assignor }),
        ...(isChanged && { subscribedTopicNames: sent.names, subscribedTopicRegex: sent.regex }),
        topicPartitions: owned && ids.write(owned),
      })
      const assignment = ids.read(response.assignment)
      if (sent.names.length === 0 && assignment?.length) link.world.coverage.count('assigned by a regular expression')
      return { ...response, assignment }
    },
  }
}

/** KIP-932. */
export function shareProtocol(link: CoordinatorLink): HeartbeatProtocol {
  const { random } = link.client
  const ids = topicIds(link)
  let names = random.pick(NAMES)
  let sent = names
  return {
    subscribes: topic => names.includes(topic),
    resubscribe() {
      names = random.pick(NAMES)
    },
    async send({ groupId, memberId, memberEpoch, isFull }) {
      const subscribedTopicNames = isFull || sent !== names ? names : null
      sent = names
      const response = await link.ask(ShareGroupHeartbeat, 1, { groupId, memberId, memberEpoch, subscribedTopicNames })
      return { ...response, assignment: ids.read(response.assignment) }
    },
  }
}

type Tasks = readonly { readonly subtopologyId: string; readonly partitions: readonly number[] }[]

/** KIP-1071. Each subtopology has the name of its source topic, so that tasks have the names of their partitions. */
export function streamsProtocol(link: CoordinatorLink): HeartbeatProtocol {
  const { client, world } = link
  const version = client.random.below(2)
  const processId = client.random.pick([client.clientId, client.clientId, 'shared process'])
  const namesOf = (tasks: Tasks) => tasks.flatMap(task => partitionNames(task.subtopologyId, task.partitions))
  const tasksOf = (names: readonly string[]) =>
    byTopic(names).map(({ topic, partitions }) => ({ subtopologyId: topic, partitions }))
  let active: readonly string[] = []
  let standby: readonly string[] = []
  let warmup: readonly string[] = []
  let isChanged = false
  return {
    subscribes: topic => topic === QUEUE_TOPIC || topic === REPARTITION_TOPIC,
    resubscribe() {},
    async send({ isFull, owned, ...identity }) {
      const isJoining = identity.memberEpoch === 0
      if (isJoining) standby = warmup = []
      active = owned ?? active
      const tasks = { activeTasks: tasksOf(active), standbyTasks: tasksOf(standby), warmupTasks: tasksOf(warmup) }
      const response = await link.ask(StreamsGroupHeartbeat, version, {
        ...identity,
        endpointInformationEpoch: 0,
        ...(isFull && { rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS, processId, clientTags: [] }),
        ...(isJoining && { topology: topology(Math.min(3, world.plan.nodes)) }),
        ...((owned !== null || isChanged) && tasks),
      })
      isChanged = response.activeTasks !== null
      if (response.activeTasks === null) return { ...response, assignment: null }
      const assignment = namesOf(response.activeTasks)
      standby = namesOf(response.standbyTasks ?? [])
      warmup = namesOf(response.warmupTasks ?? [])
      world.coverage.count('standby task assigned', standby.length)
      const all = [...assignment, ...standby, ...warmup]
      if (new Set(all).size < all.length) throw new Violation(`${identity.memberId} has a task in two roles: ${all}`)
      return { ...response, assignment }
    },
  }
}

/** The stateful part has a fixed number of tasks, so the topology stays valid when the source topic grows. */
function topology(replicationFactor: number) {
  const none = {
    sourceTopics: [],
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
  }
  const internal = (name: string, partitions: number) => [{ name, partitions, replicationFactor, topicConfigs: [] }]
  const subtopologies = [
    { ...none, subtopologyId: QUEUE_TOPIC, sourceTopics: [QUEUE_TOPIC], repartitionSinkTopics: [REPARTITION_TOPIC] },
    {
      ...none,
      subtopologyId: REPARTITION_TOPIC,
      repartitionSourceTopics: internal(REPARTITION_TOPIC, 2),
      stateChangelogTopics: internal('streams-changelog', 0),
    },
  ]
  return { epoch: 0, subtopologies }
}
