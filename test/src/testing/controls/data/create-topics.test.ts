import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ResourceType } from '#src/metadata/image.js'
import { ownNodes } from './own-nodes.js'

test('topics are created from numbers, definitions and names, and existing ones are completed', async t => {
  const kafka = await ownNodes(t, 1, { 'num.partitions': 2 })
  const sizes = () =>
    Object.fromEntries([...kafka.image().topics.all()].map(each => [each.name, each.partitions.length]))
  await kafka.createTopics({ orders: 3, state: { config: { 'cleanup.policy': 'compact' } } })
  await Promise.all([kafka.createTopics(['plain', 'orders']), kafka.createTopics(['plain'])])
  assert.deepEqual(sizes(), { orders: 3, state: 2, plain: 2 })
  await kafka.createTopics({ state: { partitions: 4, config: { 'retention.ms': -1 } } })
  assert.equal(sizes().state, 4)
  const config = Object.fromEntries(kafka.image().configs.of(ResourceType.TOPIC, 'state'))
  assert.deepEqual(config, { 'cleanup.policy': 'compact', 'retention.ms': '-1' })
})

test('one invalid definition creates no topic', async t => {
  const kafka = await ownNodes(t, 1)
  await kafka.createTopics({ old: 2 })
  const cases: [object, RegExp][] = [
    [{ a: 0 }, /^topics.a: expected an integer from 1 to 10000$/],
    [{ a: { partition: 2 } }, /^topics.a.partition: unknown name; did you mean partitions\?$/],
    [{ a: { config: { 'retention.msec': 1 } } }, /unknown topic config; did you mean retention.ms\?$/],
    [{ a: { config: { 'cleanup.policy': 'x' } } }, /^topics.a.config.cleanup.policy: Invalid value x/],
    [{ a: { replicationFactor: 2 } }, /^topics.a: Unable to replicate the partition 2 time/],
    [{ 'a\u001b': 1 }, /^topics.a\\u001b: Topic name is invalid: 'a\\u001b'/],
    [{ 'a.b': 1, a_b: 1 }, /^topics.a_b: collides with a.b/],
    [{ __consumer_offsets: 1 }, /internal topic/],
    [{ old: 1 }, /^topics.old: the topic exists with 2 partitions, and none can be removed$/],
  ]
  for (const [topics, message] of cases) {
    await assert.rejects(kafka.createTopics({ good: 1, ...topics }), { name: 'TypeError', message })
  }
  assert.deepEqual(kafka.image().topics.sortedNames(), ['old'])
})
