import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadCompression } from '#protocol/records/compression/compression.js'
import { GROUP_KINDS } from './group-plan.js'
import { runSeed } from './run.js'

await loadCompression('zstd')

test('one broker keeps all invariants under faults, and the run is deterministic', async () => {
  const options = { nodes: 1, safetyMs: 3000, groups: [] }
  const first = await runSeed(1, options)
  assert.equal(first.failure, null, `npm run sim -- --seed 1 --nodes 1 --groups no: ${first.failure?.message}`)
  assert.ok(first.acknowledged > 0)
  const second = await runSeed(1, options)
  assert.equal(second.hash, first.hash)
  assert.equal(second.events, first.events)
})

test('three brokers keep all invariants under faults, and the run is deterministic', async () => {
  const options = { nodes: 3, safetyMs: 3000, faults: ['kill', 'power', 'isolate', 'pause'], tiered: false }
  const first = await runSeed(3, options)
  assert.equal(first.failure, null, `npm run sim -- --seed 3 --nodes 3: ${first.failure?.message}`)
  assert.ok(first.acknowledged > 0)
  const second = await runSeed(3, options)
  assert.equal(second.hash, first.hash)
  assert.equal(second.events, first.events)
})

test('groups of all kinds keep their invariants under faults, and the run is deterministic', async () => {
  const options = { nodes: 1, safetyMs: 3000, faults: ['kill', 'break a connection'], groups: GROUP_KINDS }
  const first = await runSeed(1, options)
  assert.equal(first.failure, null)
  for (const kind of GROUP_KINDS) assert.ok(first.coverage.counts.has(`${kind} group checked`), kind)
  assert.ok(first.coverage.counts.has('share record accepted'))
  assert.equal((await runSeed(1, options)).hash, first.hash)
})

test('tiered topics keep their invariants under faults, and the run is deterministic', async () => {
  const options = { nodes: 1, safetyMs: 4000, faults: ['crash during an upload', 'late store'], tiered: true }
  const first = await runSeed(3, options)
  assert.equal(first.failure, null)
  for (const what of ['tiered: remote read', 'tiered storage checked']) assert.ok(first.coverage.counts.has(what), what)
  assert.equal((await runSeed(3, options)).hash, first.hash)
})

test('an operator runs real commands, and the run is deterministic', async () => {
  const features = { groups: [], transactions: false, tiered: false, balance: false, drill: false }
  const options = { ...features, nodes: 3, safetyMs: 0, mistake: 'hasty-election' }
  const first = await runSeed(3, options)
  assert.equal(first.failure, null)
  assert.ok(first.coverage.counts.has('dropped records were set aside'))
  assert.equal((await runSeed(3, options)).hash, first.hash)
})

test('a cluster goes on while one node is cut off, and the run is deterministic', async () => {
  const options = { nodes: 3, safetyMs: 5000, sick: 'isolated' }
  const first = await runSeed(1, options)
  assert.equal(first.failure, null)
  assert.ok(first.coverage.counts.has('broker demoted'))
  assert.equal((await runSeed(1, options)).hash, first.hash)
})

test('different seeds give different runs', async () => {
  const options = { nodes: 1, safetyMs: 500, tiered: false }
  const one = await runSeed(11, options)
  const other = await runSeed(12, options)
  assert.notEqual(one.hash, other.hash)
})
