import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '#protocol/errors.js'
import type { GroupRecord } from '#src/coordinator/group/records.js'
import { forEachTask } from '#src/coordinator/group/streams/tasks.js'
import { randomFor, type SeededRandom } from '../../../../support/random.js'
import { StreamsShard, streamsCluster } from './streams-shard.js'

function act(shard: StreamsShard, random: SeededRandom): void {
  const index = random.below(5)
  const id = `member-${index}-${index < 2 ? random.below(2) : 0}`
  const own = { instanceId: index < 2 ? `instance-${index}` : null, processId: `process-${index % 3}` }
  const taskOffsets = [{ subtopologyId: '0', partition: random.below(6), offset: random.pick([-2, 5, Infinity]) }]
  const choice = random.below(20)
  try {
    if (choice === 0) shard.advance(random.below(60_000))
    else if (choice === 1) shard.command({ type: 'deleteGroups', groupIds: ['app'] })
    else if (choice === 2) shard.cluster.setGroupOptions('app', { 'streams.num.standby.replicas': random.below(3) })
    else if (choice === 3 || !shard.group?.members.has(id)) shard.join(id, { ...own, taskOffsets })
    else if (choice < 8) shard.beat(id, { ...own, memberEpoch: random.pick([-1, -2]) })
    else if (choice < 11) shard.beat(id, { taskOffsets })
    else shard.confirm(id)
  } catch (error) {
    if (!(error instanceof ApiError)) throw error
  }
}

function assertExclusive({ group }: StreamsShard): void {
  const holders = new Map<string, string>()
  for (const { memberId, metadata, current } of group?.members.values() ?? []) {
    for (const tasks of [current.assigned, current.revoking]) {
      forEachTask(tasks, (role, _id, partition) => {
        for (const scope of role === 'active' ? [role, metadata.processId] : [metadata.processId]) {
          assert.equal(holders.get(`${scope} ${partition}`) ?? memberId, memberId)
          holders.set(`${scope} ${partition}`, memberId)
        }
      })
    }
  }
}

function storedState({ group }: StreamsShard) {
  if (group === undefined) return null
  return {
    group: [group.state, group.metadata, group.topology, group.assignmentEpoch, group.targets],
    members: new Map([...group.members].map(([id, member]) => [id, [member.metadata, member.current]])),
    instances: new Map([...group.byInstanceId].map(([id, member]) => [id, member.memberId])),
    holders: [0, 1, 2, 3].map(partition => group.holders.processesOf('active', '0', partition)),
  }
}

/** The cleaner has reached `end`. */
function compacted(log: readonly GroupRecord[], end: number, keepsTombstones: boolean): GroupRecord[] {
  const keys = log.map(({ key }) => Buffer.from(key).toString('hex'))
  const last = new Map(keys.slice(0, end).map((key, index) => [key, index]))
  return log.filter(({ value }, i) => i >= end || (last.get(keys[i]!) === i && (keepsTombstones || value !== null)))
}

function assertGoesOn(shard: StreamsShard): void {
  shard.join('newcomer')
  for (const { memberId, metadata, current } of [...shard.group.members.values()]) {
    if (current.epoch < 0) shard.join(memberId, { instanceId: metadata.instanceId, processId: metadata.processId })
  }
  shard.settle()
  assert.deepEqual([...shard.group.members.keys()].flatMap(id => shard.activeOf(id)).sort(), [0, 1, 2, 3])
  shard.advance(45_000)
  shard.advance(600_000)
  assert.deepEqual([shard.machine.groups.size, shard.budget.bytes], [0, 0])
}

test('after each batch, the whole and the compacted log give the same group, which settles and expires', t => {
  const random = randomFor(t)
  for (let round = 0; round < 4; round++) {
    const shard = new StreamsShard(streamsCluster({ 'num.standby.replicas': 1 }))
    for (let step = 0; step < 80; step++) {
      const before = shard.batches.length
      act(shard, random)
      assertExclusive(shard)
      for (let count = before + 1; count <= shard.batches.length; count++) {
        const log = shard.batches.slice(0, count).flat()
        for (const records of [log, compacted(log, random.below(log.length + 1), step % 2 === 0)]) {
          const loaded = new StreamsShard(shard.cluster, records)
          if (count === shard.batches.length) assert.deepEqual(storedState(loaded), storedState(shard))
          assertGoesOn(loaded)
        }
      }
    }
    assertGoesOn(shard)
  }
})
