import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runInNewContext } from 'node:vm'
import { inOwnRealm, setup } from '#src/testing/runners/setup.js'

class Instance {
  readonly port = 7
  #closes = 0

  get closes(): number {
    return this.#closes
  }

  async close(): Promise<void> {
    this.#closes++
  }
}

function declared(start = async () => new Instance()) {
  const before: (() => Promise<void>)[] = []
  const after: (() => Promise<void>)[] = []
  const proxy = setup('setupBroker', { beforeAll: run => before.push(run), afterAll: run => after.push(run) }, start)
  return { proxy, beforeAll: before[0]!, afterAll: after[0]! }
}

test('the result forwards fields, getters and methods to the started instance', async () => {
  const instance = new Instance()
  const { proxy, beforeAll, afterAll } = declared(async () => instance)
  await beforeAll()
  assert.deepEqual({ ...proxy }, { port: 7 })
  assert.ok('close' in proxy)
  const { close } = proxy
  await close()
  assert.equal(proxy.closes, 1)
  await afterAll()
  assert.equal(instance.closes, 2)
  assert.throws(() => proxy.port, /was closed/)
})

test('before the start, the result can be awaited, and reading it says where to use it', async () => {
  const { proxy } = declared()
  assert.ok((await proxy) === proxy)
  assert.throws(() => proxy.port, /cannot read "port": setupBroker\(\) has not started yet. Use it in a test/)
})

test('a failed start is reported by its hook and by later uses, but not by the close', async () => {
  const { proxy, beforeAll, afterAll } = declared(() => Promise.reject(new Error('the port is in use')))
  await assert.rejects(beforeAll(), /the port is in use/)
  assert.throws(() => proxy.port, /setupBroker\(\) failed: the port is in use/)
  await afterAll()
})

test('an instance that starts after the timeout of its hook is closed', async () => {
  let finishStart!: (instance: Instance) => void
  const { beforeAll, afterAll } = declared(() => new Promise(resolve => (finishStart = resolve)))
  const hooks = [beforeAll(), afterAll()]
  const instance = new Instance()
  finishStart(instance)
  await Promise.all(hooks)
  assert.equal(instance.closes, 1)
})

test('data of another realm gets the prototypes of this one', async () => {
  const json = '[{"key":null,"value":{"then":1,"__proto__":[2]}}]'
  assert.deepEqual(await inOwnRealm(runInNewContext('Promise.resolve(JSON.parse(json))', { json })), JSON.parse(json))
})

test('bytes and values of this realm are not copied', () => {
  for (const value of [runInNewContext('Uint8Array.of(1)'), [{}]]) assert.equal(inOwnRealm(value), value)
})
