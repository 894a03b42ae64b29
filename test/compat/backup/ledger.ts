/**
 * A pipeline whose correct result is known without a history:
 *
 *   writer      appends 0, 1, 2 … to each partition of `payments`, so each value is its own offset
 *   processor   one for each of these partitions. In one transaction it copies some values to all partitions of
 *               `ledger` and commits its offset. It aborts every fifth transaction.
 *
 * So at any moment, each partition of `ledger` has exactly the values before the committed offsets.
 */

import assert from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { batchPositions, lastOffset } from '#protocol/records/batch.js'
import type { NewRecord } from '#protocol/records/build.js'
import { readRecords } from '#protocol/records/reader.js'
import { committedOffset, readCommitted, TransactionalProducer } from '../../support/transactional-producer.js'
import { eventually } from '../../support/wait.js'
import { PartitionClient, SETTLE_MS } from './partition-client.js'

export const [INPUT, OUTPUT, GROUP] = ['payments', 'ledger', 'booking']
export const INPUT_PARTITIONS = [0, 1]
export const OUTPUT_PARTITIONS = [0, 1, 2]
const INTERVAL_MS = 20
const ABORT_ONE_IN = 5

export class Ledger {
  /** By partition of the input. */
  readonly written = [0, 0]
  readonly committed = [0, 0]
  aborts = 0
  readonly #addresses: readonly string[]
  readonly #client: PartitionClient
  #running: Promise<unknown> = Promise.resolve()
  #failure: unknown = null
  #isOver = false
  #isClosed = false

  constructor(addresses: readonly string[]) {
    this.#addresses = addresses
    this.#client = new PartitionClient(addresses.join())
  }

  /** Continues where the cluster is. */
  async start(): Promise<void> {
    for (const partition of INPUT_PARTITIONS) this.written[partition] = (await this.values(INPUT, partition)).length
    const all = INPUT_PARTITIONS.flatMap(partition => [this.#write(partition), this.#process(partition)])
    this.#running = Promise.all(all.map(one => one.catch(error => (this.#failure ??= error))))
  }

  /** Resolves when both processors have committed what was written before the call, and one has aborted since. */
  async untilProgress(): Promise<void> {
    const [written, aborts] = [[...this.written], this.aborts]
    const isDone = () => this.aborts > aborts && written.every((count, at) => this.committed[at]! > count)
    await eventually(async () => assert.ok(isDone() || this.#failure, 'no progress'), SETTLE_MS, INTERVAL_MS)
    if (this.#failure !== null) throw this.#failure
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await this.#running
    if (this.#failure !== null) throw this.#failure
  }

  /** Also ends the retries of a pipeline whose cluster is gone. */
  close(): void {
    this.#isClosed = true
    this.#isOver = true
    this.#client[Symbol.dispose]()
  }

  /** Throws unless the output matches the offsets of the group, which it returns. `replica` is a broker to read from. */
  async expectExact(replica?: string): Promise<number[]> {
    const offsets = await Promise.all(INPUT_PARTITIONS.map(partition => this.#offsetOf(partition)))
    for (const output of OUTPUT_PARTITIONS) {
      const values = await this.values(OUTPUT, output, replica)
      for (const [input, offset] of offsets.entries()) {
        const found = values.filter(value => value.startsWith(`${input}:`))
        const expected = Array.from({ length: offset }, (_, number) => `${input}:${number}`)
        assert.deepEqual(found, expected, `${OUTPUT}-${output} beside the offset ${offset} of ${INPUT}-${input}`)
      }
    }
    return offsets
  }

  values(topic: string, partition: number, replica?: string): Promise<string[]> {
    return readCommitted(() => this.#addresses, topic, partition, replica)
  }

  /** All batches of a partition, by their last offsets. */
  async batches(topic: string, partition: number): Promise<Map<number, Buffer>> {
    const found = new Map<number, Buffer>()
    for await (const batch of this.#client.batches(topic, partition)) found.set(lastOffset(batch, 0), batch)
    return found
  }

  /** Resolves with the offset of the first record. */
  produce(topic: string, index: number, records: readonly Omit<NewRecord, 'timestamp'>[]): Promise<number> {
    return this.#client.produce(topic, index, records)
  }

  async #offsetOf(partition: number): Promise<number> {
    return Math.max(0, await committedOffset(() => this.#addresses, GROUP, INPUT, partition))
  }

  async #write(partition: number): Promise<void> {
    for (; !this.#isOver; await setTimeout(INTERVAL_MS)) {
      const next = this.written[partition]!
      const records = [0, 1, 2].map(at => ({ key: null, value: Buffer.from(`${partition}:${next + at}`) }))
      assert.equal(await this.#client.produceOnce(INPUT, partition, records, partition ? 'gzip' : 'none'), next)
      this.written[partition] = next + records.length
    }
  }

  /** The two processors use both versions of the protocol. */
  async #process(partition: number): Promise<void> {
    const addresses = () => (this.#isClosed ? assert.fail('the ledger is closed') : this.#addresses)
    const producer = new TransactionalProducer(addresses, `processor-${partition}`, partition ? 0 : 2)
    await producer.init()
    let offset = await this.#offsetOf(partition)
    for (let count = 1; !this.#isOver; await setTimeout(INTERVAL_MS)) {
      const bytes = await this.#client.fetch(INPUT, partition, offset)
      const records = [...batchPositions(bytes)].flatMap(at => [...readRecords(bytes, at)])
      const values = records.filter(one => one.offset >= offset).map(({ value }) => Buffer.from(value!).toString())
      if (values.length === 0) continue
      for (const output of OUTPUT_PARTITIONS) await producer.send(OUTPUT, output, values)
      await producer.sendOffset(GROUP, INPUT, partition, offset + values.length)
      const commits = count++ % ABORT_ONE_IN !== 0
      await producer.end(commits)
      if (commits) this.committed[partition] = offset += values.length
      else this.aborts++
    }
  }
}
