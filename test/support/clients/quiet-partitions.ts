import assert from 'node:assert/strict'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import { ClusterClient } from '../../chaos/cluster-client.js'
import { askAddress } from '../cluster-client.js'
import { createLedTopic } from '../plain-requests.js'
import { until } from '../wait.js'

const LATEST = -1
const WAIT_MS = 120_000

/** A topic of a single node, whose partitions get few and small records. It counts the acknowledged ones. */
export class QuietPartitions {
  readonly #address: string
  readonly #name: string
  readonly #counts: number[]

  private constructor(address: string, name: string, partitions: number) {
    this.#address = address
    this.#name = name
    this.#counts = new Array<number>(partitions).fill(0)
  }

  static async create(address: string, name: string, partitions: number): Promise<QuietPartitions> {
    await createLedTopic(address, name, partitions)
    const topic = new QuietPartitions(address, name, partitions)
    await topic.verify()
    return topic
  }

  /** Sends `count` requests one after another. Each has a record for each of the next `width` partitions. */
  async writeEach(count: number, bytes: number, width = 1): Promise<void> {
    const client = new ClusterClient({ name: 'quiet', addresses: [this.#address], requestTimeoutMs: WAIT_MS })
    try {
      const peer = await client.peer(this.#address)
      const records = buildBatch({ records: [{ key: null, value: Buffer.alloc(bytes, 'x'), timestamp: Date.now() }] })
      for (let sent = 0; sent < count * width; sent += width) {
        const partitionData = Array.from({ length: width }, (_, at) => ({
          index: (sent + at) % this.#counts.length,
          records,
        }))
        const request = { acks: -1, timeoutMs: WAIT_MS, topicData: [{ name: this.#name, partitionData }] }
        for (const { index, errorCode } of (await peer.send(Produce, 9, request)).responses[0]!.partitionResponses) {
          assert.equal(errorCode, 0, `Produce to ${this.#name}-${index}`)
          this.#counts[index]!++
        }
      }
    } finally {
      await client.close()
    }
  }

  /** Throws unless each partition ends after its acknowledged records. */
  async verify(): Promise<void> {
    const partitions = this.#counts.map((_, partitionIndex) => ({ partitionIndex, timestamp: LATEST }))
    const { topics } = await until(
      () => askAddress(this.#address, ListOffsets, { replicaId: -1, topics: [{ name: this.#name, partitions }] }),
      response => response.topics[0]!.partitions.every(({ errorCode }) => errorCode === 0),
      { what: `the end offsets of ${this.#name}`, timeoutMs: WAIT_MS, pause: 100 },
    )
    const ends = topics[0]!.partitions.toSorted((left, right) => left.partitionIndex - right.partitionIndex)
    assert.deepEqual(
      ends.map(({ offset }) => offset),
      this.#counts,
    )
  }
}
