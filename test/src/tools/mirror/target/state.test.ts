import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type CutRow,
  isSameCut,
  isSameProgress,
  MirrorState,
  type ProgressRow,
  type StateChange,
} from '#src/tools/mirror/target/state.js'

function stateOf(change: StateChange): MirrorState {
  const state = new MirrorState()
  state.replay(state.encodeChange(change)!)
  return state
}

test('a change stores only the values and rows that differ', () => {
  const state = stateOf({ acls: ['a'], groupOptions: [['g', { a: '1' }]] })
  const same: StateChange[] = [{ acls: ['a'] }, { groupOptions: [['g', { a: '1' }]] }, { groupOptions: [['h', null]] }]
  for (const change of same) assert.equal(state.encodeChange(change), null)
  const rows = [null, {}, { a: '2' }, { a: null }, { a: '1', b: '1' }]
  const others = rows.map((row): StateChange => ({ groupOptions: [['g', row]] }))
  for (const change of [...others, { acls: [] }, { groupOptions: [['h', {}] as const] }]) {
    const stored = JSON.parse(String(state.encodeChange({ acls: ['a'], topics: [], ...change })))
    assert.deepEqual(stored, { version: 1, isSnapshot: false, change })
  }
})

test('an object differs from null in both directions', () => {
  const withRange = (missing: object | null) => ({ histories: [['t-0', { missing }]] }) as never as StateChange
  const [none, some] = [withRange(null), withRange({ startOffset: 1, endOffset: 2 })]
  assert.ok(stateOf(none).encodeChange(some) && stateOf(some).encodeChange(none))
})

test('a change keeps the rest of the state, and a snapshot replaces all of it', () => {
  const state = stateOf({ acls: ['a'], groupOptions: ['g', 'h'].map(group => [group, {}]) })
  state.replay(state.encodeChange({ problems: [], groupOptions: [['g', null]] })!)
  assert.deepEqual([state.values, [...state.groupOptions.keys()]], [{ acls: ['a'], problems: [] }, ['h']])
  const other = stateOf({ acls: ['b'], groupOptions: [['i', {}]] })
  state.replay(other.encodeSnapshot())
  assert.deepEqual(state, other)
})

test('a record of a newer version is told from one that no mirror has written', () => {
  const replay = (text: string) => () => new MirrorState().replay(Buffer.from(text))
  for (const text of ['', 'null', '{"version":1}', '{"version":0,"change":{}}', '{"version":"2","change":{}}']) {
    assert.throws(replay(text), /no mirror has written/, text)
  }
  assert.throws(replay('{"version":2,"change":{}}'), /has version 2, and needs a newer Ottla/)
})

/** The type of `changes` needs every field, so a new field cannot be forgotten in the comparison. */
function expectEachFieldCompared<Row>(
  isSame: (row: Row, old: Row | undefined) => boolean,
  row: Row,
  changes: Required<Omit<Row, 'topic' | 'partition'>>,
): void {
  assert.equal(isSame(row, structuredClone(row)), true)
  assert.equal(isSame(row, undefined), false)
  for (const [name, value] of Object.entries(changes)) assert.equal(isSame(row, { ...row, [name]: value }), false, name)
}

test('two cuts of a partition differ if any field does', () => {
  const row = { topic: 't', partition: 0, startOffset: 0, endOffset: 5, lateCommits: [3] }
  for (const lateCommits of [[4], [3, 4]])
    expectEachFieldCompared<CutRow>(isSameCut, row, { startOffset: 1, endOffset: 6, paddedEndOffset: 7, lateCommits })
})

test('two progress rows of a partition differ if any field does', () => {
  const row = { topic: 't', partition: 0, endOffset: 1, sourceEndOffset: 2, currentMs: null, stopped: null }
  const changes = { endOffset: 2, sourceEndOffset: 3, currentMs: 1, stopped: 'why' }
  expectEachFieldCompared<ProgressRow>(isSameProgress, row, changes)
})
