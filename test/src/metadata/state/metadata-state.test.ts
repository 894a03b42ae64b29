import assert from 'node:assert/strict'
import { test } from 'node:test'
import { METADATA_RECORDS } from '#protocol/internal/metadata-records.js'
import { imageToRecords } from '#src/metadata/image-to-records.js'
import type { MetadataRecord, MetadataRecordType } from '#src/metadata/record.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import { exampleRecords, partitionChange, record } from '../examples.js'

const topicId = 'AAAAAAAAAAAAAAAAAAAABA'

function replayed(records: readonly MetadataRecord[]): MetadataState {
  const state = new MetadataState()
  for (const each of records) state.replay(each)
  return state
}

test('every type of metadata record can be replayed', () => {
  const used = new Set(exampleRecords().map(each => each.type))
  assert.deepEqual(
    METADATA_RECORDS.map(schema => schema.name).filter(name => !used.has(name as MetadataRecordType)),
    [],
  )
  const state = replayed(exampleRecords())
  assert.equal(state.topics.partition('t', 1)!.leader, 2)
  assert.deepEqual(
    [...state.topics.all()].map(topic => topic.name),
    ['t'],
  )
  assert.deepEqual([...state.cluster.brokers.keys()], [1])
  assert.deepEqual([...state.cluster.controllers.keys()], [1])
  assert.equal(state.configs.of(2, 't').get('retention.ms'), '5')
  assert.deepEqual(
    [...state.clientQuotas.all()].map(entry => [...entry.quotas]),
    [[['producer_byte_rate', 10]]],
  )
  assert.equal(state.producerIds.nextProducerId, 2000)
  assert.equal(state.acls.entries.size, 1)
  assert.deepEqual([...state.scram.users(1).keys()], ['u'])
  assert.deepEqual([...state.delegationTokens.tokens.keys()], ['kept'])
})

test('an unknown record is an error', () => {
  const unknown = { type: 'FutureRecord', version: 0, value: {} } as unknown as MetadataRecord
  assert.throws(() => new MetadataState().replay(unknown), {
    message: "metadata record of unknown type 'FutureRecord'",
  })
})

/** Records that contradict the current state. */
const misfits: readonly (readonly [MetadataRecord, RegExp])[] = [
  [record('RemoveTopicRecord', { topicId }), /does not exist/],
  [record('ClearElrRecord', { topicName: 'nope' }), /does not exist/],
  [record('UnregisterBrokerRecord', { brokerId: 9, brokerEpoch: 1 }), /broker 9, which is not registered/],
  [record('FenceBrokerRecord', { id: 9, epoch: 1 }), /broker 9, which is not registered/],
  [record('UnregisterControllerRecord', { controllerId: 9 }), /controller 9, which is not registered/],
  [record('RemoveAccessControlEntryRecord', { id: topicId }), /does not exist/],
  [record('RemoveUserScramCredentialRecord', { name: 'x', mechanism: 1 }), /does not exist/],
  [record('RemoveDelegationTokenRecord', { tokenId: 'x' }), /does not exist/],
  [record('ConfigRecord', { resourceType: 3, resourceName: '', name: 'a', value: 'b' }), /unknown type 3/],
  [record('FeatureLevelRecord', { name: 'metadata.version', featureLevel: 6 }), /older than 7/],
  [record('EndTransactionRecord', {}), /without an open metadata transaction/],
  [record('AbortTransactionRecord', { reason: null }), /without an open metadata transaction/],
]

for (const [misfit, message] of misfits) {
  test(`an inconsistent ${misfit.type} ${JSON.stringify(misfit.value)} is an error`, () => {
    assert.throws(() => new MetadataState().replay(misfit), message)
  })
}

test('an old epoch of a broker does not change its registration', () => {
  const state = replayed(exampleRecords())
  const change = { brokerId: 1, brokerEpoch: 4, fenced: 1, inControlledShutdown: 0, logDirs: [], cordonedLogDirs: null }
  assert.throws(
    () => state.replay(record('BrokerRegistrationChangeRecord', change, 3)),
    /has epoch 4, but the broker's epoch is 5/,
  )
})

test('a transaction is visible when it ends, and never if it is aborted', () => {
  const state = new MetadataState()
  const name = (text: string) =>
    record('TopicRecord', { name: text, topicId: Buffer.from(text.padEnd(16)).toString('base64url') })
  state.replay(record('BeginTransactionRecord', { name: null }))
  state.replay(name('a'))
  assert.deepEqual([state.inTransaction, state.topics.topicCount], [true, 0])
  assert.throws(
    () => state.replay(record('BeginTransactionRecord', { name: null })),
    /during an open metadata transaction/,
  )
  state.replay(record('EndTransactionRecord', {}))
  assert.deepEqual([state.inTransaction, state.topics.topicCount], [false, 1])
  state.replay(record('BeginTransactionRecord', { name: null }))
  state.replay(name('b'))
  state.replay(record('AbortTransactionRecord', { reason: null }))
  assert.deepEqual(state.topics.sortedNames(), ['a'])
})

test('bytes of a record are copied, even during a transaction', () => {
  for (const isOpen of [false, true]) {
    const state = new MetadataState()
    const bytes = Buffer.from('salt')
    if (isOpen) state.replay(record('BeginTransactionRecord', { name: null }))
    const value = { name: 'u', mechanism: 1, salt: bytes, storedKey: bytes, serverKey: bytes, iterations: 4096 }
    state.replay(record('UserScramCredentialRecord', value))
    bytes.fill(0)
    if (isOpen) state.replay(record('EndTransactionRecord', {}))
    assert.equal(Buffer.from(state.scram.credential(1, 'u')!.salt).toString(), 'salt')
  }
})

test('a step returns its changes, and earlier entries stay unchanged', () => {
  const state = replayed(exampleRecords())
  const first = state.takeDelta()
  assert.deepEqual(
    [...first.topics.values()].map(({ name, before, partitions }) => [name, before, partitions]),
    [['t', null, [0, 1, 2]]],
  )
  assert.deepEqual(first.configs, [
    { type: 2, name: 't' },
    { type: 4, name: '' },
    { type: 2, name: 'gone' },
  ])
  const before = state.topics.byName('t')!
  const text = JSON.stringify(before)
  state.replay(record('PartitionChangeRecord', partitionChange(before.id, 1, { leader: 1 }), 2))
  state.replay(record('ConfigRecord', { resourceType: 2, resourceName: 't', name: 'retention.ms', value: null }))
  const second = state.takeDelta()
  const after = state.topics.byName('t')!
  const [changed] = second.topics.values()
  assert.deepEqual([changed!.before, changed!.after, changed!.partitions], [before, after, [1]])
  assert.equal(JSON.stringify(before), text)
  assert.equal(before.partitions[0], after.partitions[0])
  assert.deepEqual([after.partitions[1]!.leader, after.partitions[1]!.leaderEpoch], [1, 9])
  assert.deepEqual(second.configs, [{ type: 2, name: 't' }])
  assert.deepEqual(state.takeDelta().topics.size, 0)
})

test('a topic created and deleted in one step is no change', () => {
  const state = new MetadataState()
  state.replay(record('TopicRecord', { name: 't', topicId }))
  state.replay(record('RemoveTopicRecord', { topicId }))
  assert.equal(state.takeDelta().topics.size, 0)
})

test('a topic deleted and created again in one step appears twice', () => {
  const state = new MetadataState()
  state.replay(record('TopicRecord', { name: 't', topicId }))
  state.takeDelta()
  state.replay(record('RemoveTopicRecord', { topicId }))
  state.replay(record('TopicRecord', { name: 't', topicId: 'AAAAAAAAAAAAAAAAAAAABB' }))
  const changes = [...state.takeDelta().topics.values()]
  assert.deepEqual(
    changes.map(({ id, before, after }) => [id, before !== null, after !== null]),
    [
      [topicId, true, false],
      ['AAAAAAAAAAAAAAAAAAAABB', false, true],
    ],
  )
})

test('the change number changes only with visible changes', () => {
  const state = new MetadataState()
  state.replay(record('NoOpRecord', {}))
  state.takeDelta()
  assert.equal(state.changeNumber, 0)
  state.replay(record('TopicRecord', { name: 't', topicId }))
  state.takeDelta()
  assert.equal(state.changeNumber, 1)
})

test('decreasing offsets are a bug', () => {
  const state = new MetadataState()
  state.setPosition(7, 3)
  assert.throws(() => state.setPosition(6, 3), /replay is deterministic/)
  assert.throws(() => state.setPosition(8, 2), /replay is deterministic/)
})

test('a copy is independent', () => {
  const state = replayed(exampleRecords())
  state.setPosition(7, 3)
  state.takeDelta()
  const copy = state.copy()
  assert.deepEqual([...imageToRecords(copy)], [...imageToRecords(state)])
  assert.deepEqual([copy.offset, copy.epoch], [7, 3])
  copy.replay(record('RemoveTopicRecord', { topicId: state.topics.byName('t')!.id }))
  assert.deepEqual([copy.topics.topicCount, state.topics.topicCount], [0, 1])
  assert.equal(state.configs.of(2, 't').size, 2)
})

test('topic names that differ only in dots and underscores are found', () => {
  const state = new MetadataState()
  for (const [i, name] of ['a.b', 'plain', 'x_y'].entries()) {
    state.replay(record('TopicRecord', { name, topicId: `AAAAAAAAAAAAAAAAAAAAB${'ABC'[i]}` }))
  }
  const found = ['a_b', 'a.b', 'plain', 'x.y', 'x_y', 'none'].map(name => state.topics.collidingName(name))
  assert.deepEqual(found, ['a.b', undefined, undefined, 'x_y', undefined, undefined])
  assert.equal(state.copy().topics.collidingName('a_b'), 'a.b')
})
