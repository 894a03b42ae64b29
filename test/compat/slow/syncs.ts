/** Each sync is slow, while an administrator does what makes a node write its checkpoints. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { ErrorCode } from '#protocol/errors.js'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { SlowCalls } from '../../support/slow/calls.js'
import { atEnd } from '../../support/system/at-end.js'
import { eventually } from '../../support/wait.js'
import { observe, prepareBystanders } from './bystanders.js'
import { SETTLE_MS, SlowCluster, UNSYNCED } from './cluster.js'
import type { Case } from './report.js'
import { batchOf, createTopic, produce, range } from './topics.js'

const TOPIC = 'changing'
const SYNC_MS = 500
const CHECKPOINTS = ['recovery-point-offset', 'log-start-offset', 'replication-offset']

/** Creates the topic, and gives it a line in each checkpoint file. */
async function fill(cluster: SlowCluster): Promise<void> {
  const { client, nodes } = cluster
  await createTopic(cluster, { name: TOPIC, replicas: [[1]] })
  await produce(await client.peer(nodes[0]!.address), TOPIC, [0], batchOf(10, 100))
  const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, offset: 5 }] }]
  const deleted = await client.ask(DeleteRecords, 2, { topics, timeoutMs: SETTLE_MS })
  assert.equal(deleted.topics[0]!.partitions[0]!.errorCode, ErrorCode.NONE)
  const areListed = async () => {
    for (const name of CHECKPOINTS) {
      assert.match(readFileSync(`${nodes[0]!.directories[0]}/${name}-checkpoint`, 'utf8'), new RegExp(TOPIC))
    }
  }
  await eventually(areListed, SETTLE_MS)
}

async function remove({ client }: SlowCluster): Promise<void> {
  const { responses } = await client.ask(DeleteTopics, 5, { topicNames: [TOPIC], timeoutMs: SETTLE_MS })
  assert.equal(responses[0]!.errorCode, ErrorCode.NONE)
}

export const slowSyncs: Case = {
  name: 'syncs',
  about: 'a topic is deleted and created again, and loses records, while each sync takes 0.5 s',
  runs: 1,
  run: async (subject, runs, report) => {
    const calls = new SlowCalls()
    const options = [
      UNSYNCED,
      'log.initial.task.delay.ms=0',
      'log.flush.offset.checkpoint.interval.ms=3000',
      'log.flush.start.offset.checkpoint.interval.ms=20000',
    ]
    const body = async (cluster: SlowCluster) => {
      await prepareBystanders(cluster, 1)
      await fill(cluster)
      calls.delaySyncs(SYNC_MS)
      for (const _ of range(runs)) {
        await report.measure(async run => {
          const before = calls.delayed('main-thread')
          await observe(cluster, run, { victim: cluster.nodes[0]! }, async () => {
            await remove(cluster)
            await fill(cluster)
          })
          const syncs = calls.delayed('main-thread') - before
          run.figure('syncs on the loop', syncs)
          if (syncs > 0) run.missed(`the event loop has made ${syncs} syncs`)
        })
      }
    }
    using _calls = atEnd(() => calls.close())
    await SlowCluster.run(
      subject,
      { name: 'syncs', size: 1, directories: ['fast'], env: () => calls.env, options },
      body,
    )
  },
}
