/** Share groups in the group coordinator: members, descriptions, start offsets and deletion. */

import { buildBatch } from '#protocol/records/build.js'
import { allow } from '../../support/acls.js'
import { BARRIER } from './barriers.js'
import { configureGroup } from './requests.js'
import { setAcls } from './security/acls.js'
import { ask, inVersions, retryUntil, type Step, untilLed } from './step.js'

const timeoutMs = 10_000
const ONE = 'queue-one'
const THREE = 'queue-three'
const LATE = 'queue-late'
const MISSING = 'queue-missing'
/** The order of topics depends on their random ids. */
const sort = ['topicPartitions', 'topics']

/** Clients choose their member ids, so these are compared too. */
function beat(groupId: string, memberId: string, memberEpoch: number, fields: object = {}, more: Step = {}): Step {
  const request = { groupId, memberId, memberEpoch, ...fields }
  return { ...ask('ShareGroupHeartbeat', 1, request, more), ignore: ['topicId', ...(more.ignore ?? [])] }
}

const topics = (...subscribedTopicNames: string[]) => ({ subscribedTopicNames })

function describe(...groupIds: string[]): Step {
  return {
    ...ask('ShareGroupDescribe', 1, { groupIds, includeAuthorizedOperations: true }, { sort }),
    ignore: ['topicId'],
  }
}

function offsets(groupId: string, asked: Record<string, number[]> | null = null, more: Step = {}): Step {
  const topics = asked && Object.entries(asked).map(([topicName, partitions]) => ({ topicName, partitions }))
  return ask('DescribeShareGroupOffsets', 1, { groups: [{ groupId, topics }] }, { sort, ...more })
}

/** Waits until the group has state for so many topics, and for so many partitions of the last one. */
function untilInitialized(groupId: string, topicCount = 1, partitionCount = 1): Step {
  return offsets(
    groupId,
    null,
    retryUntil(`/groups/0/topics/${topicCount - 1}/partitions/${partitionCount - 1}/errorCode`, 0),
  )
}

function alter(groupId: string, ...changes: (readonly [topic: string, partition: number, offset: number])[]): Step {
  const topics = [...new Set(changes.map(([name]) => name))].map(topicName => ({
    topicName,
    partitions: changes
      .filter(([name]) => name === topicName)
      .map(([, partitionIndex, startOffset]) => ({ partitionIndex, startOffset })),
  }))
  return ask('AlterShareGroupOffsets', 0, { groupId, topics })
}

function deleteOffsets(groupId: string, ...names: string[]): Step {
  return ask('DeleteShareGroupOffsets', 0, { groupId, topics: names.map(topicName => ({ topicName })) })
}

const deleteGroups = (...groupsNames: string[]) => ask('DeleteGroups', 3, { groupsNames })

function commit(groupId: string, version = 9): Step {
  return ask('OffsetCommit', version, { groupId, topics: [{ name: ONE, partitions: [{ partitionIndex: 0 }] }] })
}

function configure(groupId: string, name: string, value: string): Step[] {
  return [...configureGroup(groupId, [{ name, configOperation: 0, value }]), BARRIER]
}

/** Waits for the coordinator of a new group, and lets it assign without a pause. */
function prepare(groupId: string, assignmentIntervalMs = 0): Step[] {
  return [
    ...configure(groupId, 'share.assignment.interval.ms', String(assignmentIntervalMs)),
    beat(groupId, 'a', 1, {}, retryUntil('/errorCode', 69)),
  ]
}

function createTopic(name: string, numPartitions: number): Step[] {
  const topics = [{ name, numPartitions, replicationFactor: 1 }]
  return [ask('CreateTopics', 7, { timeoutMs, topics }, { ignore: ['configs'] }), ...untilLed(name, numPartitions)]
}

function setUp(): Step[] {
  const found = retryUntil('/coordinators/0/errorCode', 0)
  return [
    ask('FindCoordinator', 6, { keyType: 0, coordinatorKeys: ['queue'] }, found),
    ask('FindCoordinator', 6, { keyType: 2, coordinatorKeys: ['queue:AAAAAAAAAAAAAAAAAAAAAQ:0'] }, found),
    ...createTopic(ONE, 1),
    ...createTopic(THREE, 3),
  ]
}

function invalidSteps(): Step[] {
  const g = 'queue-invalid'
  return [
    ...prepare(g),
    ...['', ' ', 'm'.repeat(37)].map(memberId => beat(g, memberId, 0, topics(ONE))),
    ...['', ' \t'].flatMap(blank => [beat(blank, 'a', 0, topics(ONE)), beat(g, 'a', 0, { rackId: blank })]),
    beat(g, 'a', 0, topics()),
    ...[0, -1, -2, 5].map(epoch => beat(g, 'a', epoch)),
    describe(),
    describe(g, '', g),
    ...['', g].flatMap(id => [offsets(id), offsets(id, {}), deleteOffsets(id, ONE), deleteOffsets(id)]),
    offsets(g, { [MISSING]: [0, 1], [THREE]: [2, 0] }),
    alter('', [ONE, 0, 0]),
    // From here on, it is a classic group.
    commit(g),
    ...[0, 1, -1].map(epoch => beat(g, 'a', epoch, topics(ONE))),
    describe(g),
    offsets(g),
    alter(g, [ONE, 0, 0]),
    deleteOffsets(g, ONE),
    deleteGroups(g),
  ]
}

function memberSteps(): Step[] {
  const g = 'queue-members'
  return [
    ...prepare(g),
    beat(g, 'a', 0, topics(ONE)),
    untilInitialized(g),
    describe(g),
    ...[2, 3, 2, 1, 4].map(epoch => beat(g, 'a', epoch)),
    beat(g, 'a', 3, topics(ONE, ONE)),
    beat(g, 'a', 0, topics(ONE)),
    beat(g, 'a', 3, { rackId: 'r' }),
    beat(g, 'a', 3, {}, { client: 'other' }),
    describe(g),
    beat(g, 'b', 3),
    beat(g, 'b', -1),
    beat(g, 'b', 0, topics(ONE)),
    describe(g),
    beat(g, 'a', 3),
    beat(g, 'c'.repeat(36), 0, topics(THREE, MISSING, '', 'not legal')),
    untilInitialized(g, 2),
    beat(g, 'c'.repeat(36), 5),
    beat(g, 'a', 4),
    describe(g),
    beat(g, 'b', 4, topics()),
    beat(g, 'b', -1),
    beat(g, 'c'.repeat(36), -1),
    describe(g),
    beat(g, 'a', 6, topics(THREE, ONE), { ignore: ['partitions'] }),
    ...configure(g, 'share.heartbeat.interval.ms', '7000'),
    beat(g, 'a', 10),
    alter(g, [ONE, 0, 0]),
    deleteOffsets(g, ONE),
    deleteGroups(g),
    ...otherProtocolSteps(g),
    beat(g, 'a', -1),
    describe(g),
    ...otherProtocolSteps(g),
    beat(g, 'a', 0, topics(THREE)),
    beat(g, 'a', -1),
    deleteGroups(g),
    describe(g),
    offsets(g),
    offsets(g, { [ONE]: [0] }),
    beat(g, 'a', 0, topics(MISSING)),
    beat(g, 'a', -1),
    deleteOffsets(g, ONE, MISSING),
    deleteGroups(g),
  ]
}

function otherProtocolSteps(groupId: string): Step[] {
  const member = { groupId, memberId: 'a', generationId: 10 }
  const protocols = [{ name: 'range', metadata: '' }]
  return [
    ask('JoinGroup', 9, { groupId, sessionTimeoutMs: 10_000, protocolType: 'consumer', protocols }),
    ask('SyncGroup', 5, member),
    ask('Heartbeat', 4, member),
    ask('LeaveGroup', 5, { groupId, members: [{ memberId: 'a' }] }),
    ...inVersions(5, 6, v => ask('DescribeGroups', v, { groups: [groupId] })),
    ...inVersions(8, 9, v => commit(groupId, v)),
    ask('OffsetFetch', 9, { groups: [{ groupId, topics: [{ name: ONE, partitionIndexes: [0] }] }] }),
    ask('OffsetDelete', 0, { groupId, topics: [{ name: ONE, partitions: [{ partitionIndex: 0 }] }] }),
    ask('ListGroups', 5, { typesFilter: ['Share'], statesFilter: ['stable'] }, { sort: ['groups'] }),
  ]
}

function intervalSteps(): Step[] {
  const g = 'queue-interval'
  return [
    ...prepare(g, 15_000),
    alter(g, [ONE, 0, 0]),
    untilInitialized(g),
    beat(g, 'a', 0, topics(ONE)),
    beat(g, 'b', 0, topics(ONE)),
    describe(g),
    beat(g, 'a', 2, topics(MISSING)),
    beat(g, 'a', 2, topics(ONE)),
    beat(g, 'a', -1),
    beat(g, 'b', -1),
    describe(g),
    ...configure(g, 'share.assignment.interval.ms', '0'),
    beat(g, 'b', 0, topics(ONE)),
    beat(g, 'b', -1),
    deleteGroups(g),
  ]
}

function topicChangeSteps(): Step[] {
  const g = 'queue-topics'
  const untilEpoch = (epoch: number) => beat(g, 'a', epoch - 1, {}, retryUntil('/memberEpoch', epoch))
  return [
    ...prepare(g),
    beat(g, 'a', 0, topics(LATE)),
    ...createTopic(LATE, 1),
    untilEpoch(3),
    untilInitialized(g),
    untilEpoch(4),
    ask('CreatePartitions', 3, { timeoutMs, topics: [{ name: LATE, count: 2, assignments: null }] }),
    ...untilLed(LATE, 2),
    untilEpoch(5),
    untilInitialized(g, 1, 2),
    untilEpoch(6),
    describe(g),
    ask('DeleteTopics', 5, { timeoutMs, topicNames: [LATE] }),
    offsets(g, null, retryUntil('/groups/0/topics', [])),
    { sleep: 300 },
    untilEpoch(7),
    describe(g),
    beat(g, 'a', -1),
    deleteGroups(g),
  ]
}

function offsetSteps(): Step[] {
  const g = 'queue-offsets'
  const batch = buildBatch({ records: Array.from({ length: 5 }, () => ({ timestamp: -1, key: null, value: null })) })
  const partitionData = [{ index: 0, records: { hex: batch.toString('hex') } }]
  return [
    ...prepare(g),
    ask('Produce', 9, { acks: -1, timeoutMs, topicData: [{ name: ONE, partitionData }] }),
    alter(g),
    describe(g),
    alter(g, [MISSING, 0, 0]),
    deleteOffsets(g, ONE),
    ...[0, 5, 99, -1, -7, 2].flatMap(offset => [alter(g, [ONE, 0, offset]), untilInitialized(g)]),
    offsets(g, null, { version: 0 }),
    offsets(g, { [ONE]: [0], [THREE]: [1], [MISSING]: [] }),
    deleteOffsets(g, THREE, MISSING),
    alter(g, [THREE, 1, 0], [MISSING, 0, 0], [THREE, 9, 0]),
    untilInitialized(g, 2),
    describe(g),
    deleteOffsets(g, MISSING, ONE),
    offsets(g),
    offsets(g, { [ONE]: [0] }),
    deleteOffsets(g, ONE),
    deleteOffsets(g),
    beat(g, 'a', 0, topics(THREE)),
    untilInitialized(g, 1, 3),
    beat(g, 'a', 0, topics(THREE)),
    beat(g, 'a', -1),
    deleteGroups(g, 'queue-invalid'),
    offsets(g, { [THREE]: [0, 1, 2] }),
  ]
}

const cleanUp = () => ask('DeleteTopics', 5, { timeoutMs, topicNames: [ONE, THREE] }, { sort: ['responses'] })

export function shareGroupSteps(): Step[] {
  return [
    ...setUp(),
    ...invalidSteps(),
    ...memberSteps(),
    ...intervalSteps(),
    ...topicChangeSteps(),
    ...offsetSteps(),
    cleanUp(),
  ]
}

/** For the secured brokers: a user who may use the group, but only one of its two topics. */
export function shareGroupAclSteps(): Step[] {
  const g = 'queue-guarded'
  const asAlice = (...steps: Step[]) => steps.map(step => ({ ...step, user: 'alice' }))
  const reads = [
    beat(g, 'b', 0, topics(ONE, THREE)),
    describe(g, 'queue-hidden'),
    offsets(g),
    offsets(g, { [THREE]: [0], [ONE]: [0] }),
  ]
  const changes = [
    alter(g, [ONE, 0, 0], [THREE, 0, 0], [MISSING, 0, 0]),
    { sleep: 300 },
    deleteOffsets(g, ONE, THREE),
    deleteGroups(g),
  ]
  return [
    ...setUp(),
    ...prepare(g),
    beat(g, 'a', 0, topics(ONE, THREE)),
    untilInitialized(g, 2),
    beat(g, 'a', 2, {}, { ignore: ['partitions'] }),
    ...asAlice(...reads, ...changes),
    ...setAcls([allow('alice', 'ALL', 'GROUP', g), allow('alice', 'READ', 'TOPIC', ONE)]),
    ...asAlice(...reads, beat(g, 'a', -1), describe(g), ...changes),
    ...setAcls([]),
    cleanUp(),
  ]
}
