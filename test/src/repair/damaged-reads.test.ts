import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { batchPositions } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import { ALL, DamagedCluster } from './support.js'

/** Fetches from the leader, like a consumer that verifies no checksum. */
async function fetchValues({ cluster }: DamagedCluster, fetchOffset: number): Promise<string[]> {
  const topics = [{ topic: 't', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1000 }] }]
  const request = { replicaId: -1, maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] }
  const response = await cluster.ask(cluster.partition('t').leader, [Fetch, 12], request)
  const records = Buffer.from(response.responses[0]!.partitions[0]!.records!)
  return [...batchPositions(records)].flatMap(at =>
    [...readRecords(records, at, Infinity)].map(({ value }) => String(Buffer.from(value!))),
  )
}

for (const replicas of [[1, 2, 3], [1]]) {
  for (const [segmentName, baseOffset] of [
    ['a closed', 4],
    ['the active', 8],
  ] as const) {
    test(`with ${replicas.length} replicas, a fetch ends before a flipped bit in ${segmentName} segment, and starts its repair`, async t => {
      const damaged = await DamagedCluster.start(t, {}, {}, replicas)
      damaged.flip(1, baseOffset + 2, damaged.batchBytes - 2, 8)
      assert.deepEqual(await fetchValues(damaged, baseOffset), ALL.slice(baseOffset, baseOffset + 2))
      if (replicas.length === 1) {
        await damaged.cluster.until(() => damaged.guesses(1).length > 0)
        damaged.choose(1)
      }
      await damaged.whenRepaired(1)
      assert.deepEqual(await fetchValues(damaged, baseOffset), ALL.slice(baseOffset, baseOffset + 4))
    })
  }
}

test('a fetch that begins at a damaged batch gets an error that clients retry', async t => {
  const damaged = await DamagedCluster.start(t)
  damaged.flip(1, 5)
  assert.equal(await damaged.fetchError(1, 5), ErrorCode.KAFKA_STORAGE_ERROR)
})
