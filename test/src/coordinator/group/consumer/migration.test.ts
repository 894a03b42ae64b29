import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'
import { ALL, assignmentOf, protocolsOf, TestShard } from './support.js'

const withPolicy = (policy: string) => new TestShard({ 'group.consumer.migration.policy': policy })

/** The member c of a stable classic group has all partitions. */
function classic(shard = new TestShard(), assignment = assignmentOf(ALL)): TestShard {
  shard.join('c')
  shard.sync('c', 1, { c: assignment })
  assert.equal(shard.state, 'classic Stable 1')
  return shard
}

test('a classic member hands partitions over to a new one, and gets a classic group back', () => {
  const shard = classic()
  assert.deepEqual([shard.beat('a', 0), shard.classicBeat('c', 1)], ['2 []', 'REBALANCE_IN_PROGRESS'])
  assert.equal(shard.join('c', { protocols: protocolsOf(ALL) }).generationId, 1)
  assert.deepEqual([shard.sync('c', 1), shard.beat('a', 2), shard.commit('c', 1, 3)], ['[0,1]', '2', 'NONE'])
  shard.reload()
  assert.equal(shard.join('c', { protocols: protocolsOf([0, 1]) }).generationId, 2)
  assert.deepEqual([shard.sync('c', 2), shard.classicBeat('c', 2), shard.beat('a', 2)], ['[0,1]', 'NONE', '2 [2,3]'])
  assert.equal(shard.commit('c', 1, 3), 'ILLEGAL_GENERATION')
  shard.beat('a', -1)
  assert.equal(shard.state, 'classic PreparingRebalance 1')
  shard.reload()
  assert.equal(shard.classicBeat('c', 2), 'REBALANCE_IN_PROGRESS', 'the next coordinator rebalances too')
  assert.equal(shard.join('c').leader, 'c')
  assert.equal(shard.machine.offsets.of('g').size, 1)
})

for (const [policy, upgraded, afterLeave] of [
  ['bidirectional', '2 []', 'classic PreparingRebalance 1'],
  ['UPGRADE', '2 []', 'consumer Assigning 1'],
  ['downgrade', 'GROUP_ID_NOT_FOUND', 'classic PreparingRebalance 1'],
  ['disabled', 'GROUP_ID_NOT_FOUND', 'consumer Empty 0'],
] as const) {
  test(`the policy ${policy} applies to groups with members only`, () => {
    assert.equal(classic(withPolicy(policy)).beat('a', 0), upgraded)
    const shard = withPolicy(policy)
    shard.commit('', -1, 0)
    assert.equal(shard.beat('a', 0), '2 [0,1,2,3]')
    assert.equal(shard.join('c').errorCode, policy === 'disabled' ? ErrorCode.INCONSISTENT_GROUP_PROTOCOL : 0)
    shard.beat('a', -1)
    assert.equal(shard.state, afterLeave)
    shard.advance(60_000)
    assert.equal(shard.join('d').leader, 'd')
  })
}

test('classic members that remain in a consumer group get the freed partitions', () => {
  const shard = withPolicy('upgrade')
  shard.beat('a', 0)
  shard.join('c')
  shard.beat('a', 2, shard.owning())
  shard.join('c')
  shard.beat('a', -1)
  assert.equal(shard.classicBeat('c', 3), 'REBALANCE_IN_PROGRESS')
  assert.equal(shard.sync('c', shard.join('c').generationId!), '[0,1,2,3]')
})

test('an upgrade tells parked members to join again, also before the first generation', () => {
  const shard = new TestShard({}, { initialRebalanceDelayMs: 3000 })
  assert.deepEqual(shard.join('c'), {})
  assert.match(shard.beat('a', 0), /^2 \[\d,\d\]$/)
  assert.equal((shard.outcomes[0] as { errorCode: number }).errorCode, ErrorCode.REBALANCE_IN_PROGRESS)
  assert.match(shard.sync('c', shard.join('c').generationId!), /^\[\d,\d\]$/)
})

for (const joins of [false, true]) {
  test(`a classic member that only sends heartbeats instead of ${joins ? 'SyncGroup' : 'JoinGroup'} is removed`, () => {
    const shard = classic()
    shard.beat('a', 0)
    const generation = joins ? shard.join('c').generationId! : 1
    for (const ms of [9999, 1]) {
      assert.notEqual(shard.classicBeat('c', generation), 'UNKNOWN_MEMBER_ID')
      shard.advance(ms)
    }
    assert.equal(shard.beat('a', 2), '3 [0,1,2,3]')
  })
}

test('a static member changes its protocol in both directions without a rebalance', () => {
  const shard = new TestShard()
  shard.join('c', { groupInstanceId: 'i' })
  shard.sync('c', 1, { c: assignmentOf(ALL) })
  assert.equal(shard.beat('a', 0, { instanceId: 'i' }), '1 [0,1,2,3]')
  const { memberId } = shard.join('0123', { memberId: '', groupInstanceId: 'i' })
  shard.reload()
  assert.deepEqual([shard.state, shard.sync(memberId!, 1)], ['classic Stable 1', '[0,1,2,3]'])
})

test('a group with a custom assignor stays classic', () => {
  const shared = classic()
  shared.join('d')
  shared.join('c')
  shared.sync('c', 2, { c: assignmentOf(ALL), d: assignmentOf(ALL) })
  const others = [assignmentOf(ALL, Buffer.from('x')), assignmentOf([4])].map(bytes => classic(undefined, bytes))
  for (const shard of [shared, ...others]) {
    assert.match(shard.send('a', 0).errorMessage!, /unsupported custom assignor/)
    assert.match(shard.state, /^classic Stable/)
  }
})

test('damaged subscriptions and assignments are either accepted, or refused without a write', () => {
  const seed = testSeed()
  const random = new SeededRandom(seed)
  const damaged = (bytes: Buffer) => {
    bytes[random.below(bytes.length)] = random.below(256)
    return bytes.subarray(0, bytes.length - random.pick([0, 0, 3]))
  }
  const shard = new TestShard()
  for (let round = 0; round < 300; round++) {
    shard.reload([])
    const written = classic(shard, damaged(assignmentOf(ALL))).batches.length
    const isUpgraded = shard.send('a', 0).errorCode === 0
    assert.equal(shard.batches.length, written + Number(isUpgraded), `seed ${seed}`)
    if (!isUpgraded) continue
    const { errorCode } = shard.join('d', {
      protocols: [{ name: 'range', metadata: damaged(protocolsOf(ALL)[0]!.metadata) }],
    })
    assert.equal(shard.batches.length, written + (errorCode === 0 ? 2 : 1), `seed ${seed}`)
    assert.equal(shard.beat('a', -1), '-1', `seed ${seed}`)
  }
})

test('offsets keep a group if the JoinGroup that converts an empty group is refused or incomplete', () => {
  for (const request of [{ protocols: [] }, { mustKnowMemberId: true }]) {
    const shard = new TestShard()
    assert.equal(shard.commit('a', shard.send('a', 0).memberEpoch, 0), 'NONE')
    shard.beat('a', -1)
    shard.join('c', request)
    assert.match(shard.state, /Empty 0/)
    shard.reload()
    assert.match(shard.state, /Empty 0/)
  }
})
