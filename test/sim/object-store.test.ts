import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SeededRandom } from '../support/random.js'
import { contentOf, failsAs, keysIn, STORE_CONTRACT } from '../support/stores/store-contract.js'
import { CALM_STORE, SimBucket } from './bucket.js'
import { SimStore, type StoreClient } from './object-store.js'
import { SimProcess } from './process.js'
import { Scheduler } from './scheduler.js'

/** Lets virtual time pass until the check has ended. */
async function simulate(check: (store: SimStore, client: StoreClient) => Promise<void>): Promise<void> {
  const scheduler = new Scheduler()
  const bucket = new SimBucket(scheduler, new SeededRandom(1), 2)
  bucket.wallZero = Date.now()
  const process = new SimProcess('node', () => {})
  const client = { bucket, process, mood: { ...CALM_STORE }, closing: new AbortController() }
  const tick = (): void => void scheduler.after(100, null, 'tick', tick)
  tick()
  let isOver = false
  const checked = check(new SimStore(client, 'own/'), client).finally(() => {
    isOver = true
  })
  await Promise.all([checked, scheduler.run(() => isOver)])
}

function letTimePass({ scheduler }: SimBucket, ms: number): Promise<void> {
  return new Promise(resolve => scheduler.after(ms, null, 'sleep', resolve))
}

for (const [behaviour, check] of Object.entries(STORE_CONTRACT)) {
  test(`the simulated store ${behaviour}`, () =>
    simulate((store, { bucket }) => check({ store, interruptUpload: async key => void bucket.begin(`own/${key}`) })))
}

test('a late put takes effect after it has failed', () =>
  simulate(async (store, { bucket, mood }) => {
    mood.lateOneIn = 1
    await failsAs(store.put('a', Buffer.from('x')), 'unavailable')
    assert.equal(bucket.objects.size, 0)
    await letTimePass(bucket, 10_000)
    assert.deepEqual(await keysIn(store), ['a'])
  }))

test('the requests of a process that dies take effect, and its uploads stay unfinished', () =>
  simulate(async (store, { bucket, process }) => {
    void store.put('small', Buffer.from('x'))
    void store.put('large', contentOf(Buffer.from('x')))
    process.isDead = true
    await letTimePass(bucket, 1000)
    assert.deepEqual([...bucket.objects.keys()], ['own/small'])
    assert.deepEqual(
      [...bucket.uploads.values()].map(({ key }) => key),
      ['own/large'],
    )
  }))
