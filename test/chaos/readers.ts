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
async function fetchValues(
  peer: Peer,
  topic: string,
  partition: number,
  offset: number,
  maxWaitMs: number,
): Promise<string[]> {
  const data = await fetchPartition(peer, [topic, partition], offset, { maxWaitMs, maxBytes: BYTES_MAX })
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

/** Reads a partition from its start, like a consumer without a group. */
export class TailReader {
  readonly #name: string
  readonly #topic: string
  readonly #partition: number
  readonly #client: ClusterClient
  readonly #say: (event: ChaosEvent) => void
  #next = 0
  #isOver = false

  constructor(topic: string, partition: number, addresses: readonly string[], say: (event: ChaosEvent) => void) {
    this.#name = `tail-${topic}-${partition}`
    this.#topic = topic
    this.#partition = partition
    const requestTimeoutMs = REQUEST_TIMEOUT_MS
    this.#client = new ClusterClient({ name: `chaos-${this.#name}`, addresses, requestTimeoutMs })
    this.#say = say
  }

  stop(): void {
    this.#isOver = true
  }

  async run(): Promise<void> {
    let outOfRange = 0
    while (!this.#isOver) {
      try {
        const peer = await this.#client.leader(this.#topic, this.#partition)
        const values = await fetchValues(peer, this.#topic, this.#partition, this.#next, WAIT_MS)
        outOfRange = 0
        if (values.length > 0) {
          const [topic, p] = [this.#topic, this.#partition]
          this.#say({ e: 'read', r: this.#name, topic, p, offset: this.#next, values })
          this.#next += values.length
        }
      } catch (error) {
        if (error instanceof GapError) return this.#say({ e: 'wrong', what: error.message })
        if (!(error instanceof PeerError || error instanceof RefusedError)) throw error
        const isOutOfRange = error instanceof RefusedError && error.code === ErrorCode.OFFSET_OUT_OF_RANGE
        // The leader does not have records that were visible before: it is behind, or they are lost.
        if (isOutOfRange && ++outOfRange === 1) {
          const what = `${this.#name} got OFFSET_OUT_OF_RANGE for its position ${this.#next}`
          this.#say({ e: 'wrong', what })
        }
        await pause(BACKOFF_MS)
        await this.#client.refresh([this.#topic]).catch(() => this.#client.forget())
      }
    }
    this.#client.close()
  }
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
        fetchValues(await client.peer(address), topic, partition, offset, WAIT_MS),
      )
      if (values.length > 0) say({ e: 'read', r: reader, topic, p: partition, offset, values })
      offset += values.length
    }
    say({ e: 'whole', r: reader, topic, p: partition, start: 0, end: offset })
  } finally {
    client.close()
  }
}
