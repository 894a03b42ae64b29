/** A minimal producer and consumer that send individual requests. Like most clients, the consumer ignores checksums. */
import assert from 'node:assert/strict'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch, type NewRecord } from '#protocol/records/build.js'
import { closing } from '../../harness/checks.js'
import { askAddress, connectTo } from '../../support/cluster-client.js'
import { type Entry, entriesOf, markerOf, parseBatches } from './batches.js'
import { type Cluster, VICTIM } from './cluster.js'

export const OFFSETS = '__consumer_offsets'
export const TRANSACTIONS = '__transaction_state'

const DAY_MS = 86_400_000
const EARLIEST = -2
/** The fetch size is smaller than a segment, so that some reads start in mid-segment and use the offset index. */
const FETCH_BYTES = 30_000

export function newRecord(key: string | null, value: string | null, timestamp = Date.now()): NewRecord {
  return { timestamp, key: key === null ? null : Buffer.from(key), value: value === null ? null : Buffer.from(value) }
}

export async function leaderAddress(cluster: Cluster, topic: string): Promise<string> {
  const [partition] = await cluster.describe([topic])
  return cluster.site.node(partition!.leaderId).address
}

/** Writes each list as one batch with `acks=all`. Repeats a batch only if the broker has certainly not stored it. */
export async function produce(cluster: Cluster, name: string, batches: readonly NewRecord[][]): Promise<void> {
  const waiting = batches.map(records => buildBatch({ records }))
  const error = await cluster.eventually(async () => {
    using peer = closing(await connectTo(await leaderAddress(cluster, name)))
    for (; waiting.length > 0; waiting.shift()) {
      const topicData = [{ name, partitionData: [{ index: 0, records: waiting[0]! }] }]
      const { responses } = await peer.send(Produce, 11, { acks: -1, timeoutMs: 30_000, topicData })
      const { errorCode } = responses[0]!.partitionResponses[0]!
      if (errorCode === ErrorCode.NONE) continue
      const refusals: number[] = [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NOT_ENOUGH_REPLICAS]
      assert(!refusals.includes(errorCode), `Produce to ${name} gets ${errorName(errorCode)}`)
      return errorName(errorCode)
    }
    return null
  })
  assert(error === null, `Produce to ${name} gets ${error}`)
}

async function logStartOffset(address: string, name: string): Promise<number> {
  // The replica id -2 lets followers answer too.
  const request = { replicaId: -2, topics: [{ name, partitions: [{ partitionIndex: 0, timestamp: EARLIEST }] }] }
  const { errorCode, offset } = (await askAddress(address, ListOffsets, request, 7)).topics[0]!.partitions[0]!
  assert(errorCode === 0, `ListOffsets gets ${errorName(errorCode)}`)
  return offset
}

/** Reads a replica from its start to its high watermark with `isolation.level=read_committed`. */
export async function consume(address: string, topic: string): Promise<Entry[]> {
  const entries: Entry[] = []
  let next = await logStartOffset(address, topic)
  using peer = closing(await connectTo(address))
  for (;;) {
    const fetchOffset = next
    const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: FETCH_BYTES }]
    const request = { maxWaitMs: 0, minBytes: 0, isolationLevel: 1, topics: [{ topic, partitions }] }
    const fetched = (await peer.send(Fetch, 12, request)).responses[0]!.partitions[0]!
    const progress = `at offset ${next}, after ${entries.length} records`
    assert(fetched.errorCode === 0, `gets ${errorName(fetched.errorCode)} ${progress}`)
    if (next === fetched.highWatermark) return entries
    assert(next < fetched.lastStableOffset, `waits for an open transaction ${progress}`)

    let aborted = fetched.abortedTransactions ?? []
    for (const batch of parseBatches(Buffer.from(fetched.records ?? []))) {
      const own = aborted.filter(one => one.producerId === batch.producerId && one.firstOffset <= batch.lastOffset)
      if (markerOf(batch) === 'abort') aborted = aborted.filter(one => !own.includes(one))
      const isHidden = batch.isControl || (batch.isTransactional && own.length > 0)
      if (!isHidden) entries.push(...entriesOf(batch).filter(({ offset }) => offset >= next))
      next = Math.max(next, batch.lastOffset + 1)
    }
    assert(next > fetchOffset, `gets no batch ${progress}`)
  }
}

export function commitOffset(cluster: Cluster, groupId: string, name: string, committedOffset: number): Promise<void> {
  const topics = [{ name, partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] }]
  return cluster.eventually(async () => {
    const request = { groupId, memberId: '', topics }
    const response = await askAddress(await leaderAddress(cluster, OFFSETS), OffsetCommit, request, 8)
    assert.equal(errorName(response.topics[0]!.partitions[0]!.errorCode), 'NONE')
  })
}

let expiringTopicCount = 0

/**
 * Waits until a node has run a retention check. To detect that, it gives the node a new topic with expired records, and
 * waits for their deletion.
 */
export async function untilRetentionCheck(cluster: Cluster, id = VICTIM): Promise<void> {
  const topic = `expiring-${expiringTopicCount++}`
  await cluster.createTopics([topic], id, { 'retention.ms': DAY_MS })
  await produce(cluster, topic, [[newRecord(null, 'expired', Date.now() - 2 * DAY_MS)]])
  await cluster.eventually(async () => {
    assert.equal(await logStartOffset(cluster.site.node(id).address, topic), 1, `node ${id} deletes no expired records`)
  })
}
