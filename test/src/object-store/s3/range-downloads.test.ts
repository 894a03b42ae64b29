import assert from 'node:assert/strict'
import type { ServerResponse } from 'node:http'
import { type TestContext, test } from 'node:test'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import { SeededRandom } from '../../../support/random.js'
import { answerError, type MockS3 } from '../../../support/stores/mock-s3.js'
import { failsAs } from '../../../support/stores/store-contract.js'
import { KEY, mockBucket } from './support.js'

const BYTES = new SeededRandom(1).bytes(700_000)
const LENGTH = 300_000
const HEAD = `HTTP/1.1 206 Partial\r\nContent-Range: bytes 5-${LENGTH + 4}/${BYTES.length}\r\nContent-Length: ${LENGTH}\r\n`
const BODY = BYTES.subarray(5, 5 + LENGTH)

/** Answers as S3 does, with a length. Returns the sockets that were used. */
function answerRanges(mock: MockS3, first?: (answer: ServerResponse) => unknown): Set<unknown> {
  const sockets = new Set<unknown>()
  mock.intercept = ({ headers }, answer) => {
    const isFirst = sockets.size === 0
    sockets.add(answer.socket)
    const [from, to] = headers.range!.slice('bytes='.length).split('-').map(Number) as [number, number]
    const part = BYTES.subarray(from, to + 1)
    const range = `bytes ${from}-${from + part.length - 1}/${BYTES.length}`
    if (isFirst && first !== undefined) first(answer)
    else answer.writeHead(206, { 'content-range': range, 'content-length': part.length }).end(part)
    return true
  }
  return sockets
}

async function secureBucket(context: TestContext) {
  const lifetime = { now: Date.now(), days: 1 }
  const authority = CertificateAuthority.create(lifetime)
  const { key, chain } = authority.issue({ name: 'store', hosts: ['127.0.0.1'], ...lifetime })
  const { mock, open, file } = await mockBucket(context, { key, cert: chain })
  await failsAs(open().read('k', 0, Buffer.alloc(LENGTH)), 'refused', /certificate/)
  assert.equal(mock.requests.length, 0)
  return { mock, open: () => open({ variables: { ...KEY, AWS_CA_BUNDLE: file('ca.pem', authority.certificate) } }) }
}

for (const [name, bucketOf] of Object.entries({ 'without TLS': mockBucket, 'with TLS': secureBucket })) {
  test(`large ranges arrive over one connection, also at the end of the object, ${name}`, async context => {
    const { mock, open } = await bucketOf(context)
    const sockets = answerRanges(mock)
    const store = open()
    for (const position of [0, 5, 600_000, 699_999]) {
      const target = Buffer.alloc(LENGTH)
      const count = await store.read('k', position, target)
      assert.ok(target.subarray(0, count).equals(BYTES.subarray(position, position + LENGTH)))
    }
    assert.deepEqual([sockets.size, mock.requests.length], [1, 4])
    assert.match(mock.requests[0]!.headers.authorization!, /SignedHeaders=host;/)
  })
}

const raw =
  (...pieces: (string | Buffer)[]) =>
  async ({ socket }: ServerResponse) => {
    for (const piece of pieces) await new Promise(resolve => socket!.write(piece, () => setImmediate(resolve)))
    socket!.end()
  }

/** The first answer, and the number of requests after which the read has its bytes. */
const ANSWERS: Record<string, [(answer: ServerResponse) => unknown, number]> = {
  'a head in pieces': [raw(HEAD.slice(0, 20), HEAD.slice(20), '\r', '\n', BODY), 1],
  'an error': [answer => answerError(answer, 503, 'SlowDown'), 2],
  'the whole object': [answer => answer.end(BYTES), 2],
  'another range': [raw(HEAD.replace('5-300004', '6-300005'), '\r\n', BYTES.subarray(6, 6 + LENGTH)), 2],
  'two lengths': [raw(HEAD, 'Content-Length: 7\r\n\r\n', Buffer.alloc(LENGTH)), 2],
  chunks: [raw(HEAD, 'Transfer-Encoding: chunked\r\n\r\n', Buffer.alloc(LENGTH)), 2],
  'a head without an end': [raw(HEAD, `X: ${'x'.repeat(40_000)}`), 2],
  'a body that is cut off': [raw(HEAD, '\r\n', BODY.subarray(1)), 2],
  'a body that stalls': [({ socket }) => socket!.write(`${HEAD}\r\nx`), 2],
}

for (const [name, [first, requests]] of Object.entries(ANSWERS)) {
  test(`a large range is right after ${name}`, async context => {
    const { mock, open } = await mockBucket(context)
    answerRanges(mock, first)
    const target = Buffer.alloc(LENGTH)
    const store = open(name.endsWith('stalls') ? { limits: { idleMs: 500 } } : {})
    assert.equal(await store.read('k', 5, target), LENGTH)
    assert.deepEqual([target.equals(BODY), mock.requests.length], [true, requests])
  })
}

test('a download that was aborted no longer writes to its buffer', async context => {
  const { mock, open } = await mockBucket(context)
  const aborting = new AbortController()
  const target = Buffer.alloc(LENGTH)
  const started = new Promise<ServerResponse>(resolve => answerRanges(mock, resolve))
  const reading = open().read('k', 5, target, aborting.signal)
  const { socket } = await started
  socket!.write(Buffer.concat([Buffer.from(`${HEAD}\r\n`), Buffer.from([1])]))
  while (target[0] === 0) await new Promise(setImmediate)
  socket!.write(BODY.subarray(1))
  aborting.abort(new Error('enough'))
  await assert.rejects(reading, /enough/)
  await new Promise(resolve => socket!.once('close', resolve))
  assert.ok(target.subarray(1).every(byte => byte === 0))
})
