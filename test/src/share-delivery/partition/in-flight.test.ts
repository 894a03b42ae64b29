import assert from 'node:assert/strict'
import { test } from 'node:test'
import { acknowledge } from '#src/share-delivery/partition/acknowledge.js'
import {
  acquire,
  canAcquire,
  type LogBatch,
  lastWantedOffset,
  undoAcquire,
} from '#src/share-delivery/partition/acquire.js'
import { InFlight, type RecordRun, RecordState, sizeOf } from '#src/share-delivery/partition/in-flight.js'
import { archive, commit, expire, releaseAll, rollBack } from '#src/share-delivery/partition/transitions.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { CONFIG } from './fixtures.js'
import { isDone, type ModelRecord, offsetsOf, RecordModel, StoredRecords } from './record-model.js'

const MEMBERS = ['a', 'b', 'c']

test('runs behave like single records, through failed writes and new leaders', t => {
  const seed = testSeed()
  t.diagnostic(`SEED=${seed}`)
  let accepted = 0
  for (let round = 0; round < 50; round++) accepted += compareWithModel(new SeededRandom(seed + round))
  assert.ok(accepted > 100)
})

/** Returns the number of accepted records. */
function compareWithModel(random: SeededRandom): number {
  const config = {
    ...CONFIG,
    deliveryCountLimit: 2 + random.below(7),
    recordLocksMax: 10 + random.below(50),
    hasDeadLetters: random.below(2) === 0,
  }
  const log: LogBatch[] = []
  for (let firstOffset = 0; firstOffset < 400; firstOffset = log.at(-1)!.lastOffset + 1) {
    log.push({ firstOffset, lastOffset: firstOffset + random.below(12), isAborted: false })
  }
  const stored = new StoredRecords()
  stored.write(0, [])
  const accepted = new Set<number>()
  let inFlight = new InFlight(0, [])
  let model = new RecordModel(config, 0, [])
  let writes: { runs: RecordRun[]; records: ModelRecord[] }[] = []
  let now = 0

  const fetch = (memberId: string) => {
    const [recordsMax, batchSize] = [1 + random.below(30), 1 + random.below(20)]
    const demand = { memberId, recordsMax, batchSize, isRecordLimit: random.below(2) === 0 }
    const last = lastWantedOffset(inFlight, demand, config)
    const read = log.filter(batch => batch.lastOffset >= inFlight.fetchOffset && batch.firstOffset <= last)
    const acquired = canAcquire(inFlight, config) ? acquire(inFlight, read, demand, config, now) : []
    const expected = model.acquire(log, demand, now)
    assert.deepEqual(
      acquired.flatMap(range => offsetsOf(range).map(offset => `${offset}x${range.deliveryCount}`)),
      expected.map(({ offset, count }) => `${offset}x${count}`),
    )
    for (const { offset, count } of expected) assert.ok(!accepted.has(offset) && count <= config.deliveryCountLimit)
    if (random.below(10) > 0) return
    undoAcquire(inFlight, memberId, acquired)
    for (const each of expected) Object.assign(each, { state: 0, count: each.count - 1, owner: '', deadline: Infinity })
  }
  const acknowledgeSome = (anyone: string) => {
    const firstOffset = Math.max(0, model.start - 2 + random.below(inFlight.size + 4))
    const range = { firstOffset, lastOffset: firstOffset + random.below(6) }
    const acknowledgeTypes = Array.from({ length: random.pick([1, sizeOf(range)]) }, () => random.below(5))
    const owner = (random.below(5) > 0 && model.at(firstOffset).owner) || anyone
    const runs = acknowledge(inFlight, owner, [{ ...range, acknowledgeTypes }], config, now)
    const records = model.acknowledge(owner, { ...range, acknowledgeTypes }, now)
    assert.equal(Array.isArray(runs), records !== null)
    if (Array.isArray(runs)) writes.push({ runs, records: records! })
  }
  const endWrites = () => {
    for (const { runs, records } of writes.splice(0, 1 + random.below(3))) {
      const succeeds = random.below(5) > 0
      // A write that has timed out may be stored, too.
      const batches = runs.map(run => ({ ...run, deliveryState: run.nextState! }))
      if (succeeds || random.below(2) === 0) stored.write(inFlight.startOffset, batches)
      if (succeeds) commit(inFlight, runs)
      else rollBack(inFlight, runs, now)
      model.settle(records, succeeds, now)
      for (const { offset, state } of records) if (state === RecordState.ACKNOWLEDGED) accepted.add(offset)
    }
  }
  const passTime = () => {
    now += random.below(20_000)
    const runs = inFlight.deadline <= now ? expire(inFlight, config, now) : []
    writes.push({ runs, records: model.release(({ deadline }) => deadline <= now) })
  }
  const endDeadLetters = () => {
    const runs = inFlight.runs.filter(run => run.state === RecordState.ARCHIVING && run.nextState === null)
    const records = model.release(({ state }) => state === RecordState.ARCHIVING)
    for (const record of records) record.deadline = now
    writes.push({ runs: runs.flatMap(run => archive(run, now)), records })
  }
  const leave = (memberId: string) => {
    writes.push({
      runs: releaseAll(inFlight, memberId, config),
      records: model.release(({ owner }) => owner === memberId),
    })
  }
  const deleteRecords = () => {
    const offset = model.start + random.below(8)
    inFlight.startAt(offset)
    model.advance(offset)
  }
  const changeLeader = () => {
    writes = []
    inFlight = new InFlight(stored.startOffset, stored.batches)
    model = new RecordModel(config, stored.startOffset, stored.batches)
  }

  const usual = [fetch, fetch, acknowledgeSome, acknowledgeSome, endWrites, endWrites, passTime, endDeadLetters, leave]
  const text = (offset: number, state: number, ...rest: unknown[]) =>
    isDone(state) ? offset : [offset, state, ...rest]
  for (let step = 0; step < 300; step++) {
    const action = random.pick(random.below(25) === 0 ? [deleteRecords, changeLeader] : usual)
    action(random.pick(MEMBERS))
    const actual = inFlight.runs.flatMap(run =>
      offsetsOf(run).map(offset =>
        text(offset, run.state, run.nextState, run.deliveryCount, run.memberId, run.deadline),
      ),
    )
    const expected = model.inFlight.map(each =>
      text(each.offset, each.state, each.next, each.count, each.owner, each.deadline),
    )
    assert.equal(actual.join('\n'), expected.join('\n'))
    assert.equal(inFlight.startOffset, model.start)
    assert.equal(inFlight.completeCount, model.inFlight.filter(({ state, next }) => isDone(next ?? state)).length)
  }
  return accepted.size
}

test('records that are accepted one by one behind a locked one need few runs', () => {
  const inFlight = new InFlight(0, [])
  const demand = { memberId: 'a', recordsMax: 1, batchSize: 1, isRecordLimit: false }
  acquire(inFlight, [{ firstOffset: 0, lastOffset: 99_999, isAborted: false }], demand, CONFIG, 0)
  for (let offset = 1; offset < 1000; offset++) {
    const accept = { firstOffset: offset, lastOffset: offset, acknowledgeTypes: [1] }
    commit(inFlight, acknowledge(inFlight, 'a', [accept], CONFIG, 0) as RecordRun[])
  }
  assert.deepEqual(inFlight.runs.map(sizeOf), [1, 999, 99_000])
})
