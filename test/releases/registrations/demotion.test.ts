/**
 * `demotion.json` has the registrations of node 1 in base64, copied from the metadata logs of two versions. The commit
 * is the first that wrote the feature `ottla.demotion`. The broker's epoch is 11.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { allowsDemotion, demotionIn } from '#src/metadata/demotion.js'
import { configRecord } from '#src/metadata/image-to-records.js'
import { decodeFrame } from '#src/metadata/record-frame.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'

const SAMPLES = JSON.parse(readFileSync('test/releases/registrations/demotion.json', 'utf8'))
const DEMOTION = '{"brokerId":1,"brokerEpoch":11,"holdMs":0,"evidence":[],"diskMs":900}'

function replay(frame: Buffer): MetadataState {
  const state = new MetadataState()
  state.replay(decodeFrame(frame))
  return state
}

for (const [version, { broker, controller }] of Object.entries<{ broker: string; controller: string }>(SAMPLES)) {
  test(`the registrations of ${version} allow demotions, by the name of their feature`, () => {
    for (const sample of [broker, controller]) {
      const frame = Buffer.from(sample, 'base64')
      assert.equal(allowsDemotion(replay(frame)), true)
      frame.write('other', frame.indexOf('ottla.demotion'))
      assert.equal(allowsDemotion(replay(frame)), false)
    }
  })

  test(`a stored demotion is in force for a broker that ${version} has registered`, () => {
    const state = replay(Buffer.from(broker, 'base64'))
    state.replay(configRecord(4, '', 'sick.broker.state', DEMOTION))
    assert.deepEqual(demotionIn(state), JSON.parse(DEMOTION))
  })
}
