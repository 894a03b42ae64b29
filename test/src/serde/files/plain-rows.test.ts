import assert from 'node:assert/strict'
import { test } from 'node:test'
import { randomFor } from '../../../support/random.js'
import { read } from './read.js'

const KINDS = [
  ['0', '-7', '123456789012345', ''],
  ['1.5', '-0.25', '123456789.123456', '3'],
  ['true', 'false', ''],
  ['a', 'Jürgen 🙂', ' b ', 'C++', '', '7'],
  [''],
]
const ODD_CELLS = [
  ...['007', '1234567890123456', '1.', '1,5', '1.2345678', '1e5', '1.23457E+18', ' 1', 'TRUE', ' '],
  ...['""', '"a"', 'a"b', 'a\\b', '\x01', '\t', 'Total', 'id', 'a;b', 'x'.repeat(70_000)],
]

test('copied rows have the same values, errors and notes as rows that are converted cell by cell', async context => {
  const random = randomFor(context)
  let copied = 0
  for (let round = 0; round < 500; round++) {
    const delimiter = random.pick([',', ';', '\t', '|'])
    const names = ['id', 'größe', 'a\\b', random.pick(['c', 'c', 'c.d', ''])].slice(0, 1 + random.below(4))
    const kinds = names.map(() => random.pick(KINDS))
    const rowOf = (oddPercent: number) =>
      kinds.map(kind => random.pick(random.below(100) < oddPercent ? ODD_CELLS : kind)).join(delimiter)
    const header = names.join(random.below(10) === 0 ? `${delimiter} ` : delimiter)
    // The types come from the first 256 KiB. Blank lines move the odd rows out of that sample.
    const padding = random.below(10) === 0 ? Array<string>(300).fill(' '.repeat(1000)) : []
    const rows = (length: number, oddPercent: number) => Array.from({ length }, () => rowOf(oddPercent))
    const text = [header, ...rows(10, 0), ...padding, ...rows(20, padding.length > 0 ? 30 : 2), header].join('\n')
    const options = {
      format: 'csv' as const,
      delimiter,
      nullCells: padding.length > 0 ? undefined : random.pick([undefined, 'unquoted', 'empty'] as const),
      decimalMark: random.pick([undefined, undefined, '.', ','] as const),
    }
    const outcomeOf = (isVerbatim: boolean) =>
      read(text, { ...options, isVerbatim: () => isVerbatim }).then(
        ({ records, values, notes }) => {
          copied += records.filter(one => typeof one !== 'string' && one.value instanceof Uint8Array).length
          return { values, notes }
        },
        (error: Error) => error.message,
      )
    assert.deepEqual(await outcomeOf(true), await outcomeOf(false))
  }
  assert.ok(copied > 1000)
})
