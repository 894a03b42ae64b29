import assert from 'node:assert/strict'
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { connect } from 'node:net'
import { text as textOf } from 'node:stream/consumers'
import type { TestContext } from 'node:test'
import { test } from 'node:test'
import { json, type Route, text } from '#src/services/http/route.js'
import { startHttpServer } from '#src/services/http/server.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

const ROUTES: readonly Route[] = [
  { method: 'GET', path: '/open', isPublic: true, handle: () => text('open') },
  { method: 'GET', path: '/groups/:id', handle: ({ params, query }) => json([params.id, query.get('a')]) },
  { method: 'POST', path: '/echo', handle: async request => json(await request.json()) },
  { method: 'GET', path: '/broken', handle: () => Promise.reject(new Error('inner detail')) },
]

async function start(t: TestContext, token: string | null = null, routes = ROUTES) {
  const logger = keepingLogger()
  const server = await startHttpServer({ host: '127.0.0.1', port: 0, routes, logger, token })
  t.after(server.close)
  const ask = async (path: string, init?: RequestInit): Promise<string> => {
    const response = await fetch(server.url + path, init)
    return `${response.status} ${await response.text()}`.trim()
  }
  const begin = (path: string, headers = {}) =>
    new Promise<IncomingMessage>((resolve, reject) =>
      get(server.url + path, { headers, agent: false }, resolve).on('error', reject),
    )
  return { ...server, ask, begin, logger }
}

test('routes get decoded parameters, and mistakes are explained', async t => {
  const { ask, logger } = await start(t)
  assert.equal(await ask('/groups/a%2Fb%25%C2%9B?a=1?2'), '200 ["a/b%\\u009b","1?2"]')
  assert.equal(await ask('/open/', { method: 'HEAD' }), '200')
  assert.equal(await ask('/opn'), '404 {"error":"unknown path /opn; did you mean /open?"}')
  assert.equal(await ask('/echo'), '405 {"error":"/echo does not accept GET: use POST"}')
  assert.match(await ask('/groups/100%'), /^400 .*write % as %25/)
  assert.equal(await ask('/broken'), '500 {"error":"unexpected error: see the log of the node"}')
  assert.equal(logger.lines.length, 1)
})

test('bodies must be UTF-8, are not quoted in errors, and have a limit', async t => {
  const { ask } = await start(t)
  const post = (body: string | Buffer) => ask('/echo', { method: 'POST', body })
  assert.equal(await post('{"password": secret}'), '400 {"error":"the body is not valid JSON"}')
  assert.match(await post(Buffer.alloc(65 * 1048576)), /^413 /)
  assert.equal(await post(Buffer.from('\ufeff["ü"]\r\n')), '200 ["ü"]')
  assert.match(await post(Buffer.from('["ü"]', 'latin1')), /^400 .*not UTF-8 text at line 1, byte 3; send it as UTF-8/)
  assert.equal(await post(' '.repeat(1048576)), '200 null')
})

test('with a token, only public routes are open', async t => {
  const { ask } = await start(t, 'secret')
  assert.equal(await ask('/open'), '200 open')
  assert.match(await ask('/groups/a'), /^401 /)
  assert.match(await ask('/groups/a', { headers: { authorization: 'Bearer secre' } }), /^401 /)
  assert.match(await ask('/groups/a', { headers: { authorization: 'Bearer secret' } }), /^200 /)
})

test('pages of other web sites are refused', async t => {
  const { begin, url } = await start(t)
  const statusOf = async (headers: object) => (await begin('/groups/a', headers)).resume().statusCode
  assert.equal(await statusOf({ origin: url }), 200)
  assert.equal(await statusOf({ origin: 'http://site.invalid' }), 403)
  assert.equal(await statusOf({ host: 'site.invalid' }), 403)
})

test('pipelined requests are answered in order', async t => {
  const { port } = await start(t)
  const requestOf = (id: number) =>
    `GET /groups/${id} HTTP/1.1\r\nHost: localhost\r\n${id === 3 ? 'Connection: close\r\n' : ''}\r\n`
  const socket = connect(port, '127.0.0.1')
  socket.write([1, 2, 3].map(requestOf).join(''))
  assert.deepEqual((await textOf(socket)).match(/"\d"/g), ['"1"', '"2"', '"3"'])
})

test('the oldest of many unread responses loses its connection', async t => {
  const body = new Array(40).fill(Buffer.alloc(1048576))
  const { begin } = await start(t, null, [{ method: 'GET', path: '/', handle: () => ({ status: 200, body }) }])
  const [oldest, ...others] = [await begin('/'), await begin('/'), await begin('/')]
  await assert.rejects(once(oldest.resume(), 'end'), /aborted/)
  for (const response of others) await once(response.resume(), 'end')
})

test('closing aborts a route that waits', async t => {
  let aborted: Promise<unknown> | undefined
  const handle: Route['handle'] = async ({ signal }) => {
    aborted = once(signal, 'abort')
    await Promise.all([aborted, server.close()])
    return text('late')
  }
  const server = await start(t, null, [{ method: 'GET', path: '/', handle }])
  await assert.rejects(server.ask('/'))
  assert.ok(await aborted)
})

const seed = testSeed()
test(`random paths and bodies cause no unexpected error (SEED=${seed})`, async t => {
  const { ask, logger } = await start(t)
  const random = new SeededRandom(seed)
  const pieces = ['/', 'groups/', '%', '%ff', '%00', '?', ':', '*', ';', 'ü', 'echo']
  for (let i = 0; i < 100; i++) {
    assert.match(
      await ask(`/${Array.from({ length: random.below(6) }, () => random.pick(pieces)).join('')}`),
      /^(200|40[045])/,
    )
    assert.match(await ask('/echo', { method: 'POST', body: random.bytes(random.below(8)) }), /^[24]00/)
  }
  assert.deepEqual(logger.lines, [])
})
