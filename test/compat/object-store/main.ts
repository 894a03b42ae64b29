import assert from 'node:assert/strict'
import { createServer, request } from 'node:http'
import { mapConcurrently } from '#src/base/concurrency.js'
import { type BucketLocation, parseStoreUrl } from '#src/config/tiering/store-url.js'
import type { ObjectStore } from '#src/object-store/object-store.js'
import { openS3Store } from '#src/object-store/s3/s3-store.js'
import { check, closing, part, type SuiteContext } from '../../harness/checks.js'
import { toggle, UsageError } from '../../harness/flags.js'
import { listenLocally } from '../../harness/ports.js'
import { defineSuite } from '../../harness/suite.js'
import { startForwardProxy } from '../../support/network/forward-proxy.js'
import { allOf, failsAs, keysIn, STORE_CONTRACT } from '../../support/stores/store-contract.js'
import { eventually } from '../../support/wait.js'
import { checkSdkAnswers } from './aws-sdks.js'
import { PROTECTED_BUCKETS } from './protected-buckets.js'
import { beginUpload, S3_SERVERS, type S3Server, type S3ServerName, startS3Server } from './servers.js'
import { startStoreProxy } from './store-proxy.js'

const ONE = Buffer.from('1')

/** What only a real server can show. */
const CHECKS: Readonly<Record<string, (server: S3Server, store: ObjectStore) => Promise<void>>> = {
  async 'lists and deletes more than 1,000 objects'(_server, store) {
    const keys = Array.from({ length: 1100 }, (_, at) => `many/${at % 3}/${at}`).sort()
    await mapConcurrently(keys, key => store.put(key, ONE))
    assert.deepEqual(await keysIn(store), keys)
    await store.delete(keys)
    assert.deepEqual(await keysIn(store), [])
  },

  async 'refuses a wrong secret and a missing bucket'(server) {
    const location = parseStoreUrl(server.url()) as BucketLocation
    const wrong = openS3Store(location, { ...server.env, AWS_SECRET_ACCESS_KEY: 'wrong' })
    await failsAs(wrong.get('k', 9), 'refused', /signature/i).finally(() => wrong.close())
    const absent = openS3Store({ ...location, bucket: 'absent' }, server.env)
    await failsAs(absent.get('k', 9), 'refused', /NoSuchBucket/).finally(() => absent.close())
  },

  async 'notices an upload that was damaged on its way, so that it is sent again'(server, store) {
    let puts = 0
    const damaging = createServer(async (asked, answer) => {
      const body = Buffer.concat(await asked.toArray())
      if (puts++ === 0) body[0]! ^= 1
      const { method, url: path, headers } = asked
      request({ host: '127.0.0.1', port: server.port, method, path, headers, agent: false }, received => {
        received.pipe(answer.writeHead(received.statusCode!, received.headers))
      }).end(body)
    })
    using _damaging = closing(damaging)
    using through = closing(server.open(server.url('own', await listenLocally(damaging))))
    await through.put('k', Buffer.from('whole'))
    assert.deepEqual([puts, String(await store.get('k', 9))], [2, 'whole'])
  },

  async 'does all its work although the first answer to each request is lost'(server, store) {
    using proxy = closing(await startStoreProxy(server.port))
    const seen = new Set<string>()
    proxy.losesAnswer = (method, path) => seen.size < seen.add(method + path).size
    using through = closing(server.open(server.url('own', proxy.port)))
    const bytes = Buffer.alloc(9 * 2 ** 20, 'abc')
    await through.put('large', bytes)
    assert.ok(bytes.equals(await store.get('large', bytes.length)))
    assert.equal(proxy.counts.PUT, 4, 'each of the two parts is sent twice')
    await Promise.all(['first', 'second'].map(key => through.put(key, ONE)))
    await Promise.all([through.delete(['first']), through.delete(['second', 'large'])])
    for (const upload of await allOf(store.listUnfinished(''))) await through.abortUnfinished(upload)
    assert.deepEqual([await keysIn(store), await allOf(store.listUnfinished(''))], [[], []])
  },

  async 'accepts the signature of a request through HTTP_PROXY'(server, store) {
    using proxy = closing(await startForwardProxy(server.port))
    const location = parseStoreUrl(`${server.url('own').replace('127.0.0.1', 's3.test')}&proxy=always`)
    using through = closing(openS3Store(location as BucketLocation, { ...server.env, HTTP_PROXY: proxy.address }))
    await through.put('a b+c', ONE)
    assert.deepEqual(await keysIn(store), ['a b+c'])
  },

  async 'is reached again after an outage'(server) {
    using proxy = closing(await startStoreProxy(server.port, 5))
    using through = closing(server.open(server.url('own', proxy.port)))
    await through.put('k', ONE)
    proxy.cutOff()
    const read = through.get('k', 1)
    await eventually(async () => assert.ok(proxy.counts.GET! >= 2), 10_000, 10)
    proxy.restore()
    assert.deepEqual(await read, ONE)
  },
}

const PARTS = [...S3_SERVERS, 'sdks']

export const suite = defineSuite({
  about: `Runs the contract of object stores on real S3 servers: ${S3_SERVERS.join(', ')}.
The part \`sdks\` checks the recorded endpoints of AWS's SDKs.`,
  operands: '[SERVER]... [sdks]',
  flags: { write: toggle('record the endpoints again') },
  async run(context, { flags, operands }) {
    const unknown = operands.find(name => !PARTS.includes(name))
    if (unknown !== undefined) throw new UsageError(`${unknown} is not one of ${PARTS.join(', ')}`)
    const isChosen = (name: string): boolean => operands.length === 0 || operands.includes(name)
    if (isChosen('sdks')) {
      await check(context, "AWS's SDKs choose the recorded endpoints", () => checkSdkAnswers(flags.write))
    }
    for (const name of S3_SERVERS.filter(isChosen)) await part(context, '', own => checkServer(own, name))
  },
})

async function checkServer(context: SuiteContext, name: S3ServerName): Promise<void> {
  const server = await startS3Server(name)
  context.defer(server.stop)
  const run = (behaviour: string, body: (store: ObjectStore) => Promise<void>): Promise<void> =>
    check(context, `${name} ${behaviour}`, async () => {
      const store = server.open(`${server.url('own')}&part-size=${5 * 2 ** 20}`)
      try {
        await body(store)
      } finally {
        store.close()
        await emptyBucket(server)
      }
    })
  const interruptUpload = (key: string): Promise<void> => beginUpload(server, `own/${key}`)
  for (const [behaviour, body] of Object.entries(STORE_CONTRACT)) {
    await run(behaviour, store => body({ store, interruptUpload }))
  }
  const checks: typeof CHECKS = { ...CHECKS, ...(name === 'minio' ? PROTECTED_BUCKETS : {}) }
  for (const [behaviour, body] of Object.entries(checks)) await run(behaviour, store => body(server, store))
}

async function emptyBucket(server: S3Server): Promise<void> {
  using store = closing(server.open())
  await store.delete(await keysIn(store))
  for (const upload of await allOf(store.listUnfinished(''))) await store.abortUnfinished(upload)
}
