import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { type TestContext, test } from 'node:test'

const IMPORTS = "import { startBroker, startCluster } from './dist/bundle/index.js'\n"
/** Prints only if something else keeps the process alive. */
const PRINT_IF_ALIVE = `setTimeout(() => { console.log('alive'); process.exit() }, 300).unref()`

/** Runs a program until it exits by itself; its temporary files are in a folder of their own. */
async function run(context: TestContext, program: string): Promise<{ output: string; left: readonly string[] }> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-test-'))
  const { NODE_TEST_CONTEXT: _, ...env } = process.env
  const child = spawn(process.execPath, ['--input-type=module', '-e', IMPORTS + program], {
    env: { ...env, TMPDIR: folder },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  context.after(() => {
    child.kill('SIGKILL')
    rmSync(folder, { recursive: true, force: true })
  })
  const [output, [status]] = await Promise.all([text(child.stdout), once(child, 'exit')])
  assert.equal(status, 0, output)
  return { output, left: readdirSync(folder) }
}

test('a test that never closes its broker and its cluster gets its responses, exits and leaves no files', async context => {
  const { output, left } = await run(
    context,
    `import { test } from 'node:test'
    import { askAddress } from './dist/test/support/cluster-client.js'
    import { Metadata } from './dist/protocol/messages/metadata.js'
    test('asks', async () => {
      const broker = await startBroker()
      const cluster = await startCluster({ brokers: 2 })
      for (const address of [...broker.brokers, ...cluster.brokers]) {
        const { brokers } = await askAddress(address, Metadata, { topics: [], allowAutoTopicCreation: false })
        console.log('brokers:', brokers.length)
      }
    })`,
  )
  assert.deepEqual(output.match(/brokers: \d/g), ['brokers: 1', 'brokers: 2', 'brokers: 2'])
  assert.deepEqual(left, [])
})

test('a script that starts a broker keeps running, also if a test started the script', async context => {
  const { output } = await run(context, `await startBroker(); ${PRINT_IF_ALIVE}`)
  assert.equal(output, 'alive\n')
})

test('a stopped broker lets the process end, unless it was stopped over HTTP', async context => {
  const start = 'const kafka = await startBroker({ http: true, registry: true, console: true })'
  assert.deepEqual(await run(context, `${start}; await kafka.stop(); ${PRINT_IF_ALIVE}`), { output: '', left: [] })
  const stop = `await fetch(kafka.httpUrl + '/test/stop', { method: 'POST' })`
  assert.equal((await run(context, `${start}; ${stop}; ${PRINT_IF_ALIVE}`)).output, 'alive\n')
  assert.equal((await run(context, `${start}; ${stop}; await kafka.close(); ${PRINT_IF_ALIVE}`)).output, '')
})

test('keepAlive decides both in a test runner and in a script', async context => {
  const inRunner = await run(
    context,
    `await import('node:test'); await startBroker({ keepAlive: true }); ${PRINT_IF_ALIVE}`,
  )
  assert.match(inRunner.output, /^alive$/m)
  const inScript = await run(context, `await startCluster({ brokers: 1, keepAlive: false }); ${PRINT_IF_ALIVE}`)
  assert.equal(inScript.output, '')
})
