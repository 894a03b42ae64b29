/** `npm run compat -- object-store [SERVER...]`: runs the contract of object stores on real S3 servers. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { mapConcurrently } from '#src/base/concurrency.js'
import { type BucketLocation, parseStoreUrl } from '#src/config/store-url.js'
import type { ObjectStore } from '#src/object-store/object-store.js'
import { openS3Store } from '#src/object-store/s3/s3-store.js'
import { allOf, failsAs, keysIn, STORE_CONTRACT } from '../../support/store-contract.js'
import { PrintedResults } from '../printed-results.js'
import { check, eventually, type SuiteContext } from '../suite.js'
import { S3_SERVERS, type S3Server, type S3ServerName, startS3Server } from './servers.js'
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
    await once(damaging.listen(0, '127.0.0.1'), 'listening')
    const through = server.open(server.url('own', (damaging.address() as AddressInfo).port))
    try {
      await through.put('k', Buffer.from('whole'))
      assert.deepEqual([puts, String(await store.get('k', 9))], [2, 'whole'])
    } finally {
      through.close()
      damaging.close()
    }
  },

  async 'is reached again after an outage'(server) {
    const proxy = await startStoreProxy(server.port, 5)
    const through = server.open(server.url('own', proxy.port))
    try {
      await through.put('k', ONE)
      proxy.cutOff()
      const read = through.get('k', 1)
      await eventually(async () => assert.ok(proxy.counts.GET! >= 2), 10_000, 10)
      proxy.restore()
      assert.deepEqual(await read, ONE)
    } finally {
      through.close()
      proxy.close()
    }
  },
}

/** Returns the exit status. */
export async function objectStoreMain(args: readonly string[]): Promise<number> {
  const unknown = args.find(name => !S3_SERVERS.includes(name as S3ServerName))
  if (unknown !== undefined) throw new Error(`${unknown} is not one of the servers ${S3_SERVERS.join(', ')}`)
  const results = new PrintedResults()
  const context: SuiteContext = { bootstrap: '', prefix: '', match: '', report: results.report }
  for (const name of args.length > 0 ? (args as S3ServerName[]) : S3_SERVERS) {
    const server = await startS3Server(name)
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
    try {
      const interruptUpload = (key: string): Promise<void> => beginUpload(server, `own/${key}`)
      for (const [behaviour, body] of Object.entries(STORE_CONTRACT)) {
        await run(behaviour, store => body({ store, interruptUpload }))
      }
      for (const [behaviour, body] of Object.entries(CHECKS)) await run(behaviour, store => body(server, store))
    } finally {
      await server.stop()
    }
  }
  return results.end()
}

async function beginUpload(server: S3Server, key: string): Promise<void> {
  const path = key.split('/').map(encodeURIComponent).join('/')
  const [, id] = /<UploadId>(.*)<\/UploadId>/.exec(await (await server.request('POST', `${path}?uploads`)).text())!
  assert.ok((await server.request('PUT', `${path}?partNumber=1&uploadId=${encodeURIComponent(id!)}`, 'half')).ok)
}

async function emptyBucket(server: S3Server): Promise<void> {
  const store = server.open()
  try {
    await store.delete(await keysIn(store))
    for (const upload of await allOf(store.listUnfinished(''))) await store.abortUnfinished(upload)
  } finally {
    store.close()
  }
}
