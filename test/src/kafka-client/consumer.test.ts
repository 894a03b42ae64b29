import assert from 'node:assert/strict'
import { buildBatch } from '#protocol/records/build.js'
import { Consumer } from '#src/kafka-client/consumer.js'
import type { PartitionWithLeader, Transport } from '#src/kafka-client/transport.js'
import { heapTest, liveMemory } from '../../support/heap.js'

heapTest('a silent leader does not keep the records of the other leaders in memory', async () => {
  const partitions = [0, 1].map(partition => ({ topic: 'a', partition, leader: partition, replicas: [], isr: [] }))
  const silence = new Promise(() => {})
  const records = [{ timestamp: 0, key: null, value: Buffer.alloc(100_000) }]
  const respond = () => {
    const state = { partitionIndex: 1, errorCode: 0, abortedTransactions: null, divergingEpoch: { endOffset: -1 } }
    const partition = { ...state, records: buildBatch({ records }) }
    return { errorCode: 0, throttleTimeMs: 0, responses: [{ topic: 'a', topicId: 'id', partitions: [partition] }] }
  }
  const transport = {
    timeoutMs: 30_000,
    retry: () => ({ run: (attempt: () => unknown) => attempt() }),
    topics: async () => [{ name: 'a', id: 'id', isInternal: false, partitions }],
    toLeader: async ([first]: PartitionWithLeader[]) => (first!.leader === 0 ? silence : respond()),
  } as unknown as Transport
  const cursors = partitions.map(({ topic, partition }) => ({ topic, partition, offset: 0, end: Infinity }))
  const options = { isCommitted: false, takesNewPartitions: false, signal: new AbortController().signal, warn() {} }

  const before = liveMemory().arrayBuffers
  let count = 0
  for await (const batches of new Consumer(transport, cursors, options).responses()) {
    for await (const { records } of batches) assert.ok([...records].length <= 1)
    if (++count < 100) continue
    const kept = liveMemory().arrayBuffers - before
    return assert.ok(kept < 1_000_000, `${kept} bytes are kept`)
  }
  assert.fail('the consumer has ended')
})
