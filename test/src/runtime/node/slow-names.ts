/**
 * A program for name-lookups.test.ts, which runs it with the mock name service. It tries four names whose lookups hang,
 * and then connects to its own server by other names.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { writeSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { createNodeNetwork } from '#src/runtime/node/network.js'
import { createNodeWeb } from '#src/runtime/node/web.js'

const server = createServer((request, response) => response.end(request.headers.host))
await once(server.listen(0, '127.0.0.1'), 'listening')
const { port } = server.address() as AddressInfo
const network = createNodeNetwork()
const get = (host: string, connectTimeoutMs: number) => {
  const limits = { connectTimeoutMs, readTimeoutMs: 20_000, bytesMax: 100, signal: new AbortController().signal }
  return createNodeWeb().request({
    url: new URL(`http://${host}:${port}`),
    headers: {},
    body: null,
    tls: null,
    ...limits,
  })
}

for (let round = 0; round < 3; round++) {
  for (let index = 0; index < 4; index++) {
    await assert.rejects(network.connect({ host: `dead-${index}.test`, port, timeoutMs: 1 }), /no response/)
    await assert.rejects(get(`dead-${index}.test`, 1), /no connection/)
  }
}
const connection = await network.connect({ host: 'peer.test', port, timeoutMs: 20_000 })
assert.equal(connection.remoteAddress, '127.0.0.1')
assert.equal(String((await get('provider.test', 20_000)).body), `provider.test:${port}`)
assert.equal(await network.addressOf('client.test'), '127.0.0.1')
await assert.rejects(network.connect({ host: 'broken.test', port, timeoutMs: 20_000 }), /broken\.test.*EAI_AGAIN/)
writeSync(1, 'done')
// An exit would wait for the lookups.
process.kill(process.pid, 'SIGKILL')
