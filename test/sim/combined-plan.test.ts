import assert from 'node:assert/strict'
import { test } from 'node:test'
import { drawPlan, type Wanted } from './plan.js'

/** The options of a run whose seed decides everything. */
const DRAWN: Wanted = {
  nodes: null,
  faults: null,
  directories: null,
  transactions: null,
  groups: null,
  io: 'mixed',
  drill: null,
  balance: null,
  tiered: null,
  damage: null,
}

function combinedShare(choices: Partial<Wanted>): number {
  const plans = Array.from({ length: 64 }, (_, seed) => drawPlan(seed, { ...DRAWN, ...choices }))
  const combined = plans.filter(({ tiered, balance, transactions, directories, io }) => {
    const isQueued = io?.nodes.some(({ mode }) => mode === 'queued')
    return tiered && balance && transactions && directories.length > 1 && isQueued && io?.hasDrill
  })
  return combined.length / plans.length
}

test('a quarter of the seeds have all features, unless a choice rules one out', () => {
  assert.deepEqual([{}, { tiered: true, directories: 2 }].map(combinedShare), [0.25, 0.25])
  assert.equal(combinedShare({ tiered: true, balance: true }), 1)
  assert.deepEqual([{ balance: false }, { tiered: false }, { nodes: 5 }].map(combinedShare), [0, 0, 0])
})
