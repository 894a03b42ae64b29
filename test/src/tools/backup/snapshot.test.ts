/** Backups of a model cluster whose producers take random steps between any two partitions of a sample. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { OffsetCommitKey, OffsetCommitValue } from '#protocol/internal/group-records.js'
import { buildBatch } from '#protocol/records/build.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { prefixedBytes } from '#src/coordinator/record-codec.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import type { SavedOffset } from '#src/tools/transfer/saved.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { textsOf } from '../problems.js'
import { ModelCluster, type ModelLog } from './model-cluster.js'
import { savedRecords } from './saved-records.js'

const RUNS = 30

interface Transaction {
  readonly producerId: number
  readonly number: number
  /** `PARTITION OFFSET` */
  readonly records: string[]
  readonly consumed: SavedOffset
  isCommitted: boolean
  /** When all of its markers were written. */
  completedMs: number
}

class World {
  readonly cluster = new ModelCluster()
  readonly transactions: Transaction[] = []
  readonly #random: SeededRandom
  readonly #logs = this.cluster.create('t', 4)
  readonly #offsets = this.cluster.create('__consumer_offsets')[0]!
  readonly #showsStates: boolean

  constructor(random: SeededRandom) {
    this.#random = random
    this.#showsStates = random.below(2) === 0
    const { cluster } = this
    cluster.isKafka4 = true
    const isHidden = random.below(3) === 0
    cluster.errorOf = (_, topic) => (isHidden && topic.startsWith('__') ? ErrorCode.TOPIC_AUTHORIZATION_FAILED : 0)
    const producers = Array.from({ length: 1 + random.below(4) }, (_, id) => this.#produce(id, random.pick([1, 2])))
    const speed = random.pick([0.4, 0.7, 1, 3])
    cluster.before = () => {
      // This also ends long series early.
      cluster.nowMs += 200
      for (const one of producers) for (let left = random.next() * 2 * speed; left > 0.5; left--) one.next()
    }
  }

  *#produce(producerId: number, version: number): Generator<void> {
    const random = this.#random
    const wait = () => Array.from({ length: random.below(15) === 0 ? random.below(60) : random.below(2) + 1 })
    const setState = (state: string) => this.#showsStates && this.cluster.transactions.set(producerId, state)
    for (let number = 0, producerEpoch = 0; ; number++) {
      setState('Ongoing')
      const partition = random.below(4)
      const offset = this.#logs[partition]!.stableOffset
      const consumed = { topic: 't', partition, offset, leaderEpoch: -1, metadata: String(number) }
      const transaction: Transaction = {
        producerId,
        number,
        records: [],
        consumed,
        isCommitted: false,
        completedMs: 1e99,
      }
      this.transactions.push(transaction)
      const header = { producerId, producerEpoch, isTransactional: true }
      const touched = new Set([this.#offsets])
      for (let left = random.below(4); left >= 0; left--) {
        const at = random.below(4)
        transaction.records.push(`t-${at} ${this.#logs[at]!.end}`)
        this.#logs[at]!.write(['x'], header)
        touched.add(this.#logs[at]!)
        yield* wait() as undefined[]
      }
      this.#offsets.append(buildBatch({ ...header, records: [commitOf(`g${producerId}`, consumed)] }))
      const { groups, unstableGroups } = this.cluster
      groups.set(`g${producerId}`, groups.get(`g${producerId}`) ?? [])
      unstableGroups.add(`g${producerId}`)
      yield* wait() as undefined[]
      // The transaction stays open for ever.
      if (random.below(150) === 0) return
      transaction.isCommitted = random.below(6) > 0
      setState('PrepareCommit')
      if (version === 2) producerEpoch++
      for (const log of [...touched].sort(() => random.next() - 0.5)) {
        yield* wait() as undefined[]
        mark(log, transaction.isCommitted, producerId, producerEpoch, this.cluster.nowMs)
        if (log === this.#offsets && transaction.isCommitted) groups.set(`g${producerId}`, [consumed])
        if (log === this.#offsets) unstableGroups.delete(`g${producerId}`)
      }
      transaction.completedMs = this.cluster.nowMs
      setState('CompleteCommit')
      if (random.below(20) === 0) producerEpoch++
      yield* wait() as undefined[]
    }
  }
}

function commitOf(group: string, { topic, partition, offset, metadata }: SavedOffset) {
  return {
    timestamp: 1,
    key: prefixedBytes(OffsetCommitKey, 0, 1, { group, topic, partition }),
    value: prefixedBytes(OffsetCommitValue, 3, 3, { offset, metadata, commitTimestamp: 1 }),
  }
}

function mark(log: ModelLog, isCommit: boolean, producerId: number, producerEpoch: number, timestamp: number): void {
  const type = isCommit ? 'COMMIT' : 'ABORT'
  log.append(buildEndTransactionMarker({ type, coordinatorEpoch: 0, producerId, producerEpoch, timestamp }))
}

/** Returns whether the backup claims that its cut is proven. */
function check(
  transactions: readonly Transaction[],
  manifest: BackupManifest,
  records: Record<string, string[]>,
): boolean {
  const saved = new Set(
    Object.entries(records).flatMap(([name, all]) => all.map(one => `${name} ${parseInt(one, 10)}`)),
  )
  const isKept = ({ records }: Transaction) => records.some(one => saved.has(one))
  assert.ok(manifest.hasExactOffsets || manifest.problems.length > 0, 'inexact offsets are not reported')
  const warnings = [...textsOf(manifest.problems), ...manifest.notes].join()
  const proven = transactions.filter(({ producerId }) => !warnings.toLowerCase().includes(`producer ${producerId} `))
  for (const one of transactions) if (!one.isCommitted) assert.ok(!isKept(one), 'an aborted transaction is committed')
  for (const one of proven.filter(({ isCommitted }) => isCommitted)) {
    const name = `transaction ${one.number} of producer ${one.producerId}`
    if (one.completedMs < manifest.timeMs) assert.ok(isKept(one), `${name} is lost`)
    if (isKept(one)) for (const record of one.records) assert.ok(saved.has(record), `${name} lacks ${record}`)
  }
  for (const producerId of new Set(proven.map(one => one.producerId))) {
    const own = proven.filter(one => one.producerId === producerId && one.isCommitted)
    const kept = own.filter(isKept)
    assert.deepEqual(kept, own.slice(0, kept.length), 'a transaction is kept without an earlier one')
    const offsets = manifest.groups.find(({ id }) => id === `g${producerId}`)?.offsets ?? []
    const last = Math.max(-1, ...offsets.map(({ metadata }) => Number(metadata)))
    if (manifest.hasExactOffsets) assert.equal(last, kept.at(-1)?.number ?? -1, 'the offsets do not match the output')
    else assert.ok(last <= (kept.at(-1)?.number ?? -1), 'the offsets are ahead of the output')
  }
  for (const { consumed } of manifest.hasExactOffsets ? proven.filter(isKept) : []) {
    const isConsumed = (record: string) =>
      record.startsWith(`t-${consumed.partition} `) && Number(record.slice(4)) < consumed.offset
    const lacking = proven.find(one => one.isCommitted && one.records.some(isConsumed) && !isKept(one))
    assert.equal(lacking, undefined, 'a kept transaction has consumed one that is not kept')
  }
  return warnings === ''
}

test('no transaction is saved in part, and group offsets match the output or stay behind it', async () => {
  const seed = testSeed()
  const counts = { all: 0, proven: 0, late: 0, exact: 0 }
  for (let run = 0; run < RUNS; run++) {
    const { cluster, transactions } = new World(new SeededRandom(seed + run))
    const store = new MemoryStore()
    try {
      for (let round = 0; round < 3; round++) {
        const manifest = await cluster.backUp(store)
        counts.all++
        counts.proven += Number(check(transactions, manifest, await savedRecords(store)))
        counts.late += Number(manifest.topics[0]!.partitions.some(({ lateCommits }) => lateCommits.length > 0))
        counts.exact += Number(manifest.hasExactOffsets)
      }
    } catch (error) {
      assert.fail(`SEED=${seed + run}: ${(error as Error).stack}`)
    }
  }
  const { all, proven, late, exact } = counts
  assert.ok(proven > all / 3 && late > all / 5 && exact > all / 8, `SEED=${seed}: ${JSON.stringify(counts)}`)
})

test('a producer that is too fast for a proof is reported, and its boundary is found by timestamps', async () => {
  const cluster = new ModelCluster()
  const logs = cluster.create('t', 2)
  let count = 0
  cluster.before = () => {
    cluster.nowMs += 200
    for (const log of logs) log.write([String(count)], { producerId: 7, producerEpoch: 0, isTransactional: true })
    // One marker is slower than all pauses between transactions.
    for (const [at, log] of logs.entries()) mark(log, true, 7, 0, cluster.nowMs + at * (count % 10 === 0 ? 199 : 9))
    count++
  }
  const store = new MemoryStore()
  assert.match(textsOf((await cluster.backUp(store)).problems).join(), /producer 7 is not proven to be whole/)
  const records = await savedRecords(store)
  assert.deepEqual(records['t-0'], records['t-1'])
  assert.ok(records['t-0']!.length > count / 2)
})

test('a marker that is late keeps its whole transaction waiting, although the last stable offsets stand still', async () => {
  const cluster = new ModelCluster()
  const logs = cluster.create('t', 2)
  for (const log of logs) log.write(['x'], { producerId: 7, producerEpoch: 0, isTransactional: true })
  mark(logs[0]!, true, 7, 0, 1)
  cluster.transactions.set(7, 'PrepareCommit')
  let samples = 0
  cluster.before = api => api === 'ListOffsets' && ++samples === 60 && mark(logs[1]!, true, 7, 0, 2)
  const store = new MemoryStore()
  const manifest = await cluster.backUp(store)
  assert.deepEqual(await savedRecords(store), { 't-0': ['0:x'], 't-1': ['0:x'] })
  assert.deepEqual([manifest.notes, manifest.problems, manifest.producerIdMax], [[], [], 7])
})

test('an open transaction holds back no other records, and a later backup has it as committed', async () => {
  const cluster = new ModelCluster()
  const log = cluster.create('t')[0]!
  log.write(['open'], { producerId: 7, producerEpoch: 3, isTransactional: true })
  log.write(['plain'])
  cluster.transactions.set(7, 'Ongoing')
  const store = new MemoryStore()
  const first = await cluster.backUp(store)
  assert.deepEqual(first.topics[0]!.partitions[0]!.openTransactions, [
    { producerId: 7, producerEpoch: 3, firstOffset: 0 },
  ])
  assert.deepEqual([await savedRecords(store), first.notes], [{ 't-0': ['1:plain'] }, []])

  cluster.transactions.clear()
  cluster.before = () => (cluster.nowMs += 1000)
  assert.match((await cluster.backUp(store)).notes.join(), /Producer 7 has a silent open transaction/)
  mark(log, true, 7, 3, 1)
  await cluster.backUp(store)
  assert.deepEqual(await savedRecords(store), { 't-0': ['0:open', '1:plain'] })
})

test('a transaction is whole although it writes to a topic that is created during the backup', async () => {
  const cluster = new ModelCluster()
  const logs = [...cluster.create('old')]
  cluster.before = api => {
    if (api !== 'ListGroups' || logs.length > 1) return
    logs.push(...cluster.create('new'))
    for (const log of logs) log.write(['x'], { producerId: 7, producerEpoch: 0, isTransactional: true })
    for (const log of logs) mark(log, true, 7, 0, 1)
  }
  const store = new MemoryStore()
  await cluster.backUp(store)
  assert.deepEqual(await savedRecords(store), { 'new-0': ['0:x'], 'old-0': ['0:x'] })
})
