import assert from 'node:assert/strict'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import type { SuiteContext } from '../../harness/checks.js'
import { fetchUnlessAtEnd } from '../../support/clients/partition-requests.js'
import { connectTo } from '../../support/cluster-client.js'
import { createFollowedTopic, measuredStep, startSmallNodes } from './small-nodes.js'

const MEGABYTES_MAX = 90
/** The sizes of the requests of each connection, in MB. */
const CONNECTIONS = [
  [10, 30, 50, 70, 90, 90],
  [90, 80, 60, 40, 20, 10],
  [15, 15, 25, 30, 5, 5, 90],
]

export async function checkLargeRequests(context: SuiteContext): Promise<void> {
  const nodes = await startSmallNodes(context, 2, 256)
  const { port } = nodes[0]!.node
  await createFollowedTopic(nodes, 'wide', MEGABYTES_MAX)
  await measuredStep(context, nodes, 'requests of up to 90 MB are written, replicated and read in 256 MiB', () =>
    exchangeLargeRequests(port, 'wide', true),
  )
}

export async function checkHugeBatches(context: SuiteContext): Promise<void> {
  const nodes = await startSmallNodes(context, 2, 384)
  const { port } = nodes[0]!.node
  await createFollowedTopic(nodes, 'huge', 1, { 'max.message.bytes': 100_000_000 })
  await measuredStep(context, nodes, 'batches of up to 90 MB are written, replicated and read in 384 MiB', () =>
    exchangeLargeRequests(port, 'huge', false),
  )
}

function batchOf(megabytes: number): Buffer {
  return buildBatch({ records: [{ timestamp: Date.now(), key: null, value: Buffer.alloc(megabytes * 1e6, 'x') }] })
}

/**
 * Sends requests of up to 90 MB on several connections at once, while a consumer reads all of their records. A `wide`
 * request has 1 MB for each of many partitions, and any other has one batch for partition 0.
 */
async function exchangeLargeRequests(port: number, topic: string, isWide: boolean): Promise<void> {
  const small = batchOf(1)
  const produce = async (sizes: readonly number[]) => {
    const peer = await connectTo(port)
    for (const size of sizes) {
      const batches = isWide ? Array.from({ length: size }, () => small) : [batchOf(size)]
      const topicData = [{ name: topic, partitionData: batches.map((records, index) => ({ index, records })) }]
      const { responses } = await peer.send(Produce, 9, {
        transactionalId: null,
        acks: -1,
        timeoutMs: 80_000,
        topicData,
      })
      assert.deepEqual(new Set(responses[0]!.partitionResponses.map(({ errorCode }) => errorCode)), new Set([0]))
    }
    peer.close()
  }
  const consume = async () => {
    const peer = await connectTo(port)
    for (let partition = 0; partition < (isWide ? MEGABYTES_MAX : 1); partition++) {
      const count = CONNECTIONS.flat().filter(size => size > partition).length
      for (let offset = 0; offset < count;) {
        const { errorCode, records } = await fetchUnlessAtEnd(peer, [topic, partition], offset, 1)
        assert.equal(errorCode, 0)
        if (records?.length) offset++
      }
    }
    peer.close()
  }
  await Promise.all([...CONNECTIONS.map(produce), consume()])
}
