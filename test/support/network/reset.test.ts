import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'

test('a process ends although it has reset a connection that was sending its FIN', () => {
  const script = `
    import net from 'node:net'
    import { resetConnection } from '${new URL('reset.js', import.meta.url)}'
    const server = net.createServer(peer => peer.on('error', () => {}).unref()).listen(0, '127.0.0.1', () => {
      const socket = net.connect(server.address().port, '127.0.0.1', () => {
        socket.on('error', () => {}).end()
        process.nextTick(() => { resetConnection(socket); server.close() })
      })
    })`
  const limit = { timeout: 30_000, killSignal: 'SIGKILL' } as const
  assert.equal(spawnSync(process.execPath, ['--input-type=module', '-e', script], limit).status, 0)
})
