import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { Consumer } from '#src/kafka-client/consumer.js'
import type { PartitionWithLeader, Transport } from '#src/kafka-client/transport.js'
import { heapTest, liveMemory } from '../../support/heap.js'
import { ModelCluster } from '../tools/backup/model-cluster.js'
import { write } from '../tools/mirror/verifying.js'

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

test('a read_committed consumer ends in a gap before an open transaction, but not at a silent record', async () => {
  const consume = async (words: string, silentOffset = -1) => {
    const cluster = new ModelCluster()
    const log = cluster.create('t')[0]!
    write(log, words)
    const fetch = cluster.handlers.Fetch as (request: object) => { responses: { partitions: object[] }[] }
    cluster.handlers.Fetch = (request: {
      isolationLevel: number
      topics: { partitions: { fetchOffset: number }[] }[]
    }) => {
      const all = log.batches
      const isSilent = request.topics[0]!.partitions[0]!.fetchOffset === silentOffset
      if (request.isolationLevel === 1) log.batches = all.filter(({ end }) => end <= log.stableOffset && !isSilent)
      const response = fetch(request)
      log.batches = all
      Object.assign(response.responses[0]!.partitions[0]!, { lastStableOffset: log.stableOffset })
      return response
    }
    const seen: string[] = []
    const cursor = { topic: 't', partition: 0, offset: 1, end: log.stableOffset }
    const onGap = async (_: unknown, gap: { startOffset: number }) => void seen.push(`gap at ${gap.startOffset}`)
    const options = {
      isCommitted: true,
      takesNewPartitions: false,
      signal: new AbortController().signal,
      warn() {},
      onGap,
    }
    for await (const batches of new Consumer(cluster.client, [cursor], options).responses()) {
      for await (const { records } of batches) seen.push(...[...records].map(({ value }) => String(value)))
    }
    return seen
  }
  assert.deepEqual(await consume('a b _ +open'), ['b'])
  assert.deepEqual(await consume('a b _ _ +open'), ['b', 'gap at 2'])
  await assert.rejects(consume('a b _ +open', 1), /OFFSET_NOT_AVAILABLE/)
})
