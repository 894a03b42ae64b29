import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { type CheckResult, part, temporaryFolder } from './checks.js'
import { forbidRepairs } from './false-alarms.js'
import { Program } from './program.js'

async function errorAfter(line: string | null): Promise<string | undefined> {
  const results: CheckResult[] = []
  const root = { bootstrap: '', prefix: '', match: '', report: (one: CheckResult) => results.push(one), defer() {} }
  await part(root, '', async context => {
    const logFile = join(temporaryFolder(context, 'alarms'), 'log')
    forbidRepairs(context)
    if (line !== null) await new Program('node', [process.execPath, '-p', `'${line}'`], { logFile }).exited
  })
  assert.equal(results.length, 1)
  return results[0]!.error
}

test('a part fails if a program reports damage, or if no program has run', async () => {
  assert.equal(await errorAfter('started'), undefined)
  assert.match((await errorAfter('WARN: found damage in a replica')) ?? '', /a node has found damage/)
  assert.match((await errorAfter(null)) ?? '', /no program has run/)
})
