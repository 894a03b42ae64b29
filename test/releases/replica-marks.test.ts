/** The ConfigRecords for replica defaults, as 0.26.0 writes them. They stay in the metadata log. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hasDefaultMinIsr } from '#src/controller/topics/default-min-isr.js'
import { configRecord } from '#src/metadata/image-to-records.js'
import { growsUntil, hasDynamicMinIsr } from '#src/metadata/replica-marks.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'

const TOPIC_ID = 'MkU3OEVBNTcwNTJENDM2Qg'

test('a stored default minimum and a growth mark keep their meaning', () => {
  const state = new MetadataState()
  state.replay(configRecord(2, 'orders', 'min.insync.replicas', '+2'))
  state.replay(configRecord(8, TOPIC_ID, 'ottla.grows.until', '1800000000000'))
  assert.equal(hasDefaultMinIsr(state.configs.of(2, 'orders')), true)
  assert.equal(growsUntil(state, TOPIC_ID), 1_800_000_000_000)
})

test("a cluster-wide minimum of 1 is a user's only with its mark", () => {
  const state = new MetadataState()
  state.replay(configRecord(4, '', 'min.insync.replicas', '1'))
  assert.equal(hasDynamicMinIsr(state), false)
  state.replay(configRecord(8, '', 'ottla.min.isr.configured', 'true'))
  assert.equal(hasDynamicMinIsr(state), true)
})
