import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildTable, HashTable, INTEGERS } from '#src/coordinator/group/assignors/java/hash-table.js'
import { tableAfter, times } from '../../../../../compat/assignors/cases.js'
import { randomTable } from '../../../../../compat/assignors/random-cases.js'
import { CASES, randomOf } from '../support.js'

test('a table has the keys of a set after the same operations', t => {
  const random = randomOf(t)
  for (const input of times(CASES, () => randomTable(random))) {
    const expected = new Set<number | string>()
    for (const [operation, key] of input.operations) expected[operation === 'delete' ? 'delete' : 'add'](key)
    assert.deepEqual(tableAfter(input).keys().sort(), [...expected].sort())
  }
})

test('keys come by slot, and addFirst puts a key before the others of its slot', () => {
  const table = buildTable(INTEGERS, [2, 17, 1])
  table.addFirst(33)
  assert.deepEqual(table.keys(), [33, 17, 1, 2])
})

test('keys with the same hash need a logarithmic number of comparisons', () => {
  let comparisons = 0
  const compare = (a: number, b: number) => {
    comparisons++
    return a - b
  }
  const table = new HashTable({ hash: () => 7, compare })
  for (let key = 0; key < 4096; key++) table.add(key)
  assert.ok(comparisons > 4096 && comparisons < 4096 * 50, `${comparisons} comparisons`)
})
