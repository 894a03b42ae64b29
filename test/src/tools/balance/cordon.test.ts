import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Layout } from '#src/planner/layout.js'
import { knownPlaces } from '#src/tools/balance/cordon.js'

function find(paths: readonly string[], directory: string): string | undefined {
  const directories = paths.map(path => ({ path, isOnline: true, isCordoned: false, space: null }))
  const layout: Layout = { nodes: [{ id: 1, rack: null, isUp: true, directories }], partitions: [] }
  return knownPlaces(layout, [{ node: 1, directory }])[0]!.directory
}

test('a directory is found by any spelling of its absolute path', () => {
  for (const [reported, given] of [
    ['/srv/./d2', '/srv/d2'],
    ['/srv/./d2', '/srv/./d2/'],
    ['/srv/bin/../d2', '/srv//d2/'],
    ['/srv/d2', '/srv/./d2'],
    ['C:\\Data\\d2', 'c:/data/d2/'],
  ] as const) {
    assert.equal(find(['/srv/./d1', reported], given), reported)
  }
})

test('a path that names no directory or two is refused', () => {
  for (const given of ['/srv/D2', 'srv/d2', '/srv']) assert.throws(() => find(['/srv/./d2'], given), /has no directory/)
  const twins = ['/srv/./d2', '/srv/link/../d2']
  assert.throws(() => find(twins, '/srv/d2'), /has no directory/)
  assert.equal(find(twins, twins[1]!), twins[1])
})
