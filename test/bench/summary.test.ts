import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { omitRepeatedNames } from './cells.js'
import { judge, listLosses, PAGE, RESULTS, replaceBetween, summarize } from './summary.js'
import { formatPageTable, formatTable, row } from './table.js'

const results = readFileSync(RESULTS, 'utf8')

/** Gives every metric these values for Ottla and Kafka, and returns the metrics that are listed as wins for Kafka. */
function findLosses(ottla: number, kafka: number): string[] {
  const values = new Map(Object.entries({ Ottla: ottla, Kafka: kafka }))
  const units = Object.entries({ 'per CPU second': 'MiB', p99: 'ms', 'idle memory': 'MiB' })
  const table = formatPageTable(units.map(([name, unit]) => ({ work: 'fetch', figure: { name, unit }, values })))
  return (
    listLosses(`## One broker\n${omitRepeatedNames(table)}`).match(
      /(?<=^\| \[One broker\]\(#one-broker\) \| fetch \| )[^,]+/gm,
    ) ?? []
  )
}

test('Kafka wins with more work or lower costs, unless the ratio is within the noise', () => {
  assert.deepEqual(findLosses(100, 200), ['per CPU second'])
  assert.deepEqual(findLosses(400, 100), ['p99', 'idle memory'])
  assert.deepEqual(findLosses(200, 100), ['idle memory'])
  assert.deepEqual(findLosses(100, 120), [])
  assert.deepEqual(findLosses(120, 100), [])
})

test('a large difference of a p99 is no tie, even if it is within the noise', () => {
  assert.equal(judge('p99', '0.36'), 'maybe Kafka')
  assert.equal(judge('p99', '2.96'), 'maybe Ottla')
  assert.equal(judge('p99', '0.93'), 'tie')
})

test('a table with rounds has the median of their ratios, and no ratio for a neutral figure', () => {
  const rounds = new Map(Object.entries({ Ottla: [1, 4, 9], Kafka: [2, 1, 3], Earlier: [1, 2, 6] }))
  const rows = [
    { name: 'throughput', unit: 'MiB/s' },
    { name: 'in use', unit: 'cores', isNeutral: true },
  ].map(figure => ({ ...row('produce', figure, rounds), rounds }))
  assert.deepEqual(formatTable(rows).split('\n').slice(2), [
    '| produce | throughput, MiB/s | 4.00 | 2.00 | 3.00 | Ottla | 0.50, 4.00, 3.00 | 2.00 | 1.50 | 1.00, 2.00, 1.50 |',
    '| produce | in use, cores | 4.00 | 2.00 |  |  |  | 2.00 |  |  |',
  ])
})

test('the page names a work once, and has no earlier version, single rounds or neutral figures', () => {
  const rounds = new Map(Object.entries({ Ottla: [1, 4, 9], Kafka: [2, 1, 3], Earlier: [1, 2, 6] }))
  const rows = [
    { name: 'throughput', unit: 'MiB/s' },
    { name: 'in use', unit: 'cores', isNeutral: true },
    { name: 'p50', unit: 'ms' },
  ].map(figure => ({ ...row('produce', figure, rounds), rounds }))
  assert.deepEqual(omitRepeatedNames(formatPageTable(rows)).split('\n').slice(2), [
    '| produce | throughput, MiB/s | 4.00 | 2.00 | 3.00 |',
    '|  | p50, ms | 4.00 | 2.00 | 0.33 (**Kafka**) |',
  ])
})

test('a table replaces only the text between its markers, and is refused without them', () => {
  const page = 'start\n<!-- one -->\nold\n<!-- /one -->\nend\n'
  assert.equal(replaceBetween(page, 'one', '$& new'), 'start\n<!-- one -->\n$& new\n<!-- /one -->\nend\n')
  assert.throws(() => replaceBetween(page, 'two', ''), /no marker "two"/)
})

test('the summary and its chart have the figures of the full tables', () => {
  for (const [file, content] of summarize(results)) {
    if (process.env.UPDATE === '1') writeFileSync(file, content)
    assert.equal(readFileSync(file, 'utf8'), content, `${file} is out of date: UPDATE=1 npm test -- bench/summary`)
  }
})

test('the summary explains each section in which Kafka wins', () => {
  const page = readFileSync(PAGE, 'utf8')
  const anchors = listLosses(results).match(/(?<=\]\()#[\w-]+/g) ?? []
  assert.deepEqual(
    anchors.filter(anchor => !page.includes(`RESULTS.md${anchor})`)),
    [],
  )
})
