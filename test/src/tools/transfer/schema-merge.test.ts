import assert from 'node:assert/strict'
import { test } from 'node:test'
import { GLOBAL_SCOPE } from '#src/serde/registry/state/subject-name.js'
import type { RegistryRecord } from '#src/serde/registry/stored/records.js'
import { withInherited } from '#src/tools/transfer/inherited-config.js'
import { listVersionsIn, mergeSchemas, replayRecords } from '#src/tools/transfer/schema-merge.js'

/**
 * Builds a schema registry with one schema per word. `a/1=5x>b` is version 1 of subject a, with id 5, content x, and a
 * reference to version 1 of subject b.
 */
function registryOf(words: string) {
  const records = (words.match(/\S+/g) ?? []).map((word): RegistryRecord => {
    const [, subject, version, id, doc, to] = /^(.+)\/(\d)=(\d)(\w?)(?:>(\w))?$/.exec(word)!
    const references = to ? [{ name: to, subject: to, version: 1 }] : []
    const value = { id: Number(id), schemaType: 'AVRO', schema: `"${id}${doc}"`, references, deleted: false }
    return { type: 'SCHEMA', subject: subject!, version: Number(version), value }
  })
  return replayRecords(records)
}

test('a version is added with what it refers to, unless the target uses its id or its subject otherwise', () => {
  for (const [from, to, expected, isReplaceable = false] of [
    ['a/1=2>b b/1=1 c/1=3', '', /^b\/1 a\/1$/],
    ['a/1=1 a/2=2', 'a/1=1 c/1=2', /^a\/2$/],
    ['a/1=1', 'c/1=1x', /^[^|]*another schema with this id\.$/],
    ['a/1=1', 'a/1=1x', /^[^|]*another schema with this id\.$/],
    ['a/1=1 a/2=2', 'a/2=7', /^[^|]*version 2 of this subject is schema 7[^|]*\|[^|]*is schema 7[^|]*$/],
    ['a/1=1 a/2=2', 'a/2=7', /^a\/1 a\/2$/, true],
    ['a/1=3>b b/1=2>c c/1=1', 'd/1=1x', /this id\.\|.*refers to schema 1 .*\|.*refers to schema 2 /],
    [':.eu:a/1=1', 'a/1=1x', /^CONTEXT :.eu:a\/1$/],
  ] as const) {
    const source = registryOf(from)
    const wanted = listVersionsIn(source, null).filter(({ subject }) => subject.endsWith('a'))
    const { records, conflicts } = mergeSchemas(source, wanted, registryOf(to), () => isReplaceable)
    const added = records.map(one => (one.type === 'SCHEMA' ? `${one.subject}/${one.version}` : one.type))
    assert.match(added.join(' ') + [...conflicts.values()].join('|'), expected)
  }
})

test("a copied config gets the settings that the target's operator has chosen for its wider scopes", () => {
  const config = { compatibilityLevel: 'FULL' } as const
  const withConfigs = (scopes: (string | null)[]) =>
    replayRecords(
      scopes.map(subject => ({ type: 'CONFIG', subject, value: { compatibilityLevel: 'NONE', normalize: true } })),
    )
  const cases: [string | null, (string | null)[], (string | null)[], boolean, boolean][] = [
    ['a', [], [null], true, true],
    ['a', [], [GLOBAL_SCOPE], true, true],
    [':.eu:a', [], [':.eu:'], true, true],
    [':.eu:a', [], [null], true, false],
    ['a', [], [null], false, false],
    ['a', [null], [null], true, false],
    [null, [], [null], true, false],
  ]
  for (const [scope, inSource, inTarget, isOwn, inherits] of cases) {
    const registries = { source: withConfigs(inSource), target: withConfigs(inTarget), isOwn: () => isOwn }
    const { value, note } = withInherited(registries, scope, config)
    assert.deepEqual([value, note !== null], [inherits ? { ...config, normalize: true } : config, inherits])
  }
})
