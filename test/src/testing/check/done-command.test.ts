import assert from 'node:assert/strict'
import { test } from 'node:test'
import { planOf } from '#src/testing/check/check-plan.js'
import { runDoneCommand } from '#src/testing/check/done-command.js'

function run(script: string, options: object = {}): Promise<string> {
  const doneCommand = `"${process.execPath}" -e "${script}"`
  return runDoneCommand(planOf({ command: ['app'], topic: 't', group: 'g', doneCommand, ...options }))
}

test('the command gets the real address of a dependency', async () => {
  const options = { env: { DB: 'localhost:5432' }, dependencies: ['DB'] }
  assert.equal(await run('console.log(process.env.DB)', options), 'localhost:5432\n')
})

test('a failing command is an error that quotes the reason, even if it has printed keys', async () => {
  const script = "console.log('a'); console.error('ERROR: no table'); console.error('LINE 1'); process.exitCode = 3"
  await assert.rejects(run(script), /ended with status 3: ERROR: no table$/)
})

test('a command that hangs is ended at the timeout', async () => {
  await assert.rejects(run('setInterval(Date, 1000)', { timeout: 100 }), /did not end within 0.1 s/)
})
