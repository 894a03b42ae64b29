import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'

const skip = process.platform !== 'linux' && 'only Linux tells the number of threads'

test('the shares follow the real size of the pool, not a size that was asked for too late', { skip }, () => {
  const module = new URL('../../../storage/system/node-pool-shares.js', import.meta.url)
  const sharesWith = (before: string, after: string): string => {
    const script = `${before}; import('${module}').then(({ poolShares }) => {
      ${after}; console.log(Object.values(poolShares()).join()) })`
    return execFileSync(process.execPath, ['-e', script], { env: {}, encoding: 'utf8' }).trim()
  }
  const ask = 'process.env.UV_THREADPOOL_SIZE = 64'
  assert.equal(sharesWith('', ''), '2,1')
  assert.equal(sharesWith(ask, ''), '48,8')
  assert.equal(sharesWith('fs.access(".", () => {})', ask), '2,1')
})
