import assert from 'node:assert/strict'
import { test } from 'node:test'
import { withFormerContent } from '#src/serde/registry/state/content.js'
import { encodeKey } from '#src/serde/registry/stored/encode.js'
import type { RegistryRecord } from '#src/serde/registry/stored/records.js'
import { planSchemaChanges } from '#src/tools/mirror/schema-changes.js'
import { replayRecords, toSchemaRecord } from '#src/tools/transfer/schema-merge.js'
import { recordsOf } from './schema-words.js'

function wordOf(record: RegistryRecord): string[] {
  if (record.type === 'UNKNOWN') return [`?${record.key}=${record.value}`]
  if (record.type === 'CONFIG') return [`${record.subject ?? ''}=${record.value?.compatibilityLevel ?? null}`]
  if (record.type !== 'SCHEMA') return []
  const { id, schema, deleted } = record.value!
  return [`${record.subject}/${record.version}=${id}:${schema}${deleted ? '-' : ''}`]
}

/**
 * Checks one plan per row. A row has the source's records, the records already mirrored to the target, the target's own
 * records, and the expected plan.
 */
function expectPlans(rows: readonly (readonly [string, string, string, string])[], isFromTopic = true): void {
  for (const [ofSource, mirrored, own, expected] of rows) {
    const keys = recordsOf(mirrored).map(encodeKey)
    const [source, target] = [ofSource, `${mirrored} ${own}`].map(words => replayRecords(recordsOf(words)))
    const plan = planSchemaChanges(source!, target!, record => keys.includes(encodeKey(record)), isFromTopic)
    const words = [...plan.records.flatMap(wordOf), ...plan.problems.map(() => 'problem'), ...plan.notes]
    assert.equal(words.join(' '), expected, `${ofSource} | ${mirrored} | ${own}`)
  }
}

test('only mirrored versions follow deletions, and not those of a source that has lost its schemas', () => {
  expectPlans([
    ['a/1=1:x', '', '', 'a/1=1:x'],
    ['a/1=1:x', 'a/1=1:x', '', ''],
    ['a/1=1:x-', 'a/1=1:x', '', 'a/1=1:x-'],
    ['a/1=1:x', 'a/1=1:x-', '', 'a/1=1:x'],
    ['a/1=1:x-', '', 'a/1=1:x', ''],
    ['b/1=2:y', 'a/1=1:x b/1=2:y', '', 'a/1=1:x-'],
    ['a/1=2:y', 'a/1=1:x', '', 'a/1=1:x- a/1=2:y'],
    ['a/1=2:y', '', 'a/1=1:x', 'problem'],
    ['b/1=1:y', 'a/1=1:x', '', 'problem'],
    ['b/1=1:y', 'b/1=1:y a/1=2:x', '', ''],
  ])
})

test('configs are followed unless they would apply to schemas of the target, or replace its own', () => {
  expectPlans([
    ['a=FULL', '', '', 'a=FULL'],
    ['a=FULL', 'a=FULL', '', ''],
    ['a=FULL', 'a=NONE', '', 'a=FULL'],
    ['a=FULL', '', 'a=FULL', ''],
    ['a=FULL', '', 'a=NONE', 'problem'],
    ['', '', 'a=NONE', ''],
    ['', 'a=NONE', '', 'a=null'],
    ['a=FULL', '', 'a/1=1:x', ''],
    ['a=FULL', '', 'b/1=1:x', 'a=FULL'],
    ['a=FULL', 'a/1=1:x', '', 'a=FULL'],
    ['a=FULL a/1=1:x', '', 'a/1=1:x', 'a=FULL'],
    [':.__GLOBAL:=FULL', '', 'b/1=1:x', ''],
    ['', 'a=NONE a/1=1:x', '', ''],
    ['a=FULL', 'a=NONE a/1=1:x', '', 'a=FULL'],
    ['a/1=1:x', 'a=NONE a/1=1:x', '', 'a=null'],
  ])
})

test('a copied config keeps what its subject inherits in the target, unless the target has that config already', () => {
  const source = replayRecords(recordsOf('a=FULL'))
  for (const [own, isMirrored, count] of [
    ['', false, 1],
    ['a=FULL', true, 1],
    ['a=FULL', false, 0],
  ] as const) {
    const target = replayRecords([{ type: 'CONFIG', subject: null, value: { normalize: true } }, ...recordsOf(own)])
    const plan = planSchemaChanges(source, target, one => isMirrored && 'subject' in one && one.subject === 'a')
    const values = plan.records.flatMap(one => (one.type === 'CONFIG' ? one.value : []))
    const expected = Array(count).fill({ compatibilityLevel: 'FULL', normalize: true })
    assert.deepEqual([values, plan.notes.length, plan.problems], [expected, count, []])
  }
})

test('records of unknown types are followed from a topic, for subjects with the same history', () => {
  expectPlans([
    ['?a=1', '', '', '?a=1'],
    ['?a=1', '', 'a/1=1:x', ''],
    ['?a=1', '?a=1', '', ''],
    ['?a=2', '?a=1', '', '?a=2'],
    ['?a=2', '', '?a=1', ''],
    ['?b=1', '?a=1 ?b=1', '', '?a=null'],
    ['b/1=1:x', '?a=1 b/1=1:x', '', '?a=null'],
    ['', '?a=1', '', ''],
  ])
  expectPlans([['b/1=1:x', '?a=1 b/1=1:x', '', '']], false)
})

test('a version is completed only if it lacks just what Ottla 0.10.0 has dropped', () => {
  const source = replayRecords(recordsOf('a/1=1:x+'))
  const former = withFormerContent(source.version('a', 1)!)
  for (const [present, isCompleted] of [
    [former, true],
    [{ ...former, schema: 'y' }, false],
  ] as const) {
    const { records } = planSchemaChanges(source, replayRecords([toSchemaRecord(present)]), () => true)
    assert.deepEqual(records.flatMap(wordOf), isCompleted ? ['a/1=1:x'] : [])
  }
})
