/** Values of the cluster config `sick.broker.state`, which stay in the metadata log. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DEMOTION_OPTION, describeEvidence, parseDemotion } from '#src/metadata/demotion.js'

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

test('a stored demotion of 0.22.0 leaves the broker its leaderships', () => {
  assert.deepEqual(parseDemotion(OF_0_22), JSON.parse(OF_0_22))
})
