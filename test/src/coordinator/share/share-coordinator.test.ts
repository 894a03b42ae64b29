import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { buildBatch } from '#protocol/records/build.js'
import { readRecords } from '#protocol/records/reader.js'
import { decodeShareRecord } from '#src/coordinator/share/records.js'
import { ShareCoordinator } from '#src/coordinator/share/share-coordinator.js'
import type { StateResult } from '#src/coordinator/share/share-state.js'
import { shareStateClient } from '#src/coordinator/share/state-router.js'
import { StateBudget } from '#src/coordinator/state-budget.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { MemoryLog, memoryLogger, VirtualClock } from '../support.js'
import { batch, change, keyOf, randomBatches, TOPIC_ID } from './support.js'

const COLD_MS = 10_000
const PRUNE_MS = 1000
const [A, B] = [keyOf(0), keyOf(1)]

async function start(log = new MemoryLog(), bytesMax = Infinity) {
  const clock = new VirtualClock()
  const budget = new StateBudget(bytesMax)
  const topic = { partitions: 3 }
  const coordinator = new ShareCoordinator({
    topic: '__share_group_state',
    partitionCount: () => 1,
    hasPartition: ({ partition }) => partition < topic.partitions,
    updatesPerSnapshot: 3,
    coldSnapshotIntervalMs: COLD_MS,
    pruneIntervalMs: PRUNE_MS,
    commitTimeoutMs: 5000,
    loadBytesMax: 100_000,
    compression: 'none',
    prune: async (_partition, offset) => {
      log.startOffset = Math.max(log.startOffset, offset)
    },
    budget,
    clock,
    logger: memoryLogger(),
  })
  coordinator.lead(0, log)
  await clock.settle()
  const client = shareStateClient(async operation => {
    const outcome = coordinator.run(operation)
    await clock.settle()
    return outcome
  })
  return { clock, budget, topic, log, coordinator, client }
}

const recordsOf = (log: MemoryLog) => log.batches.flatMap(bytes => [...readRecords(bytes, 0)])
const errorOf = async (result: Promise<StateResult>) => errorName((await result).errorCode)

function kindsOf(log: MemoryLog): string {
  return recordsOf(log)
    .map(({ key, value }) => (value === null ? 'tombstone' : decodeShareRecord(key, value)!.type))
    .join(' ')
}

test('older leaders and older states are fenced, and a late write undoes nothing', async () => {
  const { client, log } = await start()
  assert.equal(await errorOf(client.read(A, 0)), 'INVALID_REQUEST')
  assert.equal(await errorOf(client.initialize(keyOf(3), 1, 0)), 'UNKNOWN_TOPIC_OR_PARTITION')
  await client.initialize(A, 1, 0)
  await client.write(A, change(5, [batch(7, 8)]))
  await client.write(A, change(2, [batch(2, 8, 0)]))
  const { startOffset, stateBatches } = await client.read(A, 1)
  assert.deepEqual([startOffset, stateBatches], [5, [batch(5, 6, 0), batch(7, 8)]])
  assert.equal(await errorOf(client.write(A, change(9))), 'FENCED_LEADER_EPOCH')
  assert.equal(await errorOf(client.write(A, change(9, [batch(11, 10)], { leaderEpoch: 1 }))), 'INVALID_REQUEST')
  await client.write(A, change(9, [], { leaderEpoch: 1 }))
  assert.equal(kindsOf(log), 'snapshot update update update snapshot')
  await client.initialize(A, 2, 0)
  assert.equal(await errorOf(client.write(A, change(9, [], { leaderEpoch: 1 }))), 'FENCED_STATE_EPOCH')
  assert.equal((await client.readSummary(A)).startOffset, 0)
})

test('every prefix of the log restores the state and goes on, pruned or not', async () => {
  const random = new SeededRandom(testSeed())
  const about = `SEED=${random.seed}`
  const keys = [A, B, keyOf(2)]
  const { client, log, clock } = await start()
  const stateOf = (of: typeof client) => Promise.all(keys.map(of.readSummary))
  for (let step = 0, end = 0; step < 150; step++) {
    const key = random.pick(keys)
    const choice = random.below(10)
    const prunedBefore = log.startOffset
    if (choice === 0) await client.delete(key)
    else if (choice === 1 || step < 3) await client.initialize(key, step, step)
    else if (choice === 2) await client.read(key, step)
    else if (step % 10 === 9) await clock.advance(COLD_MS)
    else await client.write(key, change(step, randomBatches(random, step), { stateEpoch: step, leaderEpoch: step }))
    await clock.advance(PRUNE_MS)
    const expected = await stateOf(client)
    const cuts = [[log.startOffset, log.endOffset]]
    // A follower may have pruned less than the leader.
    while (end < log.endOffset) cuts.push([random.below(prunedBefore + 1), ++end])
    for (const [from, to] of cuts) {
      const rest = new MemoryLog()
      for (const { key, value } of recordsOf(log).slice(from, to))
        rest.append(buildBatch({ records: [{ timestamp: 0, key, value }] }))
      const next = (await start(rest)).client
      assert.deepEqual(await stateOf(next), expected, about)
      assert.equal(await errorOf(next.initialize(key, step + 1, 0)), 'NONE', about)
    }
  }
  assert.ok(log.startOffset > 0, about)
})

test('a snapshot that is not committed allows no pruning', async () => {
  const { client, log, clock } = await start(new MemoryLog(false))
  const results = [errorOf(client.initialize(A, 1, 0)), errorOf(client.initialize(A, 2, 0))]
  await clock.settle()
  log.commit(1)
  await clock.advance(8 * PRUNE_MS)
  assert.deepEqual([await results[1], log.startOffset], ['COORDINATOR_NOT_AVAILABLE', 0])
  log.commit()
  await clock.advance(PRUNE_MS)
  assert.equal(log.startOffset, 1)
})

test('an idle share partition gets one cold snapshot, which frees the log before it', async () => {
  const { client, log, clock } = await start()
  await client.initialize(A, 1, 0)
  await client.write(A, change(5))
  await clock.advance(COLD_MS - 1)
  assert.equal(log.startOffset, 0)
  await clock.advance(4 * COLD_MS)
  assert.deepEqual([kindsOf(log), log.startOffset], ['snapshot update snapshot', 2])
})

test('the state of a deleted topic is removed, also if the coordinator missed the deletion', async () => {
  const { client, log, clock, coordinator, topic, budget } = await start()
  await client.initialize(A, 1, 0)
  await client.initialize({ ...B, topicId: 'AAAAAAAAAAAAAAAAAAAACA' }, 1, 0)
  coordinator.topicsDeleted(new Set([TOPIC_ID]))
  await clock.settle()
  assert.equal(kindsOf(log), 'snapshot snapshot tombstone')
  topic.partitions = 0
  await clock.advance(COLD_MS)
  assert.deepEqual([kindsOf(log), budget.bytes], ['snapshot snapshot tombstone tombstone', 0])
  coordinator.close()
  assert.deepEqual([await errorOf(client.readSummary(A)), clock.timerCount], ['NOT_COORDINATOR', 0])
})

test('at the limits of memory and batch size, state cannot grow, but can shrink', async () => {
  const apart = (from: number) => Array.from({ length: 30 }, (_, index) => batch(from + 2 * index, from + 2 * index))
  const small = Object.assign(new MemoryLog(), { batchBytesMax: 1000 })
  for (const [{ client }, error] of [
    [await start(small), 'UNKNOWN_SERVER_ERROR'],
    [await start(new MemoryLog(), 4000), 'COORDINATOR_NOT_AVAILABLE'],
  ] as const) {
    await client.initialize(A, 1, 0)
    assert.equal(await errorOf(client.write(A, change(0, apart(0)))), 'NONE')
    assert.equal(await errorOf(client.write(A, change(0, apart(100)))), error)
    assert.equal(await errorOf(client.initialize(keyOf(0, 'g'.repeat(1000)), 1, 0)), error)
    assert.equal(await errorOf(client.initialize(keyOf(0, 'ü'.repeat(20_000)), 1, 0)), 'INVALID_REQUEST')
    assert.equal(await errorOf(client.write(A, change(100, apart(100)))), 'NONE')
  }
})
