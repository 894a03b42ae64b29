/** Topics change while they are in use. */
import assert from 'node:assert/strict'
import { deleteRecords, planEmptying } from '#src/kafka-client/admin/delete-records.js'
import { moving, reassign } from '#src/kafka-client/admin/reassignments.js'
import { createPartitions, deleteTopic, untilLed } from '#src/kafka-client/admin/topics.js'
import { getTopics } from '#src/kafka-client/partitions.js'
import type { Day } from '../day.js'
import { QUICK_CLEANUP, type Story } from '../story.js'
import { PARTITIONS, TOPIC } from '../traffic.js'
import { MIB_SEGMENTS, messagesOf, RECORDS_PER_MIB, writeMib } from './messages.js'

/**
 * librdkafka may commit its position in the old topic after the new one exists, and then commits no lower offset. The
 * doctor is right to report that offset, because a restarted consumer would begin there.
 */
const STALE_COMMIT = /^doctor: offset-beyond-end: Group 'librdkafka'/

async function recreateTopic(day: Day): Promise<void> {
  const [topic] = await getTopics(day.admin, [TOPIC])
  await deleteTopic(day.admin, TOPIC, topic!.id)
  await day.createTopic(TOPIC)
  await day.untilInSync()
  await day.traffic.resume('in the new topic')
}

/** Sets the configs that kafka-reassign-partitions sets for `--throttle`. null removes them, as `--verify` does. */
async function throttle(day: Day, topic: string, bytesPerSecond: number | null): Promise<void> {
  for (const side of ['leader', 'follower']) {
    const prefix = `${side}.replication.throttled`
    await day.configure('topic', topic, { [`${prefix}.replicas`]: bytesPerSecond === null ? null : '*' })
    for (const id of day.nodes.ids) await day.configure('broker', String(id), { [`${prefix}.rate`]: bytesPerSecond })
  }
}

export const TOPIC_STORIES: readonly Story[] = [
  {
    name: 'recreate-topic',
    about: 'a topic is deleted and created again',
    nodes: 1,
    trueAlarms: STALE_COMMIT,
    run: recreateTopic,
  },
  {
    name: 'recreate-topic-three-tls',
    about: 'a topic on three nodes with TLS is deleted and created again',
    nodes: 3,
    tls: true,
    trueAlarms: STALE_COMMIT,
    run: recreateTopic,
  },
  {
    name: 'add-partitions',
    about: 'a topic gets more partitions',
    nodes: 1,
    run: ({ traffic, admin }) =>
      traffic.during('growing', async () => {
        await createPartitions(admin, TOPIC, 2 * PARTITIONS)
        await untilLed(admin, TOPIC, 2 * PARTITIONS)
      }),
  },
  {
    name: 'auto-create',
    about: 'running producers write to topics that do not exist yet',
    nodes: 1,
    async run(day) {
      for (const library of ['kafkajs', 'librdkafka'] as const) {
        await day.traffic.write(`new-${library}`, messagesOf('first', 10), library)
        await day.observeRecords(`new-${library}`, 10)
      }
    },
  },
  {
    name: 'delete-records',
    about: 'all records of a topic are deleted, and the node restarts',
    nodes: 1,
    configs: QUICK_CLEANUP,
    async run(day) {
      const [topic] = await getTopics(day.admin, [TOPIC])
      await deleteRecords(day.admin, topic!, await planEmptying(day.admin, topic!))
      await day.nodes.restart()
      await day.untilInSync()
      await day.traffic.resume('after the restart')
    },
  },
  {
    name: 'purge-by-retention',
    about: 'a topic is emptied with a short retention.ms, which is then removed',
    nodes: 1,
    configs: QUICK_CLEANUP,
    async run(day) {
      await day.configure('topic', TOPIC, { 'retention.ms': 1000 })
      await day.expect('empty the topic', async () => (await day.traffic.read(TOPIC)).length === 0)
      await day.configure('topic', TOPIC, { 'retention.ms': null })
      await day.traffic.flow('after the purge')
    },
  },
  {
    name: 'cleanup-policy',
    about: 'cleanup.policy changes from delete to compact and back',
    nodes: 1,
    configs: QUICK_CLEANUP,
    async run(day) {
      const setPolicy = async (policy: string) => {
        for (const topic of [TOPIC, 'prices']) await day.configure('topic', topic, { 'cleanup.policy': policy })
      }
      await day.createTopic('prices', MIB_SEGMENTS, [[1]])
      await writeMib(day, 'prices', 5)

      await setPolicy('compact')
      await day.traffic.flow('compacted')
      await day.expect('compact the prices', () => day.nodes.diskKib() < 3 * 1024)
      await setPolicy('delete')
      day.observe('keys in prices', new Set(await day.traffic.read('prices')).size)
    },
  },
  {
    name: 'throttled-reassignment',
    about: 'partitions move to other nodes with a throttle',
    // A partition that can move among three nodes has only two replicas.
    trueAlarms: /^doctor: min-isr:/,
    nodes: 3,
    configs: QUICK_CLEANUP,
    async run(day) {
      await day.createTopic('archive', {}, [[1, 2]])
      await writeMib(day, 'archive', 4)
      await day.traffic.during('moving', async () => {
        await throttle(day, 'archive', 1 << 20)
        const moves = ['archive', TOPIC].map(topic => ({ topic, partition: 0, replicas: [3, 2] }))
        assert.deepEqual(await reassign(day.admin, moves), new Map())
        await day.expect('finish the move', async () => (await moving(day.admin)).length === 0)
        await throttle(day, 'archive', null)
      })
      await day.expect('delete the old replica', () => day.nodes.diskKib([1]) < 1024)
      await day.observeRecords('archive', 4 * RECORDS_PER_MIB)
    },
  },
]
