import assert from 'node:assert/strict'
import { test } from 'node:test'
import { GROUP_KINDS } from './group-plan.js'
import { runSeed } from './run.js'

/** Runs a seed twice, and checks that it passes with the same events both times. */
async function runTwice(seed: number, options: Parameters<typeof runSeed>[1]) {
  const first = await runSeed(seed, options)
  assert.equal(first.failure, null, `seed ${seed} with ${JSON.stringify(options)}: ${first.failure?.message}`)
  const second = await runSeed(seed, options)
  assert.deepEqual([second.hash, second.events], [first.hash, first.events])
  return first
}

test('one broker keeps all invariants under faults, and the run is deterministic', async () => {
  const options = { nodes: 1, safetyMs: 3000, groups: [] }
  const run = await runTwice(1, options)
  assert.ok(run.coverage.counts.has('validation: result overtook an earlier one of its producer'))
  assert.ok(run.acknowledged > 0)
})

test('three brokers keep all invariants under faults, and the run is deterministic', async () => {
  const options = { nodes: 3, safetyMs: 3000, faults: ['kill', 'power', 'isolate', 'pause'], tiered: false }
  const run = await runTwice(3, options)
  assert.ok(run.acknowledged > 0)
})

test('groups of all kinds keep their invariants under faults, and the run is deterministic', async () => {
  const options = { nodes: 1, safetyMs: 3000, faults: ['kill', 'break a connection'], groups: GROUP_KINDS }
  const run = await runTwice(1, options)
  for (const kind of GROUP_KINDS) assert.ok(run.coverage.counts.has(`${kind} group checked`), kind)
  assert.ok(run.coverage.counts.has('share record accepted'))
})

test('tiered topics keep their invariants under faults, and the run is deterministic', async () => {
  const options = { nodes: 1, safetyMs: 4000, faults: ['crash during an upload', 'late store'], tiered: true }
  const run = await runTwice(3, options)
  for (const what of ['tiered: remote read', 'tiered storage checked']) assert.ok(run.coverage.counts.has(what), what)
})

test('an operator runs real commands, and the run is deterministic', async () => {
  const features = { groups: [], transactions: false, tiered: false, balance: false, drill: false }
  const options = { ...features, nodes: 3, safetyMs: 0, mistake: 'hasty-election' }
  const run = await runTwice(3, options)
  assert.ok(run.coverage.counts.has('dropped records were set aside'))
})

test('a cluster goes on while one node is cut off, and the run is deterministic', async () => {
  const options = { nodes: 3, safetyMs: 5000, sick: 'isolated' }
  const run = await runTwice(1, options)
  assert.ok(run.coverage.counts.has('broker demoted'))
})

test('planned leader moves drop no record, and the run is deterministic', async () => {
  const run = await runTwice(1, { nodes: 3, moves: true })
  assert.ok(run.coverage.counts.has('moves: leader moved'))
})

test('a former controller that lost its SYN packets for five seconds reconnects before its session ends', async () => {
  const run = await runSeed(864, { sick: 'yes' })
  assert.equal(run.failure, null, run.failure?.message)
  assert.ok(run.coverage.counts.has('broker demoted'))
})

test('different seeds give different runs', async () => {
  const options = { nodes: 1, safetyMs: 500, tiered: false }
  const one = await runSeed(11, options)
  const other = await runSeed(12, options)
  assert.notEqual(one.hash, other.hash)
})
