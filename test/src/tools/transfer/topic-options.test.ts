import assert from 'node:assert/strict'
import { test } from 'node:test'
import { storeOptionsOf } from '#src/config/tiering/tiering-settings.js'
import { startBroker } from '#src/index.js'
import { describeTarget, planTopic } from '#src/tools/transfer/topic-options.js'
import { clientOf } from '../../../support/clients/kafka-client.js'
import { testFolder } from '../../cli/admin/folder.js'

const { path } = testFolder()
const CHOICES = { replicationFactor: null, keepsOldRecords: false }
const TOPIC = { name: 't', replicationFactor: 1, options: {}, inherited: {} }

async function targetWith(options: Readonly<Record<string, string>>) {
  await using kafka = await startBroker({ options })
  const client = await clientOf(kafka.brokers[0]!)
  return await describeTarget(client).finally(() => client.close())
}

const target = await targetWith({ 'log.retention.hours': '1', 'default.replication.factor': '2' })

test('a topic keeps the defaults of its source where the target has others, but not its copy writer', () => {
  const plan = (ms: string) => {
    const options = { 'ottla.copy.writer': 'mirror:1:a:default' }
    const planned = planTopic(target, { ...TOPIC, options, inherited: { 'retention.ms': ms } }, CHOICES)
    return [Object.fromEntries(planned.options), planned.notes.length]
  }
  assert.deepEqual(plan('3600000'), [{}, 0])
  assert.deepEqual(plan('604800000'), [{ 'retention.ms': '604800000' }, 1])
})

test('the replication factor is between the default and the size of the target, unless it is chosen', () => {
  const factor = (replicationFactor: number, chosen: number | null = null) =>
    planTopic({ ...target, brokerCount: 4 }, { ...TOPIC, replicationFactor }, { ...CHOICES, replicationFactor: chosen })
      .replicationFactor
  assert.deepEqual([factor(1), factor(3), factor(5), factor(3, 1)], [2, 3, 4, 1])
  assert.throws(() => planTopic(target, TOPIC, { ...CHOICES, replicationFactor: 2 }), /the cluster has 1 broker/)
})

test('a topic stays tiered only if the target has tiered storage', async () => {
  const topic = { ...TOPIC, options: { 'remote.storage.enable': 'true' } }
  const { options, notes } = planTopic(target, topic, CHOICES)
  assert.equal(options.size, 0)
  assert.match(String(notes), /topic t: .*no tiered storage/)
  const tiered = planTopic(await targetWith(storeOptionsOf(path)), topic, CHOICES)
  assert.deepEqual(Object.fromEntries(tiered.options), topic.options)
})
