import assert from 'node:assert/strict'
import { ErrorCode } from '#protocol/errors.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import type { SuiteContext } from '../../harness/checks.js'
import { produceBatch } from '../../support/clients/partition-requests.js'
import { connectTo } from '../../support/cluster-client.js'
import { eventually } from '../../support/wait.js'
import { createFollowedTopic, measuredStep, startSmallNodes } from './small-nodes.js'

const CONNECTIONS = 20
/** The active producer retries its last batch after this many short-lived producers. */
const RETRY_STEP = 2000
const ACTIVE_PRODUCER_ID = 0
/** With 512 MiB, a node remembers about 262,000 producers, counted once for each of the 20 partitions. */
const ADMITTED_MIN = 12_000

export async function checkManyProducers(context: SuiteContext): Promise<void> {
  const nodes = await startSmallNodes(context, 2, 512)
  const leader = nodes[0]!.node
  const flood = { topic: 'flooded', partitions: 20, activeTopic: 'active', count: 50_000 }
  await createFollowedTopic(nodes, flood.topic, flood.partitions)
  await createFollowedTopic(nodes, flood.activeTopic, 1)
  const first = firstBatchOf(flood.count + 1)
  await produceFirstBatch(leader.port, flood.topic, first)
  await measuredStep(context, nodes, `${flood.count} producers write to ${flood.partitions} partitions`, async () => {
    const admitted = await floodWithProducers(leader.port, flood)
    assert.ok(admitted >= ADMITTED_MIN && admitted < flood.count, `${admitted} producers were admitted`)
    assert.equal(leader.output.match(/so new ones must retry/g)?.length, 1)
  })

  await measuredStep(context, nodes, 'after a crash, the retry of the first producer is recognized', async () => {
    await leader.kill()
    await leader.start()
    const retry = () => Promise.any(nodes.map(({ node }) => produceFirstBatch(node.port, flood.topic, first)))
    assert.equal(await eventually(retry, 120_000), 0)
  })
}

function firstBatchOf(producerId: number, baseSequence = 0): Buffer {
  const records = [{ timestamp: Date.now(), key: null, value: Buffer.from('x') }]
  return buildBatch({ records, producerId, producerEpoch: 0, baseSequence })
}

/** Produces the first batch of a producer to partition 0, and returns its offset. A retry gets the same offset. */
async function produceFirstBatch(port: number, topic: string, records: Buffer): Promise<number> {
  const peer = await connectTo(port)
  const { errorCode, baseOffset } = await produceBatch(peer, [topic, 0], records)
  peer.close()
  assert.equal(errorCode, 0)
  return baseOffset
}

/**
 * Lets `count` idempotent producers write one batch each to every partition of `topic`. Meanwhile, one producer keeps
 * writing to `activeTopic`, and its retries must be recognized. Resolves with the number of admitted producers.
 */
async function floodWithProducers(
  port: number,
  { topic, partitions, activeTopic, count }: { topic: string; partitions: number; activeTopic: string; count: number },
): Promise<number> {
  const peers = await Promise.all(Array.from({ length: CONNECTIONS }, () => connectTo(port)))
  let [started, admitted] = [0, 0]
  for (let sequence = 0; started < count; sequence++) {
    const produceActive = () => produceBatch(peers[0]!, [activeTopic, 0], firstBatchOf(ACTIVE_PRODUCER_ID, sequence))
    await produceActive()
    const end = Math.min(count, started + RETRY_STEP)
    const work = peers.map(async peer => {
      while (started < end) {
        const records = firstBatchOf(++started)
        const partitionData = Array.from({ length: partitions }, (_, index) => ({ index, records }))
        const request = { transactionalId: null, acks: -1, timeoutMs: 60_000 }
        const { responses } = await peer.send(Produce, 9, { ...request, topicData: [{ name: topic, partitionData }] })
        const codes = new Set(responses[0]!.partitionResponses.map(({ errorCode }) => errorCode))
        if (codes.has(ErrorCode.NONE)) admitted++
        assert.deepEqual([...codes], [codes.has(ErrorCode.NONE) ? ErrorCode.NONE : ErrorCode.NOT_ENOUGH_REPLICAS])
      }
    })
    await Promise.all(work).catch(cause => assert.fail(`failed after ${started} producers: ${cause}`))
    const { errorCode, baseOffset } = await produceActive()
    assert.deepEqual({ errorCode, baseOffset }, { errorCode: 0, baseOffset: sequence }, 'a retry is not written again')
  }
  for (const peer of peers) peer.close()
  return admitted
}
