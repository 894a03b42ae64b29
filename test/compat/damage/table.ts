import assert from 'node:assert/strict'
import { type Batch, type Entry, entriesOf, replayTransactions } from './batches.js'
import { newRecord, produce } from './client.js'
import type { Cluster } from './cluster.js'
import { checkBatches, readSegments } from './disk.js'
import { checkEachReplica, onEachNode, untilAllPass } from './ledger.js'

const BATCH_RECORDS = 20

/** A compacted topic, and the latest value that its producers have committed for each key. */
export class Table {
  readonly cluster: Cluster
  readonly topic: string
  readonly values = new Map<string, string>()

  constructor(cluster: Cluster, topic: string) {
    this.cluster = cluster
    this.topic = topic
  }

  /** Writes records. A value of null is a tombstone. */
  async write(pairs: readonly (readonly [string, string | null])[]): Promise<void> {
    const records = pairs.map(([key, value]) => newRecord(key, value))
    const batches = []
    while (records.length > 0) batches.push(records.splice(0, BATCH_RECORDS))
    await produce(this.cluster, this.topic, batches)
    for (const [key, value] of pairs) {
      if (value === null) this.values.delete(key)
      else this.values.set(key, value)
    }
  }

  /** Writes a record for each of the keys from `account-0` on. */
  fill(count: number, valueBytes = 0): Promise<void> {
    const valueAt = (index: number) => `amount=${index}`.padEnd(valueBytes, '.')
    return this.write(Array.from({ length: count }, (_, index) => [`account-${index}`, valueAt(index)]))
  }

  /** Writes records. Every second batch has only the key `busy`, so compaction leaves gaps in each segment. */
  churn(count: number): Promise<void> {
    const keyAt = (index: number) => (Math.floor(index / BATCH_RECORDS) % 2 === 0 ? 'busy' : `account-${index}`)
    return this.write(Array.from({ length: count }, (_, index) => [keyAt(index), `amount=${index}`.padEnd(100, '.')]))
  }

  batchesOn(id: number): Batch[] {
    return checkBatches(readSegments(this.cluster.folder(this.topic, id)), true)
  }

  /** Returns all values of a key that are on a node's disk. It skips the checksums, because callers poll it. */
  storedValues(id: number, key: string): (string | null)[] {
    const batches = readSegments(this.cluster.folder(this.topic, id)).flatMap(segment => segment.batches)
    const entries = batches.flatMap(entriesOf).filter(entry => `${entry.key}` === key)
    return entries.map(({ value }) => value?.toString() ?? null)
  }

  /** Writes records, which roll the segments and keep the cleaner busy, until `check` passes. */
  compactUntil(check: () => unknown): Promise<void> {
    return this.cluster.eventually(async () => {
      await this.write([['filler', '']])
      await check()
    }, 60_000)
  }

  /** Waits until the ISR is complete, and all disks and all consumers have exactly the latest values. */
  untilIntact(): Promise<void> {
    return untilAllPass(this.cluster, [
      () => this.cluster.assertInSync([this.topic]),
      () => onEachNode('disk', id => this.#checkDisk(id)),
      () => checkEachReplica(this.cluster, this.topic, entries => this.compare(entries)),
    ])
  }

  compare(entries: readonly Entry[]): void {
    const latest = latestValues(entries)
    const keys = new Set([...latest.keys(), ...this.values.keys()])
    const wrong = [...keys].filter(key => latest.get(key) !== this.values.get(key))
    assert(wrong.length === 0, `has ${wrong.length} wrong keys: ${wrong.slice(0, 5)}`)
  }

  #checkDisk(id: number): void {
    const { committed, openCount } = replayTransactions(this.batchesOn(id))
    assert(openCount === 0, `has ${openCount} open transactions`)
    this.compare(committed)
  }
}

export function latestValues(entries: readonly Entry[]): Map<string, string> {
  const latest = new Map<string, string>()
  for (const { key, value } of entries) {
    if (value === null) latest.delete(`${key}`)
    else latest.set(`${key}`, `${value}`)
  }
  return latest
}
