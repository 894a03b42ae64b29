import assert from 'node:assert/strict'
import type { ServerResponse } from 'node:http'
import { test } from 'node:test'
import { poll } from '#src/base/retry.js'
import { type BucketLocation, parseStoreUrl } from '#src/config/tiering/store-url.js'
import { answerError, type MockRequest } from '../../../support/stores/mock-s3.js'
import { failsAs } from '../../../support/stores/store-contract.js'
import { mockBucket } from './support.js'

/** Two parts. */
const LARGE = Buffer.alloc(5 * 2 ** 20 + 1, 'new')
const EMPTY = Buffer.alloc(0)
const SSE = 'x-amz-server-side-encryption'

function callOf({ method, query }: MockRequest): string {
  if (query.has('uploadId')) return { PUT: 'part', POST: 'complete' }[method] ?? 'abort'
  return query.has('uploads') ? 'create' : method
}

/** The bucket does the work, but the connection breaks in place of the answer. */
function lose(answer: ServerResponse): void {
  Object.assign(answer, { end: () => answer.destroy() })
}

const FAULTS = {
  'is lost': lose,
  'is an error with the status 200': (answer: ServerResponse) =>
    answerError(answer.setHeader('etag', '"x"'), 200, 'InternalError'),
}

for (const [name, fault] of Object.entries(FAULTS)) {
  test(`each call succeeds if its first answer ${name}`, async context => {
    const { mock, open } = await mockBucket(context)
    const store = open()
    const count = (call: string): number => mock.requests.filter(request => callOf(request) === call).length
    mock.intercept = (request, answer) => count(callOf(request)) === 1 && fault(answer)
    await store.put('large', LARGE)
    assert.ok(mock.objects.get('own/large')!.equals(LARGE))
    assert.equal(count('part'), 3)
    await store.put('small', EMPTY)
    assert.ok(mock.objects.has('own/small'))
    await store.delete(['k'])
    await store.delete(['small', 'large'])
    const id = mock.beginUpload('own/half')
    await store.abortUnfinished({ key: 'half', id, startedMs: 0 })
    assert.deepEqual([mock.objects.size, mock.uploads.has(id)], [0, false])
  })
}

test('an upload succeeds if all answers to its completion are lost', async context => {
  const { mock, open } = await mockBucket(context)
  mock.intercept = (request, answer) => callOf(request) === 'complete' && lose(answer)
  await open().put('k', LARGE)
  assert.ok(mock.objects.get('own/k')!.equals(LARGE))
})

test('an aborted upload is made once more, and an older object of its key and size is no success', async context => {
  const { mock, open } = await mockBucket(context)
  const store = open()
  await store.put('k', Buffer.alloc(LARGE.length, 'old'))
  let aborts = 3
  mock.intercept = request => callOf(request) === 'complete' && aborts-- > 0 && mock.uploads.clear()
  await failsAs(store.put('k', LARGE), 'unavailable', /NoSuchUpload/)
  await store.put('k', LARGE)
  assert.ok(mock.objects.get('own/k')!.equals(LARGE))
})

test('an upload is repeated even if its first attempt took longer than the time for repetitions', async context => {
  const { mock, open } = await mockBucket(context)
  mock.intercept = async (_, answer) => {
    if (mock.requests.length > 1) return
    const endMs = performance.now() + 200
    await poll(60_000, 20, () => performance.now() > endMs)
    lose(answer)
  }
  await open({ limits: { retryMs: 200 } }).put('k', EMPTY)
  assert.equal(mock.requests.length, 2)
})

test('an empty object has the checksum that Object Lock demands', async context => {
  const { mock, open } = await mockBucket(context)
  await open().put('lease', EMPTY)
  await open().put('index', { size: 0, read: async () => {} })
  assert.deepEqual(
    mock.requests.map(({ headers }) => headers['content-md5']),
    Array(2).fill('1B2M2Y8AsgTpgAmY7PhCfg=='),
  )
})

test('only the requests that create an object ask for encryption', async context => {
  const arn = 'arn:aws:kms:eu-west-1:111122223333:key/a-1'
  for (const [query, expected] of [
    ['sse=AES256', 'AES256'],
    [`sse-kms-key-id=${arn}`, `aws:kms,${arn}`],
  ]) {
    const { mock, open } = await mockBucket(context)
    const store = open({ location: parseStoreUrl(`s3://records?part-size=5242880&${query}`) as BucketLocation })
    await store.put('large', LARGE)
    await store.withPrefix('other/').put('empty', EMPTY)
    await store.read('large', 0, Buffer.alloc(1))
    await store.delete(['large'])
    const asked = mock.requests.flatMap(request => {
      const values = [SSE, `${SSE}-aws-kms-key-id`].flatMap(name => request.headers[name] ?? [])
      return values.length === 0 ? [] : `${callOf(request)} ${values}`
    })
    assert.deepEqual(asked, [`create ${expected}`, `PUT ${expected}`])
  }
})

test('a server that ignores the request for encryption is refused, and a busy KMS is asked again', async context => {
  const { mock, open } = await mockBucket(context)
  const store = open({ location: parseStoreUrl('s3://records?sse=aws:kms') as BucketLocation })
  mock.intercept = (_, answer) => mock.requests.length === 1 && answerError(answer, 400, 'KMS.ThrottlingException')
  await store.put('k', EMPTY)
  mock.intercept = ({ headers }) => void delete headers[SSE]
  await failsAs(store.put('k', EMPTY), 'refused', /does not confirm the encryption/)
})

test('parts get the headers for encryption only after a denial, and keep them only if they help', async context => {
  const { mock, open } = await mockBucket(context)
  const store = open({ location: { encryption: 'AES256' } })
  // AWS answers like this if the user lacks kms:Decrypt.
  mock.intercept = ({ method, headers }, answer) =>
    method === 'PUT' &&
    (SSE in headers ? answerError(answer, 400, 'InvalidArgument') : answerError(answer, 403, 'AccessDenied'))
  await failsAs(store.put('k', LARGE), 'refused', /AccessDenied/)
  let denials = 0
  mock.intercept = ({ headers }, answer) =>
    !(SSE in headers) && ++denials > 0 && answerError(answer, 403, 'AccessDenied')
  await store.put('k', LARGE)
  assert.ok(denials === 1 || denials === 2, `${denials} denials`)
})
