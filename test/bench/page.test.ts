import assert from 'node:assert/strict'
import { test } from 'node:test'
import { medianCells, replaceTable } from './page.js'
import { formatTable } from './table.js'

const PAGE = '<!-- kafka-wins -->\n<!-- /kafka-wins -->\n## One broker\n<!-- one -->\nold\n<!-- /one -->\nend\n'

function makeTable(ottla: number, kafka: number): string {
  const values = new Map(Object.entries({ Ottla: ottla, Kafka: kafka }))
  const units = Object.entries({ 'per CPU second': 'MiB', p99: 'ms', 'idle memory': 'MiB' })
  return formatTable(units.map(([name, unit]) => ({ work: 'fetch', figure: { name, unit }, values })))
}

test('the page lists the rows that Kafka wins, and forgets those of a replaced table', () => {
  const first = replaceTable(PAGE, 'one', makeTable(100, 200))
  assert.deepEqual(first.match(/^\| \[.*/gm), [
    '| [One broker](#one-broker) | fetch | per CPU second, MiB | 100 | 200 | 0.50 |',
  ])
  const second = replaceTable(first, 'one', makeTable(400, 100))
  assert.deepEqual(second.match(/^\| \[.*/gm), [
    '| [One broker](#one-broker) | fetch | p99, ms | 400 | 100 | 0.25 |',
    '| [One broker](#one-broker) | fetch | idle memory, MiB | 400 | 100 | 0.25 |',
  ])
  assert.ok(second.endsWith(`<!-- one -->\n${makeTable(400, 100)}\n<!-- /one -->\nend\n`))
})

test('the median of cells follows their numbers, not their text', async () => {
  const rounds = [
    ['9.5 s', '1,046 MiB'],
    ['66.8 s', '990 MiB'],
    ['10.1 s', '1,153 MiB'],
  ]
  assert.deepEqual(await medianCells(3, async () => rounds.pop()!), ['10.1 s', '1,046 MiB'])
})

test('a table without a marker is refused', () => {
  assert.throws(() => replaceTable(PAGE, 'two', ''), /no marker "two"/)
})
