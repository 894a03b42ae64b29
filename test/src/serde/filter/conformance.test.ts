import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { actualResult, expectedResult, findMissingFeature, loadCases } from './cel-cases.js'
import { DIFFERENCES } from './cel-differences.js'

const all = loadCases()
const cases = all.filter(one => findMissingFeature(one) === undefined)
const listed = Object.values(DIFFERENCES).flatMap(results => Object.entries(results))

test("filters give the results of CEL's conformance cases, except for exactly the listed differences", () => {
  const differing = cases.filter(one => actualResult(one) !== expectedResult(one))
  assert.deepEqual(differing.map(one => [one.name, actualResult(one)]).sort(), listed.toSorted())
})

test('the manual has each difference, and the number of cases', () => {
  const section = /^## Differences from CEL(.*?)^## /ms.exec(readFileSync('docs/reference/filters.md', 'utf8'))![1]!
  const subjects = [...section.matchAll(/^\| (.+?) \|/gm)].slice(1).map(([, subject]) => subject)
  assert.deepEqual(subjects.sort(), Object.keys(DIFFERENCES).sort())
  const counts = section
    .split('|')[0]!
    .replaceAll(',', '')
    .match(/\d{3,}/g)!
  assert.deepEqual(counts.map(Number), [all.length, cases.length, cases.length - listed.length, listed.length])
})
