import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { scratchFolder } from '../../support/system/scratch-folder.js'
import { until } from '../../support/wait.js'
import { Journal } from './journal.js'
import { Run } from './run.js'
import type { Step } from './steps.js'
import { Turns } from './turns.js'

function stepOf(name: string, script: string, more: Partial<Step> = {}): Step {
  const command = `npm run ${name}`
  const traits = { part: 'all', load: 'cpu', budget: 60, takesTurns: false } as const
  return { name, command, id: command, shellLine: `sh -c '${script}'`, ...traits, ...more }
}

function setUp(t: TestContext) {
  const folder = scratchFolder(t)
  const start = (steps: readonly Step[], { resumes = false, timeoutMs = 60_000, limitMs = 0 } = {}) => {
    const lines: string[] = []
    const journal = new Journal(join(folder, 'passed.json'), 1, resumes)
    if (!resumes) journal.forget(steps.map(({ command }) => command))
    const settings = { cores: 2, folder, timeoutMs, limitMs, journal, turns: new Turns(join(folder, 'turns.json')) }
    const run = new Run(steps, { ...settings, version: 'v', print: line => lines.push(line) })
    return Object.assign(
      run.complete().then(status => ({ status, text: lines.join('\n') })),
      { run },
    )
  }
  return { folder, start }
}

test('a failed suite shows its output and its command, the others still run, and --resume repeats only it', async t => {
  const { folder, start } = setUp(t)
  const steps = [
    stepOf('bad', `echo the reason; test -e ${folder}/fixed`),
    stepOf('good', `echo x >> ${folder}/runs; echo 3 passed, 0 failed`, { budget: -1 }),
  ]
  const { status, text } = await start(steps)
  assert.equal(status, 1)
  assert.match(text, /FAIL +bad .*\n {2}\| the reason\n.*\n {2}repeat it: npm run bad/)
  assert.match(text, /ok +good +\d+ s, CPU +\d+ s {2}3 passed, 0 failed/)
  assert.match(text, /commands: 1 passed, 1 failed$/)

  await start([stepOf('fix', `touch ${folder}/fixed`)], { resumes: true })
  assert.equal((await start(steps, { resumes: true })).status, 0)
  assert.equal(readFileSync(join(folder, 'runs'), 'utf8'), 'x\n')

  const again = await start(steps)
  assert.equal(readFileSync(join(folder, 'runs'), 'utf8'), 'x\nx\n')
  assert.match(again.text, /over budget: good/)
  assert.equal(again.status, 0)
})

test('a run names the commands that it had no time for, and the next one begins with them', async t => {
  const { folder, start } = setUp(t)
  const inTurn = (name: string, script = 'true') => stepOf(name, script, { takesTurns: true, budget: 1000 })
  const steps = [stepOf('always', 'true'), inTurn('a'), inTurn('b'), inTurn('bad', 'false')]
  const withoutTime = await start(steps, { limitMs: 999_000 })
  assert.equal(withoutTime.status, 0)
  assert.match(withoutTime.text, /These 3 commands were left out .*\n {2}npm run a\n {2}npm run b\n {2}npm run bad\n/)
  assert.match(withoutTime.text, /commands: 1 passed, 0 failed$/)

  // Only two budgets fit at first. The third command gets the time that they have not used.
  const withTime = await start(steps, { limitMs: 1_100_000 })
  assert.equal(withTime.status, 1)
  assert.doesNotMatch(withTime.text, /left out/)
  assert.match(withTime.text, /commands: 3 passed, 1 failed$/)

  const next = new Turns(join(folder, 'turns.json')).inOrder([inTurn('a'), inTurn('bad'), inTurn('b')], 1)
  assert.equal(next[0]!.name, 'bad')
})

test('the line of a suite that could not run on this machine says so', async t => {
  const { text } = await setUp(t).start([stepOf('docker', 'echo SKIPPED: no daemon; echo the details')])
  assert.match(text, /docker .* SKIPPED: no daemon/)
})

test('a failure of a first step ends the run', async t => {
  const { status, text } = await setUp(t).start([stepOf('later', 'true'), stepOf('lint', 'false', { load: 'first' })])
  assert.equal(status, 1)
  assert.doesNotMatch(text, /start later/)
  assert.match(text, /0 passed, 1 failed, 1 skipped$/)
})

test('a suite has folders of its own, and its temporary one is removed', async t => {
  const { folder, start } = setUp(t)
  await start([stepOf('one', 'touch $TMPDIR/file; printf %s $TMPDIR > $OTTLA_TEST_LOGS/node.log')])
  const temporary = readFileSync(join(folder, 'one', 'node.log'), 'utf8')
  assert.match(temporary, /ci-\w+$/)
  assert(!existsSync(temporary))
})

test('a suite that hangs or is interrupted may clean up, and has not passed even if it ends with 0', async t => {
  const { folder, start } = setUp(t)
  const hang = stepOf('hang', `trap "touch ${folder}/clean; exit 0" TERM; touch ${folder}/up; sleep 60 & wait`)
  const running = start([hang])
  await until(() => existsSync(join(folder, 'up')))
  running.run.interrupt()
  assert.equal((await running).status, 130)
  assert(existsSync(join(folder, 'clean')))

  const { status, text } = await start([hang], { resumes: true, timeoutMs: 100 })
  assert.equal(status, 1)
  assert.match(text, /FAIL +hang .* did not end in time/)
})
