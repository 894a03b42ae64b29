import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { LogEntry } from '#src/tools/transfer/compare/log-entries.js'
import { type Pass, type RecordSide, TableDifference } from '#src/tools/transfer/compare/table-difference.js'

/** One event in the comparison of a compacted log with its copy. */
type Step = (table: TableDifference) => void

/** Returns the steps that report a record as found on this side. By default, all records have the same key. */
function foundIn(side: RecordSide | Pass) {
  const step = (offset: number, fields: object, { key = 'k', isTombstone = false, isLate = false } = {}): Step => {
    const record = { offset, key: Buffer.from(key), value: isTombstone ? null : Buffer.alloc(0) }
    return table => table.add({ record, marker: null, producerId: null, ...fields } as never as LogEntry, side, isLate)
  }
  return {
    value: (offset: number, key = 'k') => step(offset, {}, { key }),
    tombstone: (offset: number) => step(offset, {}, { isTombstone: true }),
    transactional: (offset: number, key = 'k') => step(offset, { producerId: 1 }, { key }),
    commit: (offset: number) => step(offset, { producerId: 1, marker: 'COMMIT' }),
    lateCommit: (offset: number) => step(offset, { producerId: 1, marker: 'COMMIT' }, { isLate: true }),
    abort: (offset: number) => step(offset, { producerId: 1, marker: 'ABORT' }),
  }
}

const copy = foundIn('copy')
const original = foundIn('original')
const both = foundIn('both')
const copyAgain = foundIn('copy again')
const laterInCopy = foundIn('later in copy')
const laterInOriginal = foundIn('later in original')
const endPass: Step = table => table.endPass()

function follow(steps: Step[], { isCopyCompacted = true, budget = { left: 9 } } = {}) {
  const table = new TableDifference(budget, isCopyCompacted)
  for (const step of steps) step(table)
  return table
}

const KINDS = ['extra', 'lacking', 'deleted', 'undeleted'] as const
const CASES = {
  extra: {
    'only the copy has its value': [copy.value(0)],
    'only the copy has its committed value': [copy.transactional(0), both.commit(1)],
    "the producer's next transaction is aborted": [
      copy.transactional(0),
      both.commit(1),
      both.transactional(2),
      both.abort(3),
    ],
    'only the copy has a later value': [copy.value(0), laterInCopy.value(1)],
    'the next value of both logs is aborted': [copy.value(0), both.transactional(1), both.abort(2)],
    'a second read finds the value again': [copy.value(0), copyAgain.value(0)],
  },
  lacking: {
    'only the original has its value': [original.value(0)],
    'only the original has a later value': [original.value(0), laterInOriginal.value(1)],
    'only the original has it, also in an open transaction': [original.value(0), original.transactional(1), endPass],
    'the copy has only an older value': [copy.value(0), original.value(1)],
    'a second read finds only an older value': [original.value(1), copyAgain.value(0)],
  },
  deleted: {
    'only the original has its tombstone': [original.tombstone(1)],
    "the copy's value is not older than the tombstone": [original.tombstone(1), copyAgain.value(1)],
    'the copy has an older tombstone': [original.tombstone(2), copyAgain.value(0), copyAgain.tombstone(1)],
    "the copy's value is in an open transaction": [original.tombstone(1), copyAgain.transactional(0), endPass],
  },
  undeleted: {
    'the copy keeps a value from before the tombstone': [original.tombstone(1), copyAgain.value(0)],
    'the copy keeps a committed value': [original.tombstone(2), copyAgain.transactional(0), copyAgain.commit(1)],
  },
  equal: {
    'only the copy has its tombstone': [copy.tombstone(0)],
    'both logs have its next value': [copy.value(0), both.value(1)],
    'the extra value is committed late': [copy.transactional(0), both.lateCommit(1)],
    'the extra value is in an open transaction': [copy.transactional(0), endPass],
    'the original replaces the extra value later': [copy.value(0), laterInOriginal.value(1)],
    'an open transaction may replace the extra value': [copy.value(0), original.transactional(1), endPass],
    'the copy replaces the lacking value later': [original.value(0), laterInCopy.value(1)],
    'a late commit replaces the lacking value': [original.value(0), both.transactional(1), both.lateCommit(2)],
    'the copy has a tombstone after the lacking value': [original.value(0), copy.tombstone(1)],
  },
}

for (const [expected, cases] of Object.entries(CASES)) {
  for (const [condition, steps] of Object.entries(cases)) {
    test(`a key is ${expected} if ${condition}`, () => {
      const table = follow(steps)
      for (const kind of KINDS) assert.equal(table.tally(kind).count, kind === expected ? 1 : 0, kind)
    })
  }
}

test('a later value does not explain a lacking one if the copy is not compacted', () => {
  const table = follow([original.value(0), laterInCopy.value(1)], { isCopyCompacted: false })
  assert.equal(table.tally('lacking').count, 1)
})

test('a tally leaves out the keys whose last record is before its start offset', () => {
  const table = follow([original.value(1)])
  assert.equal(table.tally('lacking', 1).count, 1)
  assert.equal(table.tally('lacking', 2).count, 0)
})

/** These keys are long enough to be hashed, and differ only at their ends. */
const longKey = (offset: number) => `${'long'.repeat(8)}${offset}`
const lackingKeys = (...offsets: number[]) => offsets.map(offset => original.value(offset, longKey(offset)))
const openTransaction = original.transactional(0, longKey(0))

function withBudgetOfTwo(steps: Step[]) {
  const budget = { left: 2 }
  const { hasOverflowed, isEmpty } = follow(steps, { budget })
  return { left: budget.left, hasOverflowed, isEmpty }
}

test('equal logs use none of the budget', () => {
  assert.deepEqual(withBudgetOfTwo([both.transactional(0)]), { left: 2, hasOverflowed: false, isEmpty: true })
})

test('keys that differ use up the budget, as do records that wait for a transaction', () => {
  const full = { left: 0, hasOverflowed: false, isEmpty: false }
  assert.deepEqual(withBudgetOfTwo(lackingKeys(0, 1)), full)
  assert.deepEqual(withBudgetOfTwo([openTransaction, ...lackingKeys(1)]), full)
})

test('a table that overflows gives its whole budget back, and takes no more records', () => {
  const overflowed = { left: 2, hasOverflowed: true, isEmpty: true }
  assert.deepEqual(withBudgetOfTwo(lackingKeys(0, 1, 2, 3)), overflowed)
  assert.deepEqual(withBudgetOfTwo([openTransaction, ...lackingKeys(1, 2, 3)]), overflowed)
})
