import assert from 'node:assert/strict'
import { test } from 'node:test'
import { gateUntilRegistered } from '#src/broker/registered-gate.js'
import type { MetadataDelta } from '#src/metadata/delta.js'
import type { MetadataRecord } from '#src/metadata/record.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import { brokerRecord } from '../../support/fixtures/metadata-records.js'

const NODE_ID = 3
const TOPIC_ID = 'A78Xluida82UFN_1nVoEXQ'
const OLD = 'TJXa0XITXixsmAHnNntN-g'
const OWN = 'BJK1yrnHmPJHWYl-9lLLRw'

function registration(incarnationId: string, brokerEpoch: number): MetadataRecord {
  return brokerRecord(NODE_ID, brokerEpoch, { incarnationId, fenced: true })
}

test('metadata is withheld until this process is registered, and is then delivered as a whole', () => {
  const heard: MetadataDelta[] = []
  const acting = { name: 'acting', onMetadata: (delta: MetadataDelta) => void heard.push(delta) }
  const [gated] = gateUntilRegistered(NODE_ID, OWN, [acting])
  const state = new MetadataState()
  const publish = (...records: MetadataRecord[]): void => {
    for (const record of records) state.replay(record)
    gated!.onMetadata(state.takeDelta(), state)
  }

  publish(registration(OLD, 9), { type: 'TopicRecord', version: 0, value: { name: 'topic', topicId: TOPIC_ID } })
  assert.equal(heard.length, 0)
  publish(registration(OWN, 39))
  assert.deepEqual([...heard[0]!.topics.keys()], [TOPIC_ID])
  publish({ type: 'RemoveTopicRecord', version: 0, value: { topicId: TOPIC_ID } })
  assert.equal(heard.length, 2)
  assert.equal(heard[1]!.fromSnapshot, false)
})
