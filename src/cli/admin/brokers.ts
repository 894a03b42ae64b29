/** The subcommands of `ottla cluster`. */
import { setTimeout as pause } from 'node:timers/promises'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { ElectLeaders } from '#protocol/messages/elect-leaders.js'
import { ListPartitionReassignments } from '#protocol/messages/list-partition-reassignments.js'
import { addressText } from '../../admin/address-text.js'
import type { Client } from '../../admin/client.js'
import { topicConfigs } from '../../admin/configs.js'
import { checked } from '../../admin/failure.js'
import { groupBy, sortedBy, sum, unique } from '../../admin/lists.js'
import { HEALTHS, healthOf, worstHealth } from '../../admin/partition-health.js'
import { byTopic, findTopics, getTopics, inOrder, nameOf } from '../../admin/partitions.js'
import type { Session } from './session.js'
import { counted, sizeText, table } from './table.js'

const PREFERRED_ELECTION = 0
const POLL_MS = 500

export async function describe(session: Session): Promise<void> {
  const { client } = session
  const metadata = await client.metadata([])
  const topics = await findTopics(client, null)
  const configs = await topicConfigs(client, topics, ['min.insync.replicas'])
  const all = topics.flatMap(topic => topic.partitions)
  const healths = groupBy(all, partition => healthOf(partition, configs))
  const leaders = groupBy(all, ({ leader }) => leader)
  const replicaIds = all.flatMap(partition => partition.replicas)
  const replicas = groupBy(replicaIds, id => id)
  const running = new Map(metadata.brokers.map(broker => [broker.nodeId, broker]))
  const brokers = sortedBy(unique([...running.keys(), ...replicas.keys()]), id => id).map(id => {
    const broker = running.get(id)
    return {
      broker: id,
      state: broker ? 'up' : 'down',
      leaders: leaders.get(id)?.length ?? 0,
      replicas: replicas.get(id)?.length ?? 0,
      rack: broker?.rack ?? null,
      address: broker ? addressText(broker) : null,
    }
  })
  const health = worstHealth([...healths.keys()])
  const partitions = Object.fromEntries(HEALTHS.map(one => [one, healths.get(one)?.length ?? 0]))
  const problems = HEALTHS.filter(one => one !== 'ok' && healths.has(one)).map(one => `${partitions[one]} ${one}`)
  await session.show({ id: metadata.clusterId, health, topics: topics.length, partitions, brokers }, [
    `Cluster ${metadata.clusterId}`,
    `${counted(topics.length, 'topic')}, ${counted(all.length, 'partition')}: ${problems.join(', ') || 'all healthy'}`,
    ...table(brokers, {
      BROKER: row => row.broker,
      STATE: row => row.state,
      LEADERS: row => row.leaders,
      REPLICAS: row => row.replicas,
      RACK: row => row.rack,
      ADDRESS: row => row.address,
    }),
  ])
}

export async function quorum(session: Session): Promise<void> {
  const { client } = session
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  const { leaderId, currentVoters, observers } = await client.retrying(async () => {
    const response = checked(await client.toAny(DescribeQuorum, { topics }), 'the quorum')
    return checked(response.topics[0]!.partitions[0]!, 'the quorum')
  })
  const leaderEnd = currentVoters.find(({ replicaId }) => replicaId === leaderId)?.logEndOffset ?? 0
  const rows = Object.entries({ follower: currentVoters, observer: observers }).flatMap(([role, nodes]) =>
    sortedBy(nodes, ({ replicaId }) => replicaId).map(({ replicaId, logEndOffset }) => ({
      node: replicaId,
      role: replicaId === leaderId ? 'leader' : role,
      lag: logEndOffset < 0 ? null : leaderEnd - logEndOffset,
      end: logEndOffset < 0 ? null : logEndOffset,
    })),
  )
  await session.showTable(rows, {
    NODE: row => row.node,
    ROLE: row => row.role,
    LAG: row => row.lag,
    END: row => row.end,
  })
}

export async function logDirs(session: Session, _options: unknown, names: readonly string[]): Promise<void> {
  const { client, terminal } = session
  const chosen = (await getTopics(client, names)).map(({ name, partitions }) => ({
    topic: name,
    partitions: [...partitions.keys()],
  }))
  const request = { topics: names.length > 0 ? chosen : null }
  const rows = []
  for (const { nodeId } of sortedBy((await client.metadata([])).brokers, broker => broker.nodeId)) {
    terminal.progress(`Asking broker ${nodeId}`)
    const response = await client.retrying(() => client.toBroker(nodeId, DescribeLogDirs, request))
    for (const { errorCode, logDir, topics, usableBytes } of checked(response, `broker ${nodeId}`).results) {
      const sizes = topics.flatMap(({ partitions }) => partitions.map(({ partitionSize }) => partitionSize))
      const state = errorCode === ErrorCode.NONE ? 'online' : 'offline'
      const freeBytes = usableBytes < 0 ? null : usableBytes
      rows.push({ broker: nodeId, state, replicas: sizes.length, bytes: sum(sizes), freeBytes, directory: logDir })
    }
  }
  await session.showTable(rows, {
    BROKER: row => row.broker,
    STATE: row => row.state,
    REPLICAS: row => row.replicas,
    SIZE: row => sizeText(row.bytes),
    FREE: row => (row.freeBytes === null ? null : sizeText(row.freeBytes)),
    DIRECTORY: row => row.directory,
  })
}

export async function electLeaders(session: Session, _options: unknown, names: readonly string[]): Promise<void> {
  const { client } = session
  const topics = await (names.length > 0 ? getTopics(client, names) : findTopics(client, null))
  const moved = topics.flatMap(({ partitions }) => partitions).filter(({ leader, replicas }) => leader !== replicas[0])
  if (moved.length === 0) return session.show([], ['All partitions have their preferred leader.'])
  const topicPartitions = byTopic(moved, one => one.partition).map(({ name, partitions }) => ({
    topic: name,
    partitions,
  }))
  const request = { electionType: PREFERRED_ELECTION, topicPartitions, timeoutMs: client.brokerTimeoutMs }
  const response = await client.toController('the election', ElectLeaders, request, whole => [whole])
  const failures = new Map(
    response.replicaElectionResults.flatMap(({ topic, partitionResult }) =>
      partitionResult
        .filter(({ errorCode }) => errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.ELECTION_NOT_NEEDED)
        .map(result => [nameOf({ topic, partition: result.partitionId }), result] as const),
    ),
  )
  const rows = moved.map(({ topic, partition, leader, replicas }) => {
    const failure = failures.get(nameOf({ topic, partition }))
    const error = failure ? errorName(failure.errorCode) : null
    return { topic, partition, previous: leader, leader: failure ? leader : replicas[0]!, error }
  })
  await session.showTable(rows, {
    TOPIC: row => row.topic,
    PARTITION: row => row.partition,
    PREVIOUS: row => row.previous,
    LEADER: row => row.leader,
    ERROR: row => row.error,
  })
  for (const [name, failure] of failures) checked(failure, name)
}

export async function reassignments(session: Session, options: { readonly wait?: boolean }): Promise<void> {
  let rows = await moving(session.client)
  while (options.wait && rows.length > 0) {
    session.terminal.progress(`${counted(rows.length, 'partition')} left to move`)
    await pause(POLL_MS)
    rows = await moving(session.client)
  }
  const lines = table(rows, {
    TOPIC: row => row.topic,
    PARTITION: row => row.partition,
    REPLICAS: row => row.replicas,
    ADDING: row => row.adding,
    REMOVING: row => row.removing,
  })
  await session.show(rows, rows.length > 0 ? lines : ['No partition is moving.'])
}

async function moving(client: Client) {
  const { topics } = await client.retrying(async () => {
    const { controllerId } = await client.metadata([])
    return checked(await client.toBroker(controllerId, ListPartitionReassignments, {}), 'reassignments')
  })
  return inOrder(
    topics.flatMap(({ name, partitions }) =>
      partitions.map(one => ({
        topic: name,
        partition: one.partitionIndex,
        replicas: one.replicas,
        adding: one.addingReplicas,
        removing: one.removingReplicas,
      })),
    ),
  )
}
