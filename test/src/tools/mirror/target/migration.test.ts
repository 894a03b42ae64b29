import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MirrorState, type StateChange } from '#src/tools/mirror/target/state.js'

const KNOWN = { kind: 'group-ahead', text: 'Known.', remedy: 'Wait.' } as const

function stateOf(...changes: object[]): MirrorState {
  const state = new MirrorState()
  for (const change of changes) state.replay(Buffer.from(JSON.stringify({ version: 1, change })))
  return state
}

test('sentences become problems, with their advice as the remedy, and outdated details are dropped', () => {
  const remedy = 'To give the copy up and start again, delete it.'
  const problems = ['Known. Wait.', 'Plain.', `Stopped. ${remedy}`]
  assert.deepEqual(stateOf({ problems, problemDetails: [KNOWN, { ...KNOWN, text: 'Outdated.' }] }).values, {
    problems: [KNOWN, { kind: 'other', text: 'Plain.' }, { kind: 'other', text: 'Stopped.', remedy }],
  })
})

test('a record may have only the sentences, only the details, or neither', () => {
  const old = { problems: ['Known. Wait.'] }
  assert.deepEqual(stateOf(old, { acls: [] }).problems, [{ kind: 'other', text: 'Known. Wait.' }])
  assert.deepEqual(stateOf(old, { problemDetails: [KNOWN] }).problems, [KNOWN])
  assert.deepEqual(stateOf({ problemDetails: [KNOWN] }, { problems: [] }).problems, [])
})

test('fields that were added later get their defaults', () => {
  const promotion = { isSettled: true, result: { missing: ['Old.'] } }
  assert.deepEqual(stateOf({ origin: {}, checkpoint: {}, heartbeat: {}, promotion }).values, {
    origin: { traits: {} },
    checkpoint: { openProducers: [], unprovenTables: [] },
    heartbeat: { isCatchingUp: false, waitsFor: [] },
    promotion: { isSettled: true, result: { groupsAhead: [], missing: [{ kind: 'other', text: 'Old.' }] } },
  })
})

test('records that a mirror was found to have skipped stay a loss', () => {
  const range = (startOffset: number, endOffset: number) => ({ missing: { startOffset, endOffset } })
  const rows = { a: { skippedBefore: 4 }, b: { skippedBefore: 4, ...range(6, 8) }, c: range(6, 8), gone: null }
  const state = stateOf({
    histories: Object.entries(rows),
    problemDetails: [{ kind: 'records-skipped', text: 'Lost.' }],
  })
  assert.deepEqual(Object.fromEntries(state.histories), { a: range(0, 4), b: range(0, 8), c: range(6, 8) })
  assert.deepEqual(state.problems, [{ kind: 'records-missing', text: 'Lost.' }])
})

test('problems are stored with their sentences, which the previous releases read after a rollback', () => {
  const change = { problems: [KNOWN], promotion: { result: { missing: [KNOWN] } } } as unknown as StateChange
  assert.deepEqual(JSON.parse(String(new MirrorState().encodeChange(change))).change, {
    problems: ['Known. Wait.'],
    problemDetails: [KNOWN],
    promotion: { result: { missing: ['Known. Wait.'], missingDetails: [KNOWN] } },
  })
})
