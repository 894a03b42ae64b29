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
  assert.equal(groupMib('--max-old-space-size=200'), 100)
})

test('groups get no share of the young generation', () => {
  assert.equal(groupMib('--max-old-space-size=128 --max-semi-space-size=64'), 64)
  assert.equal(groupMib('', '--max-heap-size=320', '--max-semi-space-size=64'), 64)
})

test('the heap size on the command line wins over NODE_OPTIONS', () => {
  assert.equal(groupMib('--max-old-space-size=100', '--max_old_space_size=200'), 100)
})

test('a small node leaves room for itself beside the largest request, and remembers a producer per KiB of heap', () => {
  const sharesOf = (OTTLA_MEMORY_MIB: string) => {
    const script = `import('${MODULE}').then(memory => console.log(JSON.stringify(memory.memoryShares())))`
    const shares = JSON.parse(execFileSync(process.execPath, ['-e', script], { env: { OTTLA_MEMORY_MIB } }).toString())
    return { requestMib: shares.requestBytesMax / 2 ** 20, producersMax: shares.producersMax }
  }
  assert.deepEqual(sharesOf('512'), { requestMib: 256, producersMax: 262_144 })
  assert.deepEqual(sharesOf('192'), { requestMib: 64, producersMax: 98_304 })
  assert.deepEqual(sharesOf('100'), { requestMib: 16, producersMax: 51_200 })
})
