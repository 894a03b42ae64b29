import assert from 'node:assert/strict'
import { test } from 'node:test'
import { randomFor } from '../../../support/random.js'
import { read } from './read.js'
import { importCases } from './spreadsheets.js'

for (const [name, body] of importCases('test/vectors/spreadsheets')) test(name, body)

/** Reads a column `a`, whose cells are separated by spaces. */
async function column(cells: string, above = '') {
  const { values, notes } = await read(`n\ta\n${above}x\t${cells.replaceAll(' ', '\nx\t')}`, { format: 'csv' })
  return { values: values.map(value => JSON.parse(value!).a), notes: notes.join('\n') }
}

test('doubles are numbers, as programs print them', async () => {
  const columns = ['0.5 1e-05 2.5e-05', '1e-05 1e+16', '1.234e-05', '1.0E10 1.00E-05', '0.30000000000000004']
  for (const cells of [...columns, '1.000000000000000056e-01 5e-324']) {
    assert.deepEqual(await column(cells), { values: cells.split(' ').map(Number), notes: '' })
  }
})

test('a column that looks like numbers or booleans says why it is text', async () => {
  for (const cells of [
    ...[
      '1e5 12E3',
      '1e+999',
      '$5 -$1.50',
      '12% 7%',
      '1e-999',
      '+1.5 +2.5',
      '.5 .25',
      'nan inf 1.5',
      'NA NA 1',
      'NULL NULL true',
      'maybe true',
    ],
    ...['9007199254740993 1', '9876543210987654.32', '9.00719925474099E+015'],
  ]) {
    const { values, notes } = await column(cells)
    assert.deepEqual(values, cells.split(' '))
    assert.ok(notes.startsWith(`the column a is read as text, because ${values[0]} `), `${cells}: ${notes}`)
  }
  for (const cells of ['01067 80331', 'ink pen 7', 'NA EU', '2025-01-31', '10.0.0.1']) {
    assert.equal((await column(cells)).notes, '')
  }
})

test('a cell after the sample that does not get its type is noted once', async () => {
  const sample = (cell: string) => `${'x'.repeat(100_000)}\t${cell}\n`.repeat(3)
  assert.match((await column('1.5 2', sample(''))).notes, /^the column a .* first rows are empty; 1.5 stays text too$/)
  assert.match((await column('yes no', sample('true'))).notes, /^the column a has booleans, but yes stays text.*$/)
})

test('a random cell in a column of numbers keeps its value, or stays text', async context => {
  const random = randomFor(context)
  const digits = () => Array.from({ length: random.below(18) }, () => random.below(10)).join('')
  const cells = Array.from({ length: 3000 }, () => {
    return (
      `${random.pick(['', '', '-', '+'])}${digits()}${random.pick(['', '.', '.', '/', ':', '..'])}${digits()}` || '0'
    )
  })
  // The first rows fill the sample, so that the column has numbers.
  const sample = `${'x'.repeat(1000)}\t1.5\n`.repeat(300)
  const { values } = await read(`n\ta\n${sample}x\t${cells.join('\nx\t')}`, { format: 'csv' })
  for (const [at, cell] of cells.entries()) {
    const json = values[300 + at]!.slice('{"n":"x","a":'.length, -1)
    const isNumber = /^-?(0|[1-9]\d*)(\.\d+)?$/.test(cell)
    if (isNumber && cell.replace(/\D/g, '').length <= 15) assert.equal(json, cell)
    else if (!isNumber || !cell.includes('.')) assert.equal(json, `"${cell}"`)
    else assert.ok([cell, `"${cell}"`].includes(json), json)
  }
})
