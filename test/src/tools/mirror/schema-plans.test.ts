/** The records in these tests are written in the notation of schema-words.ts. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { withFormerContent } from '#src/serde/registry/state/content.js'
import type { SchemaVersion } from '#src/serde/registry/state/subject.js'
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

interface Registries {
  readonly source: string
  /** The target's records that the mirror has written. */
  readonly mirrored?: string
  /** The target's other records. */
  readonly own?: string
  readonly isFromTopic?: boolean
}

function plan({ source, mirrored = '', own = '', isFromTopic = true }: Registries) {
  const keys = recordsOf(mirrored).map(encodeKey)
  const { records, problems, notes } = planSchemaChanges(
    replayRecords(recordsOf(source)),
    replayRecords(recordsOf(`${mirrored} ${own}`)),
    record => keys.includes(encodeKey(record)),
    isFromTopic,
  )
  return { writes: records.flatMap(wordOf), problemCount: problems.length, notes }
}

const writes = (...words: string[]) => ({ writes: words, problemCount: 0, notes: [] })
const NO_CHANGE = writes()
const CONFLICT = { ...NO_CHANGE, problemCount: 1 }

test('a version is copied once', () => {
  assert.deepEqual(plan({ source: 'a/1=1:x' }), writes('a/1=1:x'))
  assert.deepEqual(plan({ source: 'a/1=1:x', mirrored: 'a/1=1:x' }), NO_CHANGE)
})

test('a mirrored version is deleted and restored with the source', () => {
  assert.deepEqual(plan({ source: 'a/1=1:x-', mirrored: 'a/1=1:x' }), writes('a/1=1:x-'))
  assert.deepEqual(plan({ source: 'a/1=1:x', mirrored: 'a/1=1:x-' }), writes('a/1=1:x'))
})

test("the target's own version is not deleted with the source's", () => {
  assert.deepEqual(plan({ source: 'a/1=1:x-', own: 'a/1=1:x' }), NO_CHANGE)
})

test('a version that the source has deleted permanently is only soft-deleted', () => {
  assert.deepEqual(plan({ source: 'b/1=2:y', mirrored: 'a/1=1:x b/1=2:y' }), writes('a/1=1:x-'))
})

test("a new version with the same number replaces a mirrored one, but not the target's own", () => {
  assert.deepEqual(plan({ source: 'a/1=2:y', mirrored: 'a/1=1:x' }), writes('a/1=1:x-', 'a/1=2:y'))
  assert.deepEqual(plan({ source: 'a/1=2:y', own: 'a/1=1:x' }), CONFLICT)
})

test('a source that has lost its schemas and counts ids from the start deletes no version', () => {
  assert.deepEqual(plan({ source: 'b/1=1:y', mirrored: 'a/1=1:x' }), CONFLICT)
  assert.deepEqual(plan({ source: 'b/1=1:y', mirrored: 'b/1=1:y a/1=2:x' }), NO_CHANGE)
})

test('a config is copied once, and then follows the source', () => {
  assert.deepEqual(plan({ source: 'a=FULL' }), writes('a=FULL'))
  assert.deepEqual(plan({ source: 'a=FULL', mirrored: 'a=FULL' }), NO_CHANGE)
  assert.deepEqual(plan({ source: 'a=FULL', mirrored: 'a=NONE' }), writes('a=FULL'))
  assert.deepEqual(plan({ source: '', mirrored: 'a=NONE' }), writes('a=null'))
})

test("the target's own config is never replaced or deleted", () => {
  assert.deepEqual(plan({ source: 'a=FULL', own: 'a=FULL' }), NO_CHANGE)
  assert.deepEqual(plan({ source: 'a=FULL', own: 'a=NONE' }), CONFLICT)
  assert.deepEqual(plan({ source: '', own: 'a=NONE' }), NO_CHANGE)
})

test('a config is not copied if it would apply to a schema that only the target has', () => {
  assert.deepEqual(plan({ source: 'a=FULL', own: 'a/1=1:x' }), NO_CHANGE)
  assert.deepEqual(plan({ source: ':.__GLOBAL:=FULL', own: 'b/1=1:x' }), NO_CHANGE)
})

test('a config is copied if it applies only to schemas of the source', () => {
  assert.deepEqual(plan({ source: 'a=FULL', own: 'b/1=1:x' }), writes('a=FULL'))
  assert.deepEqual(plan({ source: 'a=FULL', mirrored: 'a/1=1:x' }), writes('a=FULL'))
  assert.deepEqual(plan({ source: 'a=FULL a/1=1:x', own: 'a/1=1:x' }), writes('a=FULL'))
})

test('a source that has lost its schemas can change a mirrored config, but not delete it', () => {
  const mirrored = 'a=NONE a/1=1:x'
  assert.deepEqual(plan({ source: '', mirrored }), NO_CHANGE)
  assert.deepEqual(plan({ source: 'a=FULL', mirrored }), writes('a=FULL'))
  assert.deepEqual(plan({ source: 'a/1=1:x', mirrored }), writes('a=null'))
})

/** Plans the copy of subject a's config to a target whose registry has `normalize` on. */
function planBesideNormalize({ present = '', isMirrored = false } = {}) {
  const target = replayRecords([{ type: 'CONFIG', subject: null, value: { normalize: true } }, ...recordsOf(present)])
  const { records, notes, problems } = planSchemaChanges(
    replayRecords(recordsOf('a=FULL')),
    target,
    record => isMirrored && 'subject' in record && record.subject === 'a',
  )
  return {
    configs: records.flatMap(one => (one.type === 'CONFIG' ? one.value : [])),
    noteCount: notes.length,
    problems,
  }
}

test('a copied config keeps what its subject inherits in the target, and a note says so', () => {
  const expected = { configs: [{ compatibilityLevel: 'FULL', normalize: true }], noteCount: 1, problems: [] }
  assert.deepEqual(planBesideNormalize(), expected)
  assert.deepEqual(planBesideNormalize({ present: 'a=FULL', isMirrored: true }), expected)
})

test("the target's own config gets no inherited setting if it equals the source's", () => {
  assert.deepEqual(planBesideNormalize({ present: 'a=FULL' }), { configs: [], noteCount: 0, problems: [] })
})

test('a record of an unknown type is copied once, and then follows the source', () => {
  assert.deepEqual(plan({ source: '?a=1' }), writes('?a=1'))
  assert.deepEqual(plan({ source: '?a=1', mirrored: '?a=1' }), NO_CHANGE)
  assert.deepEqual(plan({ source: '?a=2', mirrored: '?a=1' }), writes('?a=2'))
  assert.deepEqual(plan({ source: '?b=1', mirrored: '?a=1 ?b=1' }), writes('?a=null'))
})

test("a record of an unknown type leaves the target's own subjects and records alone", () => {
  assert.deepEqual(plan({ source: '?a=1', own: 'a/1=1:x' }), NO_CHANGE)
  assert.deepEqual(plan({ source: '?a=2', own: '?a=1' }), NO_CHANGE)
})

test('an empty source deletes no record of an unknown type', () => {
  assert.deepEqual(plan({ source: '', mirrored: '?a=1' }), NO_CHANGE)
})

test('only a source that is read from its topic deletes a record of an unknown type', () => {
  const registries = { source: 'b/1=1:x', mirrored: '?a=1 b/1=1:x' }
  assert.deepEqual(plan(registries), writes('?a=null'))
  assert.deepEqual(plan({ ...registries, isFromTopic: false }), NO_CHANGE)
})

test('a version is completed only if it lacks just what Ottla 0.10.0 has dropped', () => {
  const source = replayRecords(recordsOf('a/1=1:x+'))
  const former = withFormerContent(source.version('a', 1)!)
  const writesFor = (present: SchemaVersion) =>
    planSchemaChanges(source, replayRecords([toSchemaRecord(present)]), () => true).records.flatMap(wordOf)
  assert.deepEqual(writesFor(former), ['a/1=1:x'])
  assert.deepEqual(writesFor({ ...former, schema: 'y' }), [])
})
