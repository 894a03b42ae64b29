import { join } from '../groups.js'
import { ask, inVersions, type Step, untilLed } from '../step.js'
import { addOffsets, end, start, topicsOf, untilState } from './producer.js'

const TOPIC = 'txn-offsets'

interface CommitOptions {
  readonly epoch?: number
  readonly offset?: number
  readonly partition?: number
  readonly topic?: string
  readonly metadata?: string | null
  /** Changes the request. */
  readonly more?: object
}

/** TxnOffsetCommit of one partition. The group has the name of the transactional id. */
function commit(version: number, id: string, about: string, options: CommitOptions = {}): Step {
  const { epoch = 0, offset = 10, partition = 0, topic = TOPIC, metadata = 'note', more = {} } = options
  const name = version >= 6 ? { topicId: topic === TOPIC ? `$${TOPIC}` : 'AAAAAAAAAAAAAAAAAAABAA' } : { name: topic }
  const partitions = [{ partitionIndex: partition, committedOffset: offset, committedMetadata: metadata }]
  return ask(
    'TxnOffsetCommit',
    version,
    {
      transactionalId: id,
      groupId: id,
      producerId: `$${id}`,
      producerEpoch: epoch,
      topics: [{ ...name, partitions }],
      ...more,
    },
    { about },
  )
}

const read = (groupId: string, requireStable: boolean, partitionIndexes: readonly number[] = [0, 1]): Step =>
  ask('OffsetFetch', 7, { groupId, requireStable, topics: [{ name: TOPIC, partitionIndexes }] })

/** Waits until both brokers have loaded a group. */
const loaded = (groupId: string): Step =>
  ask('Heartbeat', 0, { groupId, generationId: 0, memberId: 'nobody' }, { retry: { pointer: '/errorCode', until: 25 } })

/** Offsets that become visible when a transaction is committed. */
export function offsetSteps(): Step[] {
  return [
    ask(
      'FindCoordinator',
      0,
      { key: 'ask' },
      { retry: { pointer: '/errorCode', until: 0 }, ignore: ['nodeId', 'errorMessage'] },
    ),
    ...topicsOf({ [TOPIC]: 3 }),
    ...untilLed(TOPIC, 3),
    ...inVersions(0, 6, lifeSteps),
    ...inVersions(0, 6, invalidSteps),
    ...inVersions(3, 6, memberSteps),
    ...pendingSteps(),
  ]
}

function lifeSteps(v: number): Step[] {
  const id = `offsets-${v}`
  const adds = v >= 5
  const [endVersion, next] = adds ? [5, 1] : [3, 0]
  return [
    loaded(id),
    start(id),
    commit(v, id, 'the group is not added'),
    ...(adds ? [] : [addOffsets(3, id, 0, id), commit(v, id, 'the group is added')]),
    commit(v, id, 'another partition', { partition: 1, offset: 11 }),
    commit(v, id, 'another offset', { offset: 12 }),
    read(id, true),
    read(id, false),
    end(endVersion, id, 0, 'commit'),
    untilState(id, 'CompleteCommit'),
    read(id, true),
    commit(v, id, 'after the end', { offset: 13 }),
    ...(adds ? [] : [addOffsets(3, id, 0, id)]),
    commit(v, id, 'the next transaction', { epoch: next, offset: 14 }),
    read(id, true),
    read(id, false),
    end(endVersion, id, next, 'abort'),
    untilState(id, 'CompleteAbort'),
    read(id, true),
  ]
}

function invalidSteps(v: number): Step[] {
  const id = `invalid-offsets-${v}`
  const named = (topic: string) => (v >= 6 ? { topicId: `$${TOPIC}` } : { name: topic })
  const at = (partitionIndex: number) => ({ partitionIndex, committedOffset: 1, committedMetadata: null })
  return [
    loaded(id),
    start(id),
    ...(v >= 5 ? [] : [addOffsets(3, id, 0, id)]),
    commit(v, id, 'an unknown topic', { topic: 'no-such-topic' }),
    commit(v, id, 'an unknown partition', { partition: 99 }),
    commit(v, id, 'a known and an unknown partition', {
      more: { topics: [{ ...named(TOPIC), partitions: [at(0), at(99), at(1)] }] },
    }),
    commit(v, id, 'a partition twice', { more: { topics: [{ ...named(TOPIC), partitions: [at(2), at(2)] }] } }),
    commit(v, id, 'no topics', { more: { topics: [] } }),
    commit(v, id, 'no partitions', { more: { topics: [{ ...named(TOPIC), partitions: [] }] } }),
    commit(v, id, 'a negative offset', { offset: -1 }),
    commit(v, id, 'no metadata', { metadata: null }),
    commit(v, id, 'metadata that is too long', { metadata: 'x'.repeat(4097) }),
    commit(v, id, 'a later epoch', { epoch: 5 }),
    commit(v, id, 'an unknown producer id', { more: { producerId: 999_999 } }),
    commit(v, id, 'an unknown transactional id', { more: { transactionalId: 'nobody' } }),
    commit(v, id, 'an empty transactional id', { more: { transactionalId: '' } }),
    commit(v, id, 'an empty group id', { more: { groupId: '' } }),
    read(id, true, [0, 1, 2]),
    end(3, id, 0, 'abort'),
    untilState(id, 'CompleteAbort'),
    read(id, true, [0, 1, 2]),
  ]
}

/** From version 3 on, consumers say which member commits. */
function memberSteps(v: number): Step[] {
  const id = `member-${v}`
  const save = `${id}-member`
  const as = (generation: number, memberId: string, more: object = {}) => ({
    more: { generationIdOrMemberEpoch: generation, memberId, ...more },
  })
  return [
    loaded(id),
    start(id),
    ...(v >= 5 ? [] : [addOffsets(3, id, 0, id)]),
    commit(v, id, 'a generation of a group that does not exist', as(1, 'nobody')),
    join(5, id, { groupInstanceId: 'one' }, { save: { [save]: '/memberId' } }),
    commit(v, id, 'the group waits for the assignment', as(1, `$${save}`)),
    ask('SyncGroup', 3, {
      groupId: id,
      generationId: 1,
      memberId: `$${save}`,
      assignments: [{ memberId: `$${save}`, assignment: { hex: '00' } }],
    }),
    commit(v, id, 'the member', as(1, `$${save}`)),
    commit(v, id, 'the member and its instance', as(1, `$${save}`, { groupInstanceId: 'one' })),
    commit(v, id, 'another instance', as(1, `$${save}`, { groupInstanceId: 'two' })),
    commit(v, id, 'a later generation', as(2, `$${save}`)),
    commit(v, id, 'an earlier generation', as(0, `$${save}`)),
    commit(v, id, 'an unknown member', as(1, 'nobody')),
    commit(v, id, 'a generation without member', as(1, '')),
    commit(v, id, 'a member without generation', as(-1, `$${save}`)),
    commit(v, id, 'neither member nor generation'),
    read(id, true),
    end(3, id, 0, 'commit'),
    untilState(id, 'CompleteCommit'),
    read(id, true),
  ]
}

/** Other requests for a group while its offsets are pending. */
function pendingSteps(): Step[] {
  const id = 'pending'
  const simple = (committedOffset: number) =>
    ask('OffsetCommit', 8, {
      groupId: id,
      generationIdOrMemberEpoch: -1,
      memberId: '',
      topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: 'simple' }] }],
    })
  const topics = [{ name: TOPIC, partitionIndexes: [0, 1] }]
  return [
    loaded(id),
    start(id),
    start('pending-too'),
    simple(5),
    commit(5, id, 'the first producer', { offset: 20 }),
    commit(5, 'pending-too', 'the second producer', { offset: 30, more: { groupId: id } }),
    simple(6),
    ...inVersions(7, 7, v => ask('OffsetFetch', v, { groupId: id, requireStable: true, topics })),
    ...inVersions(7, 7, v => ask('OffsetFetch', v, { groupId: id, requireStable: true, topics: null })),
    ...inVersions(8, 9, v => ask('OffsetFetch', v, { groups: [{ groupId: id, topics }], requireStable: true })),
    ...inVersions(8, 9, v => ask('OffsetFetch', v, { groups: [{ groupId: id, topics: null }], requireStable: true })),
    ...[[0, 1], null].map(partitionIndexes =>
      ask('OffsetFetch', 10, {
        groups: [{ groupId: id, topics: partitionIndexes && [{ topicId: `$${TOPIC}`, partitionIndexes }] }],
        requireStable: true,
      }),
    ),
    ask('OffsetDelete', 0, { groupId: id, topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0 }] }] }),
    read(id, true),
    read(id, false),
    ask('DeleteGroups', 2, { groupsNames: [id] }),
    read(id, true),
    end(5, 'pending-too', 0, 'commit'),
    untilState('pending-too', 'CompleteCommit'),
    read(id, true),
    read(id, false),
    end(5, id, 0, 'commit'),
    untilState(id, 'CompleteCommit'),
    read(id, true),
  ]
}
