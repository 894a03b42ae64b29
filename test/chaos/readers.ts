import { setTimeout as pause } from 'node:timers/promises'
import { ErrorCode } from '#protocol/errors.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { type Peer, PeerError } from '#src/peers/peer.js'
import { fetchPartition, recordsFrom } from '../support/clients/partition-requests.js'
import { ClusterClient, RefusedError } from './cluster-client.js'
import type { ChaosEvent } from './history.js'

const BYTES_MAX = 1 << 20
const WAIT_MS = 200
const REQUEST_TIMEOUT_MS = 2000
const BACKOFF_MS = 20
/** Time limit for a node to return a whole partition, ms. */
const WHOLE_MS_MAX = 20_000

/** Fetches consecutive records from an offset. Throws RefusedError or PeerError. */
async function fetchValues(peer: Peer, topic: string, partition: number, offset: number): Promise<string[]> {
  const data = await fetchPartition(peer, [topic, partition], offset, { maxWaitMs: WAIT_MS, maxBytes: BYTES_MAX })
  if (data.errorCode !== 0) throw new RefusedError('Fetch', data.errorCode)
  const values: string[] = []
  for (const record of recordsFrom(data.records, offset)) {
    const expected = offset + values.length
    if (record.offset !== expected) {
      throw new GapError(`${topic}-${partition} has a gap: expected offset ${expected}, got ${record.offset}`)
    }
    values.push(record.text)
  }
  return values
}

/** Logs without compaction and transactions must not have gaps. */
class GapError extends Error {}

export interface Reader {
  run(): Promise<void>
  stop(): void
}

/** Repeats `read` until the reader is stopped. After a refusal or a lost connection, it looks for the leader again. */
export function readerOf(
  name: string,
  topic: string,
  addresses: readonly string[],
  read: (client: ClusterClient) => Promise<void>,
): Reader {
  const client = new ClusterClient({ name: `chaos-${name}`, addresses, requestTimeoutMs: REQUEST_TIMEOUT_MS })
  let isOver = false
  const run = async () => {
    while (!isOver) {
      await read(client).catch(async error => {
        if (!(error instanceof PeerError || error instanceof RefusedError)) throw error
        await pause(BACKOFF_MS)
        await client.refresh([topic]).catch(() => client.forget())
      })
    }
    client.close()
  }
  return { run, stop: () => (isOver = true) }
}

/** Reads a partition from its start, like a consumer without a group. */
export function tailReader(topic: string, p: number, addresses: readonly string[], say: (event: ChaosEvent) => void) {
  const name = `tail-${topic}-${p}`
  let [offset, outOfRange] = [0, 0]
  const reader = readerOf(name, topic, addresses, async client => {
    try {
      const values = await fetchValues(await client.leader(topic, p), topic, p, offset)
      outOfRange = 0
      if (values.length > 0) say({ e: 'read', r: name, topic, p, offset, values })
      offset += values.length
    } catch (error) {
      // The leader does not have records that were visible before: it is behind, or they are lost.
      if (error instanceof RefusedError && error.code === ErrorCode.OFFSET_OUT_OF_RANGE && ++outOfRange === 1) {
        say({ e: 'wrong', what: `${name} got OFFSET_OUT_OF_RANGE for its position ${offset}` })
      }
      if (!(error instanceof GapError)) throw error
      say({ e: 'wrong', what: error.message })
      reader.stop()
    }
  })
  return reader
}

/** The end offset of a partition according to its leader. */
export async function endOffset(client: ClusterClient, topic: string, partition: number): Promise<number> {
  return client.until(`the end of ${topic}-${partition}`, WHOLE_MS_MAX, async () => {
    client.forget()
    const peer = await client.leader(topic, partition)
    const topics = [{ name: topic, partitions: [{ partitionIndex: partition, timestamp: -1 }] }]
    const answer = await peer.send(ListOffsets, 4, { replicaId: -1, isolationLevel: 0, topics })
    const found = answer.topics[0]?.partitions[0]
    if (found === undefined || found.errorCode !== 0) throw new RefusedError('ListOffsets', found?.errorCode ?? -1)
    return found.offset
  })
}

/** Reads a whole partition from one node, which must catch up first. Nobody may be writing. */
export async function readWhole(
  address: string,
  reader: string,
  topic: string,
  partition: number,
  end: number,
  say: (event: ChaosEvent) => void,
): Promise<void> {
  const client = new ClusterClient({ name: `chaos-${reader}`, addresses: [address], requestTimeoutMs: 10_000 })
  // A follower learns the high watermark later than the leader.
  const deadline = performance.now() + WHOLE_MS_MAX
  let offset = 0
  try {
    while (offset < end && performance.now() < deadline) {
      const values = await client.until(`${reader} of ${topic}-${partition} at ${offset}`, WHOLE_MS_MAX, async () =>
        fetchValues(await client.peer(address), topic, partition, offset),
      )
      if (values.length > 0) say({ e: 'read', r: reader, topic, p: partition, offset, values })
      offset += values.length
    }
    say({ e: 'whole', r: reader, topic, p: partition, start: 0, end: offset })
  } finally {
    client.close()
  }
}
