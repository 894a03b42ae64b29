import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { run } from '../../../harness/process.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

const check = (flags: string) =>
  run(process.execPath, ['dist/bundle/main.cjs', ...`check --topic t --group g ${flags}`.split(' ')])

test('a check that cannot run has status 2, so that nobody takes it for a loss', async () => {
  for (const [flags, message] of [
    ['-- app', /add --done-command COMMAND, --done FILE or --output TOPIC/],
    ['--done d --seed 123 -- app', /use --random-seed 123/],
    ['--done d --key-column id -- app', /need --input FILE/],
    ['--done d --input absent.jsonl -- app', /absent\.jsonl/],
    ['--done d --scenario crash -- app', /^ottla: --scenario: allowed are commit-crash/],
    ['--done d -- no-such-program', /ottla: cannot start no-such-program/],
  ] as const) {
    const { code, stderr } = await check(flags)
    assert.equal(code, 2, stderr)
    assert.match(stderr, message)
  }
})

test('the flags of the command are its own', async () => {
  const { code, stdout } = await check(`--done absent.txt --json -- ${process.execPath} --version`)
  assert.deepEqual([code, JSON.parse(stdout).output], [3, `${process.version}\n`])
})

test('a key that cannot be reported is named by its place in the input', async t => {
  const folder = scratchFolder(t)
  writeFileSync(join(folder, 'orders.csv'), 'id,count\nink,1\n pen ,2\n')
  const { stderr } = await check(`--done d --input ${join(folder, 'orders.csv')} --key-column id -- app`)
  assert.match(stderr, /^ottla: --input: the key of record 2: expected .* without spaces at its ends/)
})
