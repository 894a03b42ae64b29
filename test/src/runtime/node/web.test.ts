import assert from 'node:assert/strict'
import { createServer, type Server } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { type TestContext, test } from 'node:test'
import { createNodeWeb } from '#src/runtime/node/web.js'
import type { WebRequest } from '#src/runtime/ports.js'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import { clientTlsSettings } from '#src/security/tls/client-settings.js'
import { listenLocally } from '../../../harness/ports.js'

async function serve(t: TestContext, server: Server, scheme = 'http') {
  t.after(() => server.close().closeAllConnections())
  const url = new URL(`${scheme}://127.0.0.1:${await listenLocally(server)}`)
  const limits = { connectTimeoutMs: 30_000, readTimeoutMs: 30_000, bytesMax: 100 }
  const usual = { url, headers: {}, body: null, tls: null, signal: new AbortController().signal, ...limits }
  return (more: Partial<WebRequest> = {}) => createNodeWeb().request({ ...usual, ...more })
}

test('a response is bounded in size', async t => {
  const request = await serve(
    t,
    createServer((asked, response) => asked.pipe(response)),
  )
  assert.deepEqual(await request({ body: 'a=b' }), { status: 200, body: Buffer.from('a=b') })
  await assert.rejects(request({ body: 'x'.repeat(101) }), /larger than 100 bytes/)
})

test('an endless response ends at the time limit, or with the signal like a pause', async t => {
  const request = await serve(
    t,
    createServer((_, response) => response.write('{')),
  )
  await assert.rejects(request({ readTimeoutMs: 30 }), /no complete response within 30 ms/)
  const signal = AbortSignal.timeout(10)
  await Promise.all([assert.rejects(request({ signal }), /aborted/), createNodeWeb().pause(3_600_000, signal)])
})

test('HTTPS needs a trusted certificate', async t => {
  const lifetime = { now: Date.now(), days: 1 }
  const authority = CertificateAuthority.create(lifetime)
  const { key, chain } = authority.issue({ name: 'provider', hosts: ['127.0.0.1'], ...lifetime })
  const request = await serve(
    t,
    createSecureServer({ key, cert: chain }, (_, response) => response.end()),
    'https',
  )
  await assert.rejects(request(), /certificate/)
  const properties = new Map(Object.entries({ 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': 'ca.pem' }))
  const tls = clientTlsSettings(properties, () => Buffer.from(authority.certificate))
  assert.equal((await request({ tls })).status, 200)
})
