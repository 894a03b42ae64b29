import assert from 'node:assert/strict'
import { Ledger } from '../../support/ledger/ledger.js'
import { TransactionalProducer } from '../../support/transactional-producer.js'
import { type Batch, type Entry, replayTransactions } from './batches.js'
import { consume, newRecord, produce } from './client.js'
import { type Cluster, IDS } from './cluster.js'
import { checkBatches, checkIndexes, checkLeaderEpochs, readSegments } from './disk.js'

const BATCH_RECORDS = 20
const VALUE_BYTES = 100
/** 2,000 records fill four segments of 440 records, and part of a fifth. */
export const SMALL_SEGMENTS = { 'internal.segment.bytes': 50_000 }

/** A topic, and the values that its producers have committed. */
export class TopicLedger {
  readonly cluster: Cluster
  readonly topic: string
  readonly values: string[] = []
  /** The number of values at the start that were deleted on purpose. They may still be on a disk. */
  deletedCount = 0

  constructor(cluster: Cluster, topic: string) {
    this.cluster = cluster
    this.topic = topic
  }

  /** The partition's directory on the victim node. */
  get folder(): string {
    return this.cluster.folder(this.topic)
  }

  async write(count: number, valueBytes = VALUE_BYTES, timestamp = Date.now()): Promise<void> {
    const values = Array.from({ length: count }, (_, index) => {
      const number = String(this.values.length + index).padStart(6, '0')
      return `amount=${number} `.padEnd(valueBytes, '.')
    })
    // Each batch has its own timestamp, so that the time index gets several entries.
    const batchCount = Math.ceil(count / BATCH_RECORDS)
    const batches = Array.from({ length: batchCount }, (_, index) =>
      values
        .slice(index * BATCH_RECORDS, (index + 1) * BATCH_RECORDS)
        .map(value => newRecord(null, value, timestamp - batchCount + index)),
    )
    await produce(this.cluster, this.topic, batches)
    this.values.push(...values)
  }

  /** Throws unless all three disks have the same batches, with exactly the committed values. */
  checkDisks(): void {
    const logs = onEachNode('disk', id => {
      const folder = this.cluster.folder(this.topic, id)
      const segments = readSegments(folder)
      const batches = checkBatches(segments)
      this.compare(replayTransactions(batches).committed)
      const isStopped = !this.cluster.site.node(id).isRunning
      checkIndexes(segments, isStopped)
      if (isStopped) checkLeaderEpochs(folder, batches)
      return batches.filter(({ lastOffset }) => lastOffset >= this.deletedCount)
    })
    assertSameBatches(logs)
  }

  /** Throws unless a consumer gets exactly the committed values from each replica. */
  checkConsumers(): Promise<void> {
    return checkEachReplica(this.cluster, this.topic, entries => {
      assert((entries[0]?.offset ?? Infinity) >= this.deletedCount, 'gets deleted records')
      this.compare(entries)
    })
  }

  /** Waits until all disks and all consumers have exactly the committed values, and the ISR is complete. */
  untilIntact(): Promise<void> {
    return untilAllPass(this.cluster, [
      () => this.checkDisks(),
      () => this.checkConsumers(),
      () => this.cluster.assertInSync([this.topic]),
    ])
  }

  /** Throws unless one run of `ottla consume` prints all values at their offsets. The topic must have no markers. */
  async expectCommandOutput(): Promise<void> {
    const lines = (await this.cluster.site.ottla(`consume ${this.topic} --json`)).split('\n').slice(0, -1)
    const printed = lines.map(line => JSON.parse(line)).map(({ offset, value }) => ({ offset, value }))
    assert.deepEqual(printed, this.values.map((value, offset) => ({ offset, value })).slice(this.deletedCount))
  }

  /** Throws unless these are exactly the committed values, in their order. */
  compare(found: readonly Entry[]): void {
    const values = this.values.slice(this.deletedCount)
    const origins = new Map(values.map((value, number) => [value, { order: { writer: 'the producers', number } }]))
    const ledger = new Ledger(this.topic, { originOf: value => origins.get(value) ?? null })
    for (const value of values) ledger.acknowledge(value)
    const entries = found.filter(({ offset }) => offset >= this.deletedCount)
    ledger.verify(entries.map(({ offset, value }) => [offset, String(value)]))
  }
}

export async function newProducer(cluster: Cluster, transactionalId: string): Promise<TransactionalProducer> {
  const producer = new TransactionalProducer(cluster.addresses, transactionalId, 2)
  await producer.init(900_000)
  return producer
}

/** Runs `check` for all nodes, and throws one error that names each node for which it fails. */
export function onEachNode<T>(subject: string, check: (id: number) => T): T[] {
  const problems: string[] = []
  const results = IDS.flatMap(id => {
    try {
      return [check(id)]
    } catch (error) {
      problems.push(`${subject} ${id}: ${(error as Error).message}`)
      return []
    }
  })
  assert(problems.length === 0, problems.join('\n'))
  return results
}

export async function checkEachReplica(cluster: Cluster, topic: string, check: (entries: Entry[]) => void) {
  const reads = await Promise.allSettled(IDS.map(id => consume(cluster.site.node(id).address, topic)))
  onEachNode('consumer of node', id => {
    const read = reads[IDS.indexOf(id)]!
    if (read.status === 'rejected') throw read.reason
    check(read.value)
  })
}

export function assertSameBatches(logs: readonly (readonly Batch[])[]): void {
  const [first, ...others] = logs.map(batches => Buffer.concat(batches.map(({ bytes }) => bytes)))
  assert(
    others.every(other => other.equals(first!)),
    'the disks have different batches',
  )
}

/** Retries each check in turn until it passes. On a timeout, it throws with the last error of every failing check. */
export async function untilAllPass(cluster: Cluster, checks: readonly (() => unknown)[]): Promise<void> {
  const deadline = Date.now() + cluster.target.patienceMs
  const problems: string[] = []
  for (const check of checks) {
    await cluster.eventually(check, deadline - Date.now()).catch(error => problems.push(error.message))
  }
  if (problems.length > 0) throw problems.join('\n')
}
