import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { after, test } from 'node:test'
import { startBrokerFor } from '../../support/system/started-nodes.js'
import { commandsFor } from './admin/run.js'

const kafka = await startBrokerFor({ after }, { records: { orders: ['one'] } })
const [{ run }, local] = [commandsFor(kafka), commandsFor(null)]

test('with --json, a refusal is a line of JSON with the message and the status', async () => {
  for (const [runLine, line, expected, code] of [
    [run, 'topics create orders', 1, 'TOPIC_ALREADY_EXISTS'],
    [run, 'topics delete orders', 2, null],
    [run, 'topics create t -p many', 2, null],
    [run, 'topics --timeout soon', 2, null],
    [run, 'topics craete', 2, null],
    [run, 'cluster drain 7', 1, null],
    [run, 'cluster drain', 2, null],
    [local.run, 'backup verify dist/no-backups', 1, null],
    [local.run, 'profiles use absent', 2, null],
    [local.run, 'set-aside list dist/no-logs', 1, null],
  ] as const) {
    const { status, stdout, stderr } = await runLine(`${line} --json`)
    const message = /^ottla: (.*)/m.exec(stderr)![1]
    assert.deepEqual([status, JSON.parse(stdout)], [expected, { error: { message, status, code } }], line)
    assert.equal((await runLine(line)).stdout, '', line)
  }
})

test('the doctor refuses with JSON too', () => {
  for (const word of ['no:such:address', '--no-such-flag']) {
    const { stdout } = spawnSync(process.execPath, ['dist/bundle/main.cjs', 'doctor', word, '--json'])
    assert.equal(JSON.parse(String(stdout)).error.status, 2)
  }
})

test('surplus arguments are counted but not shown, because they may be the rest of a password', () => {
  for (const line of ['start --override ssl.key.password=my long secret', 'users set alice secret --json']) {
    const { status, stdout, stderr } = spawnSync(process.execPath, ['dist/bundle/main.cjs', ...line.split(' ')])
    assert.equal(status, 2, line)
    assert.match(String(stderr), /too many arguments.* but got \d\.\n/, line)
    assert.doesNotMatch(`${stdout}${stderr}`, /but got.*secret/, line)
  }
})

test('an error follows no result, and is never printed in place of records', async () => {
  const partial = await run('topics create first orders --json')
  assert.deepEqual([partial.status, JSON.parse(partial.stdout).length], [1, 1])
  for (const line of ['consume absent', 'consume orders --no-such-flag']) {
    assert.equal((await run(`${line} --json`)).stdout, '')
  }
  assert.equal((await local.run('set-aside export dist/no-logs --json')).stdout, '')
})
