import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { promisify } from 'node:util'

const PROGRAM = "import { warn } from './dist/src/testing/warnings.js'; warn('a typo'); warn('a typo')"

async function countPrinted(flags: readonly string[], variables = {}): Promise<number> {
  const env = { ...process.env, NODE_OPTIONS: '', NODE_NO_WARNINGS: '', ...variables }
  const { stderr } = await promisify(execFile)(process.execPath, [...flags, '--input-type=module', '-e', PROGRAM], {
    env,
  })
  return stderr.split('OttlaWarning: a typo').length - 1
}

test('a warning is printed once, even if the warnings of Node.js are off, unless it is disabled by name', async () => {
  const counts = [
    countPrinted([]),
    countPrinted(['--no-warnings']),
    countPrinted([], { NODE_OPTIONS: '--no-warnings' }),
    countPrinted([], { NODE_NO_WARNINGS: '1' }),
    countPrinted(['--no-warnings', '--disable-warning=OttlaWarning']),
  ]
  assert.deepEqual(await Promise.all(counts), [1, 1, 1, 1, 0])
})
