import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import { test } from 'node:test'

const moduleOf = (path: string): string => JSON.stringify(new URL(`../../../../src/${path}`, import.meta.url).href)

/** Programs that listen on a port and pass their log lines to `say`. */
const SERVERS = {
  'a listener': `
    const { createNodeNetwork } = await import(${moduleOf('runtime/node/network.js')})
    const options = { host: '127.0.0.1', port: 0, backlog: 511, onAcceptError: error => say(error.message) }
    const { port } = await createNodeNetwork().listen(options, () => {})`,
  'an HTTP server': `
    const { startHttpServer } = await import(${moduleOf('services/http/server.js')})
    const logger = { warn: (_, message) => say(message) }
    const { port } = await startHttpServer({ host: '127.0.0.1', port: 0, routes: [], logger })`,
}

for (const [name, program] of Object.entries(SERVERS)) {
  test(`${name} reports that it drops connections at the limit of open files`, {
    skip: process.platform === 'win32',
    timeout: 60_000,
  }, async t => {
    const script = `const say = console.log; process.stdin.resume(); ${program}; say(port)`
    const command = ['-c', 'ulimit -n 128 && exec "$@"', 'sh', process.execPath, '--input-type=module', '-e', script]
    const child = spawn('sh', command, { stdio: ['pipe', 'pipe', 'inherit'] })
    t.after(() => child.kill())
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
    const port = Number((await lines.next()).value)
    const sockets = Array.from({ length: 140 }, () =>
      connect(port, '127.0.0.1')
        .on('error', () => {})
        .resume(),
    )
    t.after(() => sockets.map(socket => socket.destroy()))
    const dropped = Promise.race(sockets.map(socket => once(socket, 'close').catch(() => {})))
    assert.match(
      (await lines.next()).value!,
      /limit of open files \(EMFILE\), so new connections are dropped.*ulimit -n/,
    )
    await dropped
    child.kill()
    assert.equal((await lines.next()).done, true, 'the report is not repeated')
  })
}
