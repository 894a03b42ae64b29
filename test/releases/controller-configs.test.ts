/** The ConfigRecords that the controller writes for itself. They stay in the metadata log. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hasDefaultMinIsr } from '#src/controller/topics/default-min-isr.js'
import { DEMOTION_OPTION, describeEvidence, parseDemotion } from '#src/metadata/demotion.js'
import { configRecord } from '#src/metadata/image-to-records.js'
import { growsUntil, hasDynamicMinIsr } from '#src/metadata/replica-marks.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import { wipeFindings } from '#src/tools/doctor/damage.js'

const OF_0_21 =
  '{"brokerId":3,"brokerEpoch":17,"holdMs":30000,"evidence":[{"from":1,"to":3,"kind":"silence","ms":2500},' +
  '{"from":2,"to":3,"kind":"lag","ms":2100}],"diskMs":1800}'
const OF_0_22 =
  '{"brokerId":3,"brokerEpoch":17,"holdMs":30000,"evidence":[{"from":3,"to":3,"kind":"lag","ms":2100}],"diskMs":0,' +
  '"keepsLeaders":true}'

test('a stored demotion of 0.21.0 keeps its name and its meaning', () => {
  const demotion = parseDemotion(OF_0_21)!
  assert.equal(DEMOTION_OPTION, 'sick.broker.state')
  assert.deepEqual(demotion, JSON.parse(OF_0_21))
  assert.deepEqual(describeEvidence(demotion), [
    'broker 1 got no answer from broker 3 for 2.5 s',
    'records on broker 2 waited 2.1 s for broker 3',
    'a disk operation of broker 3 took 1.8 s',
  ])
})

test('a stored demotion of 0.22.0 to 0.31.0 is read without its field keepsLeaders', () => {
  const { keepsLeaders, ...demotion } = JSON.parse(OF_0_22)
  assert.deepEqual(parseDemotion(OF_0_22), demotion)
})

const TOPIC_ID = 'MkU3OEVBNTcwNTJENDM2Qg'

test('a default minimum and a growth mark of 0.27.0 keep their meaning', () => {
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

test('the time of a wipe, as 0.29.0 stores it, is reported', () => {
  const [finding] = wipeFindings(new Map([['brokers.wiped.ms', '1800000000000']]), 1_800_000_120_000)
  assert.match(finding!.problem, /2 minutes ago/)
})
