/** The innocent users who come closest to a rule that Kafka lacks. docs/reference/own-rules.md lists the rules. */
import { cpSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { AlterConfigs } from '#protocol/messages/alter-configs.js'
import { ConsumerGroupHeartbeat } from '#protocol/messages/consumer-group-heartbeat.js'
import { configResource, RESOURCE_TYPES } from '#src/kafka-client/admin/configs.js'
import { describeQuorum } from '#src/kafka-client/admin/quorum.js'
import { createPartitions, deleteTopic } from '#src/kafka-client/admin/topics.js'
import { getTopics } from '#src/kafka-client/partitions.js'
import { freePort } from '../../../harness/ports.js'
import type { Day } from '../day.js'
import type { Story } from '../story.js'
import { TOPIC } from '../traffic.js'

/** Stops nodes, changes the data folder of each, and starts them again. */
async function whileStopped(day: Day, ids: readonly number[], change: (folder: string, id: number) => unknown) {
  const { nodes } = day
  await nodes.stop(ids)
  await Promise.all(ids.map(id => change(nodes.dataFolder(id), id)))
  await nodes.start(ids)
  // After a directory id has changed, Kafka sometimes stays without a leader. The probable cause is that its controller
  // unfences the broker before it learns the new id.
  await day.expectInSync()
}

async function observeAnswer(day: Day, name: string, request: Promise<unknown>): Promise<void> {
  day.observe(name, await request.then(() => 'accepted', String))
}

/** Reads all configs of a topic, and writes them back in one request that replaces them. */
async function rewriteConfigs({ admin }: Day, topic: string): Promise<void> {
  const configs = (await configResource(admin, 'topic', topic).read()).filter(({ value }) => value !== null)
  const resources = [{ resourceType: RESOURCE_TYPES.topic, resourceName: topic, configs }]
  await admin.toController(topic, AlterConfigs, { resources, validateOnly: false }, ({ responses }) => responses)
}

/** Subscribes to twenty patterns, joined as librdkafka joins them. */
function subscribeToPatterns({ admin }: Day): Promise<unknown> {
  const uuid = '[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}'
  const request = {
    groupId: 'tenants',
    memberId: 'first',
    memberEpoch: 0,
    rebalanceTimeoutMs: 60_000,
    subscribedTopicRegex: Array.from({ length: 20 }, (_, index) => `(^service${index}-${uuid})`).join('|'),
    topicPartitions: [],
  }
  return admin.toCoordinator(request.groupId, ConsumerGroupHeartbeat, request, response => [response])
}

/** Starts a node whose first listener is advertised at a closed port, as a published port is inside a container. */
async function startWithOutsideListener({ nodes }: Day, id: number): Promise<void> {
  const port = await freePort(2)
  const inside = `CLIENTS://${nodes.address(id)}`
  const overrides = [
    `listeners=OUTSIDE://localhost:${port},${inside},CONTROLLER://${nodes.group.address('CONTROLLER', id)}`,
    `advertised.listeners=OUTSIDE://localhost:${port + 1},${inside}`,
    'listener.security.protocol.map=OUTSIDE:PLAINTEXT,CLIENTS:PLAINTEXT,CONTROLLER:PLAINTEXT',
  ]
  await nodes.start([id], { flags: overrides.flatMap(override => ['--override', override]) })
}

export const OWN_RULE_STORIES: readonly Story[] = [
  {
    name: 'new-meta-properties',
    about: 'meta.properties is deleted, and the data folder is formatted again',
    nodes: 1,
    async run(day) {
      await whileStopped(day, [1], (folder, id) => {
        rmSync(join(folder, 'meta.properties'))
        return day.nodes.group.format(id)
      })
      await day.traffic.resume('after the restart')
    },
  },
  {
    name: 'delete-quorum-state',
    about: 'quorum-state is deleted on all three nodes',
    nodes: 3,
    trueAlarms: /quorum-state is missing|ottla_replica_repairs_total/,
    async run(day) {
      await whileStopped(day, day.nodes.ids, folder => rmSync(join(folder, '__cluster_metadata-0', 'quorum-state')))
      await day.traffic.resume('after the restart')
    },
  },
  {
    name: 'restore-volume',
    about: 'one of three nodes goes back to a snapshot of its volume',
    nodes: 3,
    async run(day) {
      await whileStopped(day, [3], folder => cpSync(folder, `${folder}-snapshot`, { recursive: true }))
      await day.createTopic('newer')
      await day.traffic.resume('after the snapshot')
      await whileStopped(day, [3], folder => {
        rmSync(folder, { recursive: true })
        renameSync(`${folder}-snapshot`, folder)
      })
      await day.traffic.resume('after the restore')
    },
  },
  {
    name: 'outside-listener',
    about: 'the active controller restarts, and cannot reach the first listener of the other nodes',
    nodes: 3,
    async run(day) {
      const { nodes, admin } = day
      await nodes.stop()
      await Promise.all(nodes.ids.map(id => startWithOutsideListener(day, id)))
      await day.untilInSync()
      const { leader } = await describeQuorum(admin)
      const replicas = nodes.ids.filter(id => id !== leader).map(id => [id])
      await day.createTopic('elsewhere', { 'min.insync.replicas': 1 }, replicas)

      await nodes.stop([leader])
      await startWithOutsideListener(day, leader)
      await day.untilInSync()
      await day.traffic.resume('after the restart')
      const [topic] = (await admin.metadata(['elsewhere'])).topics
      day.observe('nodes that kept leading', topic!.partitions.filter(({ leaderEpoch }) => leaderEpoch === 0).length)
      await deleteTopic(admin, 'elsewhere', topic!.topicId)
    },
  },
  {
    name: 'tools',
    about: "tools rewrite all configs, subscribe to many patterns, and reset another registry's topic",
    nodes: 1,
    async run(day) {
      const { admin } = day
      await day.createTopic('_schemas', { 'cleanup.policy': 'compact' }, [[1]])
      for (const topic of [TOPIC, '_schemas', '__consumer_offsets']) {
        await observeAnswer(day, `the configs of ${topic}`, rewriteConfigs(day, topic))
      }
      const listeners = `CLIENTS://${day.nodes.address(1)},CONTROLLER://${day.nodes.group.address('CONTROLLER', 1)}`
      await observeAnswer(day, 'unchanged listeners', day.configure('broker', '1', { listeners }))
      await observeAnswer(day, 'twenty patterns', subscribeToPatterns(day))

      const [schemas] = await getTopics(admin, ['_schemas'])
      await observeAnswer(day, 'more partitions for _schemas', createPartitions(admin, '_schemas', 2))
      await observeAnswer(day, 'the deletion of _schemas', deleteTopic(admin, '_schemas', schemas!.id))
    },
  },
]
