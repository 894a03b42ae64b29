/** `ottla start` as the fixtures of other languages use it: free ports, a JSON line, and --stop-with-parent. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { type TestContext, test } from 'node:test'
import { answers } from '../../../support/spawned-broker.js'

const START = [resolve('dist/bundle/main.cjs'), 'start', '--ephemeral', '--host', '127.0.0.1', '--port', '0']
const WATCHING = [...START, '--stop-with-parent']

interface Ready {
  readonly bootstrapServers: string
  readonly listeners: Record<string, string>
  readonly httpUrl: string | null
  readonly registryUrl: string | null
  readonly consoleUrl: string | null
  readonly pid: number
}

/** Starts Node.js with its own folder for temporary files. `closed` resolves when no process has its output open. */
function launch(context: TestContext, args: readonly string[]) {
  const temporary = mkdtempSync(join(tmpdir(), 'ottla-test-'))
  const child = spawn(process.execPath, args, { env: { ...process.env, TMPDIR: temporary, TEMP: temporary } })
  const exited = once(child, 'exit')
  context.after(async () => {
    child.kill('SIGKILL')
    await exited
    rmSync(temporary, { recursive: true, force: true })
  })
  return { child, closed: once(child, 'close'), files: () => readdirSync(temporary) }
}

function readyLineOf(child: ChildProcess): Promise<Ready> {
  return new Promise((found, failed) => {
    const lines = createInterface({ input: child.stdout! })
    lines.on('line', line => JSON.parse(line).event === 'ready' && found(JSON.parse(line)))
    lines.on('close', () => failed(new Error('the node ended before it was ready')))
  })
}

test('the ready line has the addresses as fields, and closing standard input stops the node', async context => {
  const services = ['--http', '0', '--registry', '0', '--console', '0']
  const { child, closed, files } = launch(context, [...WATCHING, ...services])
  const ready = await readyLineOf(child)
  assert.equal(ready.pid, child.pid)
  assert.equal(ready.listeners.PLAINTEXT, ready.bootstrapServers)
  assert.ok(await answers(Number(/^127\.0\.0\.1:(\d+)$/.exec(ready.bootstrapServers)![1])))
  assert.equal((await fetch(`${ready.httpUrl}/readyz`)).status, 200)
  assert.deepEqual(await (await fetch(`${ready.registryUrl}/subjects`)).json(), [])
  assert.match(await (await fetch(ready.consoleUrl!)).text(), /<html/)
  child.stdin.end()
  assert.deepEqual(await closed, [0, null])
  assert.deepEqual(files(), [])
})

test('the node stops and deletes its data when its parent is killed', async context => {
  // On Windows, Node.js itself kills the children that are not detached.
  const options = `{ stdio: ['ignore', 1, 2], detached: true }`
  const parent = `child_process.spawn(process.execPath, ${JSON.stringify(WATCHING)}, ${options})`
  const { child, closed, files } = launch(context, ['-e', parent])
  const ready = await readyLineOf(child)
  assert.deepEqual([ready.httpUrl, ready.registryUrl, ready.consoleUrl], [null, null, null])
  assert.equal(files().length, 1)
  child.kill('SIGKILL')
  await closed
  assert.deepEqual(files(), [])
})

test('the node stops if nobody is left to read that it is ready', async context => {
  const { child, closed, files } = launch(context, WATCHING)
  child.stdout.destroy()
  assert.deepEqual(await closed, [0, null])
  assert.deepEqual(files(), [])
})

test('standard input that is closed from the beginning does not stop the node', async context => {
  const { child } = launch(context, [...WATCHING, '--http', '0'])
  child.stdin.end()
  const { httpUrl } = await readyLineOf(child)
  assert.equal((await fetch(`${httpUrl}/readyz`)).status, 200)
})
