import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { test } from 'node:test'
import { poll } from '#src/base/retry.js'
import { resolveBucket } from '#src/object-store/s3/aws-endpoints.js'
import { AwsSettings } from '#src/object-store/s3/aws-settings.js'
import { buildUrl } from '#src/object-store/s3/bucket-client.js'
import { partBytesOf } from '#src/object-store/s3/uploads.js'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import { answerError, type MockRequest, type MockS3 } from '../../../support/stores/mock-s3.js'
import { allOf, failsAs, keysIn } from '../../../support/stores/store-contract.js'
import { KEY, mockBucket, signerOf } from './support.js'

const MIB = 2 ** 20
const ONE = Buffer.from('1')
type Answer = (answer: ServerResponse) => unknown

/** The next requests that match get these answers, one each. */
function answerWith(mock: MockS3, answers: Answer[], matches = (_: MockRequest) => true): void {
  mock.intercept = (request, answer) => {
    const next = matches(request) ? answers.shift() : undefined
    next?.(answer)
    return next !== undefined
  }
}

const error =
  (status: number, code: string, more = ''): Answer =>
  answer =>
    answerError(answer, status, code, more)
const isCompletion = ({ method, query }: MockRequest): boolean => method === 'POST' && query.has('uploadId')

test('errors that may pass are tried again, on the same connection if it is intact', async context => {
  const { mock, open } = await mockBucket(context)
  const store = open({ limits: { attemptsMax: 9 } })
  answerWith(mock, [error(503, 'SlowDown'), error(500, 'InternalError'), error(400, 'RequestTimeout'), error(429, '')])
  assert.equal(String(await store.get('k', 99)), '0123456789')
  assert.deepEqual([mock.requests.length, mock.connections], [5, 1])
})

test('a refusal is not repeated, and only NoSuchKey means that an object is missing', async context => {
  const { mock, open } = await mockBucket(context)
  const store = open()
  const cases = [
    [
      error(403, 'AccessDenied', '<Message>No\nhunter2</Message>'),
      /^s3:\/\/records\/own\/: k: AccessDenied \(403\): No\\n\[hidden\]$/,
    ],
    [(answer: ServerResponse) => answer.writeHead(206).end('a part'), /HTTP status 206/],
    [error(404, 'NoSuchBucket'), /NoSuchBucket/],
    [(answer: ServerResponse) => answer.writeHead(404).end('<html>'), /HTTP status 404/],
    [(answer: ServerResponse) => answer.writeHead(307, { location: `${mock.endpoint}/else` }).end(), /status 307/],
  ] as const
  for (const [answer, message] of cases) {
    answerWith(mock, [answer])
    await failsAs(store.get('k', 99), 'refused', message)
  }
  assert.equal(mock.requests.length, cases.length)
})

test('a bucket without space is full, however its server says so', async context => {
  const { mock, open } = await mockBucket(context)
  const store = open()
  const answers = [
    error(507, 'XMinioStorageFull'),
    error(507, ''),
    error(500, 'InternalError', '<Message>Please try again.: cause(no space left on device)</Message>'),
    error(400, 'XMinioAdminBucketQuotaExceeded'),
    error(403, 'QuotaExceeded'),
    error(403, 'AccessDenied', '<Message>Forbidden: Bucket size quota is reached, maximum total size</Message>'),
  ]
  for (const answer of answers) {
    answerWith(mock, [answer])
    await failsAs(store.put('k', ONE), 'full')
  }
  answerWith(mock, Array(4).fill(error(400, 'IncompleteBody')))
  await failsAs(store.put('k', ONE), 'full', /disk may be full/)
  await store.put('k', ONE)
  answerWith(mock, [error(200, 'QuotaExceeded')], isCompletion)
  await failsAs(store.put('large', Buffer.alloc(5 * MIB + 1)), 'full')
  answerWith(mock, [answer => answer.end('<DeleteResult><Error><Code>XMinioStorageFull</Code></Error></DeleteResult>')])
  await failsAs(store.delete(['a', 'b']), 'full')
})

test('a store that keeps failing is unavailable after the last attempt', async context => {
  const { mock, open } = await mockBucket(context)
  mock.intercept = (_, answer) => answerError(answer, 503, 'SlowDown')
  await failsAs(open().put('k', ONE), 'unavailable', /SlowDown/)
  assert.equal(mock.requests.length, 3)
  mock.close()
  await failsAs(open().get('k', 99), 'unavailable', /ECONNREFUSED/)
})

test('an answer that stalls or only trickles ends at its time limit', async context => {
  const { mock, open } = await mockBucket(context)
  mock.intercept = () => true
  await failsAs(open({ limits: { idleMs: 20, attemptsMax: 1 } }).get('k', 99), 'unavailable', /no (progress|complete)/)
  const trickle = (answer: ServerResponse): unknown =>
    answer.write(' ', failure => failure || setImmediate(trickle, answer))
  answerWith(mock, [trickle])
  await failsAs(keysIn(open({ limits: { idleMs: 60, attemptsMax: 1 } })), 'unavailable', /no (progress|complete)/)
})

test('a read is repeated if its answer breaks off, is too short or has another range', async context => {
  const { mock, open } = await mockBucket(context)
  const range = (text: string, more = {}) => ({ 'content-range': `bytes ${text}/10`, ...more })
  answerWith(mock, [
    answer => answer.writeHead(206, range('2-5', { 'content-length': 4 })).write('xx', () => answer.destroy()),
    answer => answer.writeHead(206, range('2-3')).end('xx'),
    answer => answer.writeHead(206, range('3-6')).end('xxxx'),
    answer => answer.socket!.end('HTTP/1.0 200 OK\r\n\r\nxxx'),
  ])
  const target = Buffer.alloc(4)
  assert.equal(await open({ limits: { attemptsMax: 5 } }).read('k', 2, target), 4)
  assert.equal(String(target), '2345')
})

test('a range is cut from the answer of a server that ignores it', async context => {
  const { mock, open } = await mockBucket(context)
  answerWith(mock, [answer => answer.end('abcdefghij')])
  const target = Buffer.alloc(4)
  assert.equal(await open().read('k', 3, target), 4)
  assert.equal(String(target), 'defg')
})

test('an object that is too large is damaged, also if its length is not announced', async context => {
  const { mock, open } = await mockBucket(context)
  answerWith(mock, [answer => answer.write('0123456789')])
  await failsAs(open().get('k', 9), 'damaged')
})

test('an upload is no success unless the answer comes from an S3 server', async context => {
  const { mock, open } = await mockBucket(context)
  answerWith(mock, [answer => answer.end('<html>Welcome</html>')])
  await failsAs(open().put('k', ONE), 'refused', /is the endpoint an S3 server/)
})

test('the region and the time of the server are taken over', async context => {
  const { mock, open } = await mockBucket(context)
  const store = open({ limits: { attemptsMax: 4 } })
  answerWith(mock, [
    answer => answerError(answer.setHeader('x-amz-bucket-region', 'eu-west-1'), 301, 'PermanentRedirect'),
    error(400, 'AuthorizationHeaderMalformed', '<Region>garage</Region>'),
    answer => answerError(answer.setHeader('date', 'Tue, 01 Jan 2002 10:00:00 GMT'), 403, 'RequestTimeTooSkewed'),
  ])
  await store.get('k', 99)
  await store.get('k', 99)
  assert.deepEqual(
    mock.requests.map(signerOf),
    ['us-east-1', 'eu-west-1', 'garage', 'garage', 'garage'].map(at => `id ${at}`),
  )
  assert.match(String(mock.requests.at(-1)!.headers['x-amz-date']), /^20020101T10/)
})

test('an error in a completion with the status 200 is repeated, and a failed upload is aborted', async context => {
  const { mock, open } = await mockBucket(context)
  const store = open()
  const bytes = Buffer.alloc(5 * MIB + 1)
  answerWith(mock, [error(200, 'InternalError'), answer => answer.end('   ')], isCompletion)
  await store.put('large', bytes)
  assert.equal(mock.objects.get('own/large')?.length, bytes.length)
  answerWith(mock, Array(2).fill(error(200, 'InvalidPart')), isCompletion)
  await failsAs(store.put('other', bytes), 'refused', /InvalidPart/)
  answerWith(mock, Array(4).fill(error(404, 'NoSuchUpload')), ({ method }) => method === 'PUT')
  await failsAs(store.put('other', bytes), 'unavailable', /NoSuchUpload/)
  assert.deepEqual([mock.uploads.size, mock.objects.has('own/other')], [0, false])
})

test('an upload that its caller aborts is removed from the server', async context => {
  const { mock, open } = await mockBucket(context)
  const controller = new AbortController()
  const events = new EventEmitter()
  mock.intercept = ({ method }) => {
    events.emit(method)
    if (method === 'PUT') controller.abort()
    return method === 'PUT'
  }
  const removed = once(events, 'DELETE')
  await assert.rejects(open().put('large', Buffer.alloc(5 * MIB + 1), controller.signal), { name: 'AbortError' })
  await removed
})

test('uploads that hang hold at most eight parts in memory, and do not delay reads', async context => {
  const { mock, open } = await mockBucket(context)
  const store = open()
  const events = new EventEmitter()
  let [reads, puts] = [0, 0]
  mock.intercept = ({ method }) => {
    if (method === 'PUT') events.emit(`${++puts} puts`)
    return method === 'PUT'
  }
  const content = { size: 9, read: async () => void reads++ }
  const all = [...Array(20).fill(content), ...Array(40).fill(ONE)].map((one, at) => store.put(`${at}`, one))
  await once(events, '32 puts')
  await store.get('k', 99)
  assert.deepEqual([reads, puts], [8, 32])
  store.close()
  await Promise.all(all.map(put => failsAs(put, 'unavailable', /closed/)))
})

test('parts grow so that an object never has more than 10,000', () => {
  assert.equal(partBytesOf(10_000 * 5 * MIB, 5 * MIB), 5 * MIB)
  assert.equal(partBytesOf(10_000 * 5 * MIB + 1, 5 * MIB), 5 * MIB + 1)
})

test('a listing continues after an empty page, leaves out markers of folders, and never ends early', async context => {
  const { mock, open } = await mockBucket(context)
  const store = open()
  mock.objects.set('own/folder/', Buffer.alloc(0))
  const page =
    (more: string): Answer =>
    answer =>
      answer.end(`<ListBucketResult><IsTruncated>true</IsTruncated>${more}</ListBucketResult>`)
  const again = page('<NextContinuationToken>own/a</NextContinuationToken>')
  answerWith(mock, [again])
  assert.deepEqual(await keysIn(store), ['k'])
  answerWith(mock, [again, again, page(''), answer => answer.end('<ListBucketResult><Contents>')])
  await failsAs(keysIn(store), 'unavailable', /not a complete ListBucketResult/)
})

test('an upload without a time is as old as its first listing', async context => {
  const { mock, open } = await mockBucket(context)
  const upload = '<Upload><Key>own/a</Key><UploadId>1</UploadId></Upload>'
  mock.intercept = (_, answer) =>
    Boolean(answer.end(`<ListMultipartUploadsResult>${upload}</ListMultipartUploadsResult>`))
  const startedMs = async (): Promise<number> => (await allOf(open().listUnfinished('')))[0]!.startedMs
  const before = Date.now()
  const first = await startedMs()
  assert.ok(first >= before)
  await poll(1000, 1, () => Date.now() > first)
  assert.equal(await startedMs(), first)
})

test('deletions go in batches of 1,000, and each key may fail by itself', async context => {
  const { mock, open } = await mockBucket(context)
  const store = open()
  const keys = Array.from({ length: 2002 }, (_, at) => `${at}`)
  for (const key of keys) mock.objects.set(`own/${key}`, ONE)
  const failed =
    (code: string): Answer =>
    answer =>
      answer.end(`<DeleteResult><Error><Key>own/7</Key><Code>${code}</Code></Error></DeleteResult>`)
  answerWith(mock, [failed('InternalError')])
  await store.delete(keys)
  assert.deepEqual([mock.requests.length, mock.objects.size], [4, 1])
  answerWith(mock, [failed('NoSuchKey'), failed('AccessDenied'), error(501, 'NotImplemented')])
  await store.delete(['7', 'k'])
  await failsAs(store.delete(['7', 'k']), 'refused', /own\/7 was not deleted: AccessDenied/)
  await store.delete(['7', 'k'])
  assert.equal(mock.objects.size, 0)
})

test('the bucket is part of the host name only where the certificate allows it', () => {
  const none = new AwsSettings(new Map(), {})
  const url = (bucket: string, region: string, endpoint?: string, isPathStyle?: boolean): string =>
    buildUrl(resolveBucket({ kind: 'bucket', bucket, prefix: '', isPathStyle, endpoint, region }, none), {
      key: 'a b/c+(d)',
    }).href
  const key = 'a%20b/c%2B%28d%29'
  assert.equal(url('records', 'eu-west-1'), `https://records.s3.eu-west-1.amazonaws.com/${key}`)
  assert.equal(url('my.records', 'cn-north-1'), `https://s3.cn-north-1.amazonaws.com.cn/my.records/${key}`)
  assert.equal(url('records', 'x', 'http://store.test:9/s3/'), `http://store.test:9/s3/records/${key}`)
  assert.equal(url('records', 'x', 'https://store.test', false), `https://records.store.test/${key}`)
})

test('a server is trusted only if AWS_CA_BUNDLE has its authority', async context => {
  const lifetime = { now: Date.now(), days: 1 }
  const authority = CertificateAuthority.create(lifetime)
  const { key, chain } = authority.issue({ name: 'store', hosts: ['127.0.0.1'], ...lifetime })
  const { mock, open, file } = await mockBucket(context, { key, cert: chain })
  await failsAs(open().get('k', 99), 'refused', /certificate/)
  assert.equal(mock.requests.length, 0)
  const store = open({ variables: { ...KEY, AWS_CA_BUNDLE: file('ca.pem', authority.certificate) } })
  await store.put('large', Buffer.alloc(MIB))
  assert.equal((await store.get('large', MIB)).length, MIB)
})
