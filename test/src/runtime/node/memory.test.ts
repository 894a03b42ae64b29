import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'

const MODULE = new URL('../../../../src/runtime/node/memory.js', import.meta.url)

function groupMib(NODE_OPTIONS: string, ...flags: string[]): number {
  const script = `import('${MODULE}').then(memory => console.log(memory.memoryShares().groupBytesMax / 2 ** 20))`
  const env = { OTTLA_MEMORY_MIB: '256', NODE_OPTIONS }
  return Number(execFileSync(process.execPath, [...flags, '-e', script], { env, encoding: 'utf8' }))
}

test('groups fit into a memory limit that Node.js does not see, unless the user has sized the heap', () => {
  assert.equal(groupMib(''), 64)
  assert.ok(groupMib('--max-old-space-size=200') >= 100)
  assert.ok(groupMib('', '--max_old_space_size=200') >= 100)
})
