import assert from 'node:assert/strict'
import { test } from 'node:test'
import { imageToRecords } from '#src/metadata/image-to-records.js'
import type { MetadataRecord } from '#src/metadata/record.js'
import { decodeFrame, encodeFrame } from '#src/metadata/record-frame.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import { exampleRecords, exampleTopicId, record } from './examples.js'

function replayed(records: Iterable<MetadataRecord>): MetadataState {
  const state = new MetadataState()
  for (const each of records) state.replay(decodeFrame(encodeFrame(each)))
  return state
}

test("records are in the order of Kafka's snapshots", () => {
  const records = [...imageToRecords(replayed(exampleRecords()))]
  assert.deepEqual(
    records.map(({ type, version }) => `${type} ${version}`),
    [
      'FeatureLevelRecord 0',
      'FeatureLevelRecord 0',
      'RegisterBrokerRecord 4',
      'RegisterControllerRecord 0',
      'TopicRecord 0',
      'PartitionRecord 2',
      'PartitionRecord 2',
      'PartitionRecord 2',
      'ConfigRecord 0',
      'ConfigRecord 0',
      'ConfigRecord 0',
      'ClientQuotaRecord 0',
      'ProducerIdsRecord 0',
      'AccessControlEntryRecord 0',
      'UserScramCredentialRecord 0',
      'DelegationTokenRecord 0',
    ],
  )
  assert.deepEqual(records[0]!.value, { name: 'metadata.version', featureLevel: 33 })
  assert.deepEqual(records[12]!.value, { brokerId: -1, brokerEpoch: -1, nextProducerId: 2000 })
})

test('replaying the records recreates the image', () => {
  const records = [...imageToRecords(replayed(exampleRecords()))]
  assert.deepEqual([...imageToRecords(replayed(records))], records)
})

test('an empty image needs no records', () => {
  assert.deepEqual([...imageToRecords(new MetadataState())], [])
})

test('later changes of the image do not affect the records', () => {
  const state = replayed(exampleRecords())
  state.takeDelta()
  const expected = [...imageToRecords(state)]
  const later = imageToRecords(state)[Symbol.iterator]()
  const written = [later.next().value as MetadataRecord]
  state.replay(record('RemoveTopicRecord', { topicId: exampleTopicId }))
  state.replay(record('UnregisterBrokerRecord', { brokerId: 1, brokerEpoch: 5 }))
  for (let next = later.next(); next.done !== true; next = later.next()) written.push(next.value)
  assert.deepEqual(written, expected)
})

/** The parts of the example that each metadata.version supports. */
const levels: readonly (readonly [number, readonly string[]])[] = [
  [7, ['RegisterBrokerRecord 1', 'PartitionRecord 0']],
  [8, ['RegisterBrokerRecord 2', 'PartitionRecord 0']],
  [11, ['RegisterBrokerRecord 2', 'PartitionRecord 0', 'UserScramCredentialRecord 0']],
  [14, ['RegisterBrokerRecord 2', 'PartitionRecord 0', 'UserScramCredentialRecord 0', 'DelegationTokenRecord 0']],
  [
    15,
    [
      'RegisterBrokerRecord 2',
      'RegisterControllerRecord 0',
      'PartitionRecord 0',
      'UserScramCredentialRecord 0',
      'DelegationTokenRecord 0',
    ],
  ],
  [
    17,
    [
      'RegisterBrokerRecord 3',
      'RegisterControllerRecord 0',
      'PartitionRecord 1',
      'UserScramCredentialRecord 0',
      'DelegationTokenRecord 0',
    ],
  ],
]

const always = [
  'FeatureLevelRecord 0',
  'TopicRecord 0',
  'ConfigRecord 0',
  'ClientQuotaRecord 0',
  'ProducerIdsRecord 0',
  'AccessControlEntryRecord 0',
]

for (const [level, expected] of levels) {
  test(`at metadata.version ${level}, records contain only what it supports`, () => {
    const state = replayed(exampleRecords())
    state.replay(record('FeatureLevelRecord', { name: 'metadata.version', featureLevel: level }))
    const found = new Set([...imageToRecords(state)].map(({ type, version }) => `${type} ${version}`))
    assert.deepEqual(
      [...found].filter(each => !always.includes(each)),
      expected,
    )
    assert.equal(replayed(imageToRecords(state)).features.metadataVersion, level)
  })
}
