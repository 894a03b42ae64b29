import assert from 'node:assert/strict'
import { test } from 'node:test'
import { prevailingDemotion } from '#src/kafka-client/admin/brokers.js'
import { demotionOf } from '../../../support/fixtures/demotions.js'

test('a demotion that only one of three brokers reports is stale', () => {
  assert.equal(prevailingDemotion([demotionOf(3), null, null]), null)
})

test('a demotion that one of two brokers reports counts', () => {
  assert.equal(prevailingDemotion([null, demotionOf(3)])?.brokerId, 3)
})
