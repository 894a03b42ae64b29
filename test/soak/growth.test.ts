import assert from 'node:assert/strict'
import { test } from 'node:test'
import { growthPerRound } from './growth.js'

test('the growth is the rise of the floor in each round, whatever the peaks are', () => {
  assert.equal(growthPerRound([10, 12, 14, 16, 18, 20]), 2)
  assert.equal(growthPerRound([10, 90, 14, 70, 18, 99]), 2)
  assert.equal(growthPerRound([10, 30, 50, 10, 30, 50, 10, 30, 50]), 0)
  assert.equal(growthPerRound([10, 10, 10, 10, 10, 99]), 0)
  assert.equal(growthPerRound([10, 10, 10, 50, 50, 50]), 10)
})
