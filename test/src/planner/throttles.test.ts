import assert from 'node:assert/strict'
import { test } from 'node:test'
import { applyIncremental, type ConfigOperation } from '#src/config/alter.js'
import type { ConfigMap } from '#src/config/layers.js'
import { PARALLEL_MAX } from '#src/planner/goal.js'
import {
  claimChanges,
  claimOf,
  claimValue,
  isUsersRate,
  LIST_OPTIONS,
  listChanges,
  type Owner,
  ownerOfRate,
  RATE_OPTIONS,
  rateChanges,
  type ThrottledMove,
  throttledPartitions,
} from '#src/planner/throttles.js'

const [DISK, FOLLOWER, LEADER] = RATE_OPTIONS
const [LEADERS, FOLLOWERS] = LIST_OPTIONS
const NONE: ConfigMap = new Map()
const move = (partition: number, from: number[], to: number[]) => ({ topic: 't', partition, from, to })

function settled(scope: 'topic' | 'broker', config: ConfigMap, changesOf: (config: ConfigMap) => ConfigOperation[]) {
  for (let step = 0; changesOf(config).length > 0; step++) {
    const altered = applyIncremental(scope, config, changesOf(config))
    assert.ok(altered.ok && step < 2)
    config = altered.config
  }
  return config
}
const listed = (owner: Owner, config: ConfigMap, ...moves: ThrottledMove[]) =>
  settled('topic', config, topic => listChanges(owner, topic, moves))
const limited = (owner: Owner, config: ConfigMap, rate: number | null, cluster = NONE) =>
  settled('broker', config, node => rateChanges(owner, { node, cluster }, rate))
const claimed = (config: ConfigMap, claim: string | null) => settled('broker', config, one => claimChanges(one, claim))

test('the old replicas of a move are throttled as leaders, and the new ones as followers', () => {
  const first = listed('command', NONE, move(7, [1, 2], [2, 3]), move(8, [1, 2], [2, 1]))
  assert.equal(first.get(LEADERS), '7:1,1000000007:1,7:2,1000000007:2')
  assert.equal(first.get(FOLLOWERS), '7:3,1000000007:3')
  const second = listed('command', first, move(0, [1], [2]))
  assert.deepEqual([...throttledPartitions('command', second)], [0])
  assert.deepEqual([...throttledPartitions('auto', second)], [])
  assert.deepEqual(listed('command', second), NONE)
})

test('the entries of a user and of the other owner stay, even for the same replica', () => {
  const users = new Map([
    [LEADERS, '7:1,3:3'],
    [FOLLOWERS, '*'],
  ])
  const one = move(7, [1, 2], [2, 3])
  const both = listed('auto', listed('command', users, one), one)
  assert.equal(listed('command', both).get(LEADERS), '7:1,3:3,7:2,2000000007:2')
  assert.deepEqual(listed('auto', listed('command', both)), users)
  assert.deepEqual(listed('command', listed('auto', both)), users)
})

test('the entries of the most parallel moves fit into one value', () => {
  const moves = Array.from({ length: PARALLEL_MAX }, (_, at) => move(90_000 + at, [1001, 1002, 1003, 1004, 1005], [9]))
  assert.ok(listed('auto', NONE, ...moves).get(LEADERS)!.length < 32_767)
})

test('a rate tells its owner, and a command overrides automatic balancing', () => {
  const auto = limited('auto', NONE, 2 ** 20)
  assert.deepEqual([...auto.values()], ['1048779', '1048779', '1048779'])
  assert.deepEqual(limited('command', auto, null), auto)
  const command = limited('command', auto, 5_000_000)
  assert.equal(ownerOfRate(command.get(LEADER)), 'command')
  const cluster = claimed(NONE, claimValue(1))
  assert.deepEqual(limited('auto', limited('auto', command, 1000, cluster), null, cluster), command)
  assert.deepEqual(limited('auto', command, 2 ** 20), auto)
  assert.deepEqual(limited('command', command, null), NONE)
})

test("a user's rate is never replaced or raised", () => {
  const node = new Map([[LEADER, '9000000']])
  const cluster = new Map([
    [FOLLOWER, '1000'],
    [DISK, '9000000'],
  ])
  const during = limited('command', node, 2_000_000, cluster)
  assert.deepEqual(Object.fromEntries(during), { [LEADER]: '9000000', [DISK]: '2000773' })
  assert.deepEqual(limited('command', during, null, cluster), node)
})

test('a claim takes a rate that no user has set, and replaces an earlier one', () => {
  const users = new Map([[DISK, '1024']])
  assert.ok(isUsersRate(users.get(DISK)))
  assert.equal(claimOf(users), null)
  const second = claimed(claimed(users, claimValue(1)), claimValue(999_999_999))
  assert.deepEqual(Object.fromEntries(second), { [DISK]: '1024', [FOLLOWER]: '1000999999999773' })
  assert.equal(claimOf(second), claimValue(999_999_999))
  assert.deepEqual(claimed(second, null), users)
})
