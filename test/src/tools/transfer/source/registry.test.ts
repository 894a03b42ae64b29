import assert from 'node:assert/strict'
import { test } from 'node:test'
import { GLOBAL_SCOPE } from '#src/serde/registry/state/subject-name.js'
import { readRegistry } from '#src/tools/transfer/source/registry.js'

const level = (compatibilityLevel: string) => ({ compatibilityLevel })

/** Reads a fake registry that serves `bodies` by path, ignoring extra query parameters. Other paths get a 404. */
async function read(bodies: Record<string, unknown>): Promise<string[]> {
  const all = Object.entries({ '/subjects?deleted=true': [], ...bodies })
  const records = await readRegistry({
    async request(_, encoded) {
      const path = decodeURIComponent(encoded)
      const found = all.findLast(([known]) => path === known || path.startsWith(`${known}&`))
      return { status: found ? 200 : 404, body: found?.[1] }
    },
  })
  return records.map(one => {
    if (one.type === 'SCHEMA') return `${one.subject}/${one.version}${one.value!.deleted ? ' deleted' : ''}`
    return one.type === 'CONFIG' ? `${one.subject} ${one.value!.compatibilityLevel}` : one.type
  })
}

test('versions are read in the order of their ids, without those that vanish meanwhile', async () => {
  const bodies = {
    '/subjects?deleted=true': ['a'],
    '/subjects/a/versions?deleted=true': [1, 2, 3],
    '/subjects/a/versions?deleted=false': [2],
    '/subjects/a/versions/1?deleted=true': { id: 9, schema: '"int"' },
    '/subjects/a/versions/2?deleted=true': { id: 8, schema: '"long"' },
    '/config/a': level('FULL'),
  }
  assert.deepEqual(await read(bodies), ['a/2', 'a/1 deleted', 'a FULL'])
  const invalid = { ...bodies, '/subjects/a/versions/2?deleted=true': { schema: '"long"' } }
  await assert.rejects(read(invalid), /not that of a schema registry/)
})

test('the configs of contexts, and of the aliases on all pages, are read', async () => {
  const page = '/schemas?aliases=true&latestOnly=true&deleted=true&offset='
  const found = await read({
    '/contexts': ['.', '.eu'],
    [`${page}0`]: [{ subject: 'a', aliases: ['x'] }],
    [`${page}1`]: [{ subject: 'b', aliases: ['y'] }],
    ...Object.fromEntries([':.eu:', 'x', 'y'].map(scope => [`/config/${scope}`, level('NONE')])),
  })
  assert.deepEqual(found, ['CONTEXT', ':.eu: NONE', 'x NONE', 'y NONE'])
})

test('the default context has a config of its own unless it inherits the global one', async () => {
  const configs = (own: string, effective: string, global: string | null) =>
    read({
      '/config': level(own),
      '/config?defaultToGlobal=true': level(effective),
      ...(global && { [`/config/${GLOBAL_SCOPE}`]: level(global) }),
    })
  for (const global of [null, 'BACKWARD']) assert.deepEqual(await configs('NONE', 'NONE', global), ['null NONE'])
  assert.deepEqual(await configs('NONE', 'NONE', 'FULL'), ['null NONE', `${GLOBAL_SCOPE} FULL`])
  assert.deepEqual(await configs('BACKWARD', 'FULL', 'FULL'), [`${GLOBAL_SCOPE} FULL`])
})
