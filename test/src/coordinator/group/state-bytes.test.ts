import assert from 'node:assert/strict'
import type { GroupConfig } from '#src/coordinator/group/group-config.js'
import { GroupMachine } from '#src/coordinator/group/group-machine.js'
import { decodeGroupRecord, groupRecord, offsetRecord } from '#src/coordinator/group/records.js'
import { shareRecords } from '#src/coordinator/group/share/records.js'
import { StateBudget } from '#src/coordinator/state-budget.js'
import { heapBytes, heapTest } from '../../../support/heap.js'
import { emptyCluster } from './test-cluster.js'

const TOPIC_ID = 'MkU3OEVBNTcwNTJENDM2Qg'

/**
 * Loads groups, each with members, and offsets of `topics` with `partitions`, as a coordinator does at start. With
 * `isPending`, each group has an open transaction with these offsets.
 */
function load(
  groups: number,
  members: number,
  topics: number,
  partitions: number,
  isPending: boolean,
): readonly [GroupMachine, number] {
  const budget = new StateBudget(Infinity)
  const machine = new GroupMachine({} as GroupConfig, { batchBytesMax: 1e6 }, budget.open(), emptyCluster())
  let offset = 0
  const replay = ({ key, value }: ReturnType<typeof groupRecord>, producerId = -1): void => {
    machine.replay(decodeGroupRecord(key, value)!, { offset: offset++, producerId })
  }
  for (let group = 0; group < groups; group++) {
    const groupId = `orders-service-${group}`
    if (members > 0) replay(groupRecord(groupId, metadata(members)))
    for (let i = 0; i < topics * partitions; i++) {
      const value = { offset: 5_000_000 + i, leaderEpoch: 3, metadata: '', topicId: TOPIC_ID }
      const times = { commitTimestampMs: 1.75e12 + i, expireTimestampMs: -1 }
      const record = offsetRecord(groupId, `orders-${i % topics}`, Math.floor(i / topics), { ...value, ...times })
      replay(record, isPending ? 4000 + group : -1)
    }
  }
  return [machine, budget.bytes]
}

function metadata(members: number): Parameters<typeof groupRecord>[1] {
  const one = { groupInstanceId: null, clientId: 'consumer', clientHost: '/10.0.0.1', sessionTimeout: 45_000 }
  return {
    protocolType: 'consumer',
    generation: 1,
    protocol: 'range',
    leader: 'consumer-0',
    currentStateTimestamp: 1.75e12,
    members: Array.from({ length: members }, (_, i) => ({
      ...one,
      memberId: `consumer-${i}-2f7c9f3e-1111-4222-8333-944445555666`,
      rebalanceTimeout: 300_000,
      subscription: Buffer.alloc(60),
      assignment: Buffer.alloc(60),
    })),
  }
}

/** In a function of its own, so that nothing of one measurement is left when the next begins. */
function measure(...sizes: Parameters<typeof load>): { readonly real: number; readonly counted: number } {
  const before = heapBytes()
  const [machine, counted] = load(...sizes)
  const real = heapBytes() - before
  assert.equal(machine.groups.size, sizes[0])
  return { real, counted }
}

heapTest('the memory counted for groups and offsets matches the heap', () => {
  measure(10, 1, 1, 1, false)
  const all: Parameters<typeof load>[] = [
    [200, 0, 1, 200, false],
    [5000, 0, 1, 1, false],
    [1000, 0, 5, 4, false],
    [1000, 2, 1, 10, false],
    [200, 20, 1, 20, false],
    [200, 0, 1, 200, true],
    [5000, 0, 1, 1, true],
    [1000, 0, 5, 4, true],
  ]
  for (const sizes of all) {
    const { real, counted } = measure(...sizes)
    const what = `groups, members, topics, partitions, pending ${sizes}: ${real} bytes, counted ${counted}`
    assert.ok(counted > 0.8 * real && counted < 1.4 * real, what)
  }
})

heapTest('the memory counted for share groups matches the heap', () => {
  const before = heapBytes()
  const account = new StateBudget(Infinity).open()
  const machine = new GroupMachine({} as GroupConfig, { batchBytesMax: 1e6 }, account, emptyCluster())
  const partitions = [{ topicId: TOPIC_ID, partitions: [0, 1, 2, 3, 4] }]
  for (let index = 0; index < 5000; index++) {
    const ids = { groupId: `queue-${index % 1000}`, memberId: `member-${index}` }
    const records = [
      shareRecords.record('member', ids, {
        rackId: null,
        clientId: 'worker',
        clientHost: '/10.0.0.1',
        subscribedTopicNames: ['orders'],
      }),
      shareRecords.record('target', ids, { topicPartitions: partitions }),
      shareRecords.record('current', ids, {
        memberEpoch: 2,
        previousMemberEpoch: 0,
        state: 0,
        assignedPartitions: partitions,
      }),
    ]
    for (const { key, value } of records) machine.replay(decodeGroupRecord(key, value)!, { offset: 0, producerId: -1 })
  }
  machine.step({ type: 'loaded', wallTimeMs: 0 }, 0)
  const real = heapBytes() - before
  assert.equal(machine.groups.size, 1000)
  assert.ok(account.bytes > 0.8 * real && account.bytes < 1.4 * real, `${real} bytes, counted ${account.bytes}`)
})
