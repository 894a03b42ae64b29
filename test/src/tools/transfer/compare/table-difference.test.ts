import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { LogEntry } from '#src/tools/transfer/compare/log-entries.js'
import { TableDifference } from '#src/tools/transfer/compare/table-difference.js'

const SIDES = {
  c: 'copy',
  o: 'original',
  b: 'both',
  a: 'copy again',
  C: 'later in copy',
  O: 'later in original',
} as const
const KINDS = ['extra', 'lacking', 'deleted', 'undeleted'] as const

/**
 * Feeds the records of one key to a `TableDifference`, which compares a compacted log with its copy. A word such as
 * `c0=` has three parts:
 *
 * - a letter from `SIDES`, which says in which log the record was found
 * - the record's offset
 * - `=` for a value, `-` for a tombstone, `+` for a transactional value, or the name of a transaction marker
 *
 * The word `|` ends one pass over the logs.
 */
function follow(words: string, isCopyCompacted = true, budget = { left: 9 }, keyOf = (_: number) => 'k') {
  const table = new TableDifference(budget, isCopyCompacted)
  for (const word of words.split(' ')) {
    const [offset, what] = [Number(word[1]), word.slice(2)]
    const record = { offset, key: Buffer.from(keyOf(offset)), value: what === '-' ? null : Buffer.alloc(0) }
    const marker = what.length > 1 ? what.replace('LATE', 'COMMIT') : null
    const entry = { record, marker, producerId: '=-'.includes(what) ? null : 1 } as never as LogEntry
    if (word === '|') table.endPass()
    else table.add(entry, SIDES[word[0] as keyof typeof SIDES], what === 'LATE')
  }
  return table
}

test('a key differs until a committed record of both sides, or a later one of the side that lacks it', () => {
  const cases = {
    extra: ['c0=', 'c0+ b1COMMIT b2+ b3ABORT', 'c0+ b1COMMIT', 'c0= C1=', 'c0= b1+ b2ABORT', 'c0= a0='],
    lacking: ['o0=', 'o0= O1=', 'o0= o1+ |', 'c0= o1=', 'o1= a0='],
    deleted: ['o1-', 'o1- a1=', 'o2- a0= a1-', 'o1- a0+ |'],
    undeleted: ['o1- a0=', 'o2- a0+ a1COMMIT'],
    '': ['c0-', 'c0= b1=', 'c0+ b1LATE', 'c0+ |', 'c0= O1=', 'c0= o1+ |', 'o0= C1=', 'o0= b1+ b2LATE', 'o0= c1-'],
  }
  for (const [expected, all] of Object.entries(cases)) {
    for (const words of all) {
      assert.equal(KINDS.filter(kind => follow(words).tally(kind).count > 0).join(), expected, words)
    }
  }
  assert.equal(follow('o0= C1=', false).tally('lacking').count, 1)
  assert.equal([1, 2].map(start => follow('o1=').tally('lacking', start).count).join(), '1,0')
})

test('keys and waiting records use up the budget, and a table that overflows gives all of it back', () => {
  const use = (words: string) => {
    const budget = { left: 2 }
    const table = follow(words, true, budget, offset => `${'long'.repeat(8)}${offset}`)
    return `${budget.left} ${table.hasOverflowed} ${table.isEmpty}`
  }
  const all = ['b0+', 'o0= o1=', 'o0+ o1=', 'o0+ o1= o2= o3=', 'o0= o1= o2= o3=']
  assert.deepEqual(all.map(use), ['2 false true', '0 false false', '0 false false', '2 true true', '2 true true'])
})
