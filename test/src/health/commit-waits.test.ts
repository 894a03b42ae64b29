import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CommitWaits } from '#src/health/commit-waits.js'
import type { Partition } from '#src/replication/partition/partition.js'
import { TICK_MS } from '#src/runtime/ticker.js'

const [LEADER, FOLLOWER] = [1, 2]

/** Watches a partition with ten uncommitted records, for one tick. */
function begin({ storedEnd = 10, followerEnd = 10, isInIsr = true }) {
  const awaited = new Set([FOLLOWER])
  const partition = {
    leaderEpoch: 0,
    highWatermark: 0,
    log: { logEndOffset: 10 },
    durability: { isStored: (offset: number) => offset <= storedEnd },
    leader: {
      isAlone: false,
      isr: { mayHave: () => isInIsr },
      followers: () => new Map([[FOLLOWER, { logEndOffset: followerEnd }]]),
      waitsFor: (id: number) => awaited.has(id),
      stopWaitingFor: (id: number) => awaited.delete(id),
    },
    advanceHighWatermark() {
      if (awaited.size === 0) partition.highWatermark = 10
    },
  }
  const waits = new CommitWaits(LEADER)
  const tick = () => Object.fromEntries(waits.tick(0, 2 * TICK_MS))
  waits.watch(partition as unknown as Partition)
  tick()
  return { partition, tick }
}

test("records that the leader's disk has not stored wait for the leader", () => {
  assert.deepEqual(begin({ storedEnd: 9 }).tick(), { [LEADER]: TICK_MS })
})

test('a leader without followers is not blamed for its disk', () => {
  const { partition, tick } = begin({ storedEnd: 9 })
  partition.leader.isAlone = true
  assert.deepEqual(tick(), {})
})

test('a follower that has not fetched yet is not blamed', () => {
  assert.deepEqual(begin({ followerEnd: -1 }).tick(), {})
})

test('a partition is forgotten once its records are committed', () => {
  const { partition, tick } = begin({ followerEnd: 10 })
  partition.highWatermark = 10
  tick()
  partition.log.logEndOffset = 20
  assert.deepEqual([tick(), tick()], [{}, {}])
})

for (const isInIsr of [true, false])
  test(`after the timeout, commits ${isInIsr ? 'still wait for the ISR' : 'skip a follower outside the ISR'}`, () => {
    const { partition, tick } = begin({ followerEnd: 9, isInIsr })
    assert.deepEqual([tick(), partition.highWatermark], [{ [FOLLOWER]: TICK_MS }, 0])
    assert.deepEqual([tick(), partition.highWatermark], [{ [FOLLOWER]: 2 * TICK_MS }, isInIsr ? 0 : 10])
  })
