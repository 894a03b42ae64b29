import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { isTailEmpty } from '#src/tools/transfer/source/empty-tail.js'
import { ModelCluster } from '../../backup/model-cluster.js'

/**
 * Returns whether `isTailEmpty` finds no records at the offsets 3 to 5. `timestamps` has one character per offset of
 * the log: the timestamp of its record, or '-' for a gap.
 */
function examine(
  timestamps: string,
  silent: string,
  change: (cluster: ModelCluster) => void = () => {},
  allowGaps: string[] = [],
) {
  const cluster = new ModelCluster()
  const log = cluster.create('t')[0]!
  for (const digit of timestamps) {
    if (digit === '-') log.end++
    else log.append(buildBatch({ records: [{ timestamp: Number(digit), key: null, value: null }] }))
  }
  log.isSilent = offset => silent.includes(String(offset))
  change(cluster)
  const position = { topic: 't', topicId: ZERO_UUID, partition: 0, leader: 1, offset: 3 }
  return isTailEmpty(cluster.client, position, { startOffset: 3, endOffset: 6, cause: 'unknown' }, { allowGaps })
}

test('a tail is empty if the source reads the records before it, and finds none in it', async () => {
  for (const timestamps of ['123---', '1-----', '------', '123---7', '921---']) {
    assert.equal(await examine(timestamps, ''), true, timestamps)
  }
  assert.equal(
    await examine('------', '', ({ topics }) => Object.assign(topics.get('t')!.logs[0]!, { start: 3 })),
    true,
  )
})

test('any trace of a record in the tail, and a source that reads nothing, are no evidence', async () => {
  const oneBatch = (cluster: ModelCluster) => Object.assign(cluster, { responseBytes: 1 })
  for (const [timestamps, silent] of [
    ['111--1', '34'],
    ['---1--', '012345'],
    ['1234--', '345'],
    ['123--4', '345'],
    ['123---', '012345'],
    ['1234--', '2345'],
    ['1278--', '2345'],
    ['1459--', '2345'],
    ['13-4--9', '2345'],
  ] as const) {
    assert.equal(await examine(timestamps, silent, oneBatch), false, `${timestamps} ${silent}`)
  }
  assert.equal(await examine('1111--', '345'), false)
})

test('the search by time goes past all earlier records, and the tail is fetched again afterwards', async () => {
  const oneBatch = (cluster: ModelCluster) => Object.assign(cluster, { responseBytes: 1 })
  assert.equal(await examine('13----', '', oneBatch), true)
  const logOf = ({ topics }: ModelCluster) => topics.get('t')!.logs[0]!
  const recover = (cluster: ModelCluster) => {
    cluster.before = api => api === 'ListOffsets' && Object.assign(logOf(cluster), { isSilent: () => false })
  }
  assert.equal(await examine('1111--', '2345', cluster => [oneBatch(cluster), recover(cluster)]), false)
  const ignoreTimes = (cluster: ModelCluster) => Object.assign(logOf(cluster), { findByTime: () => 0 })
  assert.equal(await examine('123---', '', ignoreTimes), false)
})

test('Kafka 4 keeps the last batch, so its tail is empty only if gaps are allowed', async () => {
  const upgrade = (cluster: ModelCluster) => Object.assign(cluster, { isKafka4: true })
  assert.deepEqual([await examine('123---', '', upgrade), await examine('123---', '', upgrade, ['t'])], [false, true])
})

test('a batch whose offset is too low may belong in the tail', async () => {
  for (const baseOffset of [2n, 1n]) {
    const lower = ({ topics }: ModelCluster) => {
      const { buffer, byteOffset } = topics.get('t')!.logs[0]!.batches[3]!.bytes
      new DataView(buffer).setBigInt64(byteOffset, baseOffset)
    }
    assert.equal(await examine('1111--', '345', lower), false)
  }
})
