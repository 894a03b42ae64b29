import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode, type ErrorName } from '#protocol/errors.js'
import { COPY_WRITER_OPTION } from '#src/config/copy-writer.js'
import { lifetimeOf, readOptions, tombstoneMsOf } from '#src/tools/transfer/source/options.js'
import { ModelCluster } from '../../backup/model-cluster.js'

const DAY_MS = 86_400_000

/** Reads the configs of resources that are named after error codes. The broker answers each with that error code. */
function read(kind: 'topic' | 'group', names: ErrorName[], isKafka4 = false, configs: object[] = []) {
  const results = names.map(resourceName => ({ resourceName, errorCode: ErrorCode[resourceName], configs }))
  const client = Object.assign(new ModelCluster().client, { supports: async () => isKafka4 })
  return readOptions(Object.assign(client, { toAny: async () => ({ results }) }), kind, names)
}

test('own options are told from inherited ones, and from the writer of a copy', async () => {
  const configs = [
    ['retention.ms', '1', 1],
    ['segment.ms', null, 1],
    [COPY_WRITER_OPTION, 'mirror:1:n:m', 1],
    ['cleanup.policy', 'delete', 5],
    ['leader.replication.throttled.replicas', '', 5],
  ].map(([name, value, configSource]) => ({ name, value, configSource }))
  const { found, writers } = await read('topic', ['NONE'], false, configs)
  assert.deepEqual(found.get('NONE'), { options: { 'retention.ms': '1' }, inherited: { 'cleanup.policy': 'delete' } })
  assert.equal(writers.get('NONE')!.name, 'm')
})

test('deleted and unsupported resources are skipped, refused ones named, and temporary errors retried', async () => {
  const skipped: ErrorName[] = ['UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_REQUEST']
  const { found, refusals, writers } = await read('topic', [...skipped, 'TOPIC_AUTHORIZATION_FAILED', 'NONE'])
  assert.deepEqual([...found.keys(), ...refusals.keys(), ...writers.keys()], ['NONE', 'TOPIC_AUTHORIZATION_FAILED'])
  await assert.rejects(read('topic', ['REQUEST_TIMED_OUT']), /REQUEST_TIMED_OUT/)
})

test('only Kafka 4 is asked for the options of groups', async () => {
  assert.deepEqual(
    [(await read('group', ['NONE'])).found.size, (await read('group', ['NONE'], true)).found.size],
    [0, 1],
  )
})

test('topics are classed by their retention, and unknown options count as the worst case', () => {
  const classOf = (ms: number, bytes = -1) => {
    const options = { 'retention.ms': `${ms}`, 'retention.bytes': `${bytes}` }
    return lifetimeOf({ options, inherited: { 'cleanup.policy': 'delete', 'retention.ms': '1' } })
  }
  const times = [0, 2 * DAY_MS, 2 * DAY_MS + 1, 35 * DAY_MS, 35 * DAY_MS + 1, -1]
  assert.equal([...times.map(ms => classOf(ms)), classOf(-1, 0)].join(), 'days,days,weeks,weeks,years,years,weeks')
  const unknown = { options: {}, inherited: {} }
  assert.deepEqual([lifetimeOf(unknown), tombstoneMsOf(unknown)], ['compacted', 0])
})
