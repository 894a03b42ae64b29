import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ListGroups } from '#protocol/messages/list-groups.js'
import { type StartBrokerOptions, startBroker } from '#src/index.js'
import { silentLogger } from '#src/runtime/logger.js'
import { startHttpServer } from '#src/services/http/server.js'
import type { TestControls } from '#src/testing/controls/control-types.js'
import { controlRoutes } from '#src/testing/controls/http/routes.js'
import { askAddress } from '../../../../support/cluster-client.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'
import { joinAlone } from '../data/group-member.js'
import { numbered, PATIENT, valuesOf } from '../data/own-nodes.js'

async function serve(t: TestContext, options: StartBrokerOptions = {}, replaced: Partial<TestControls> = {}) {
  const kafka = await startBroker(options)
  const routes = controlRoutes({ ...kafka, node: () => kafka, ...replaced })
  const server = await startHttpServer({ host: '127.0.0.1', port: 0, routes, logger: silentLogger })
  t.after(() => server.close().then(kafka.close))
  /** Resolves with the status and the body, as one text. */
  const send = async (name: string, body?: unknown, init: RequestInit = {}): Promise<string> => {
    const response = await fetch(`${server.url}/test/${name}`, { method: 'POST', body: JSON.stringify(body), ...init })
    return `${response.status} ${await response.text()}`
  }
  const call = async (name: string, body?: unknown) => {
    const response = await send(name, body)
    assert.match(response, /^200 /)
    return JSON.parse(response.slice(4))
  }
  return { kafka, url: server.url, names: routes.map(({ path }) => path.slice('/test/'.length)), send, call }
}

test('records travel as text, JSON and Base64, and large integers stay exact', async t => {
  const { call, send } = await serve(t)
  await call('createTopics', { topics: ['bytes'] })
  const records = [{ keyBase64: null, valueBase64: 'AP8=', headersBase64: { one: 'gA==', two: ['', 'AQ=='] } }]
  assert.deepEqual(await call('produce', { topic: 'bytes', records }), [{ partition: 0, offset: 0 }])
  assert.deepEqual(await call('records', { topic: 'bytes', format: 'bytes' }), records)
  assert.match(await send('records', { topic: 'bytes', format: 'json' }), /^409 .*not JSON/)
  await call('produce', { topic: 'json', records: ['{\n"id":9007199254740993}'] })
  assert.equal(
    await send('records', { topic: 'json', format: 'json' }),
    '200 [{"key":null,"value":{"id":9007199254740993}}]\n',
  )
  await call('produce', { topic: 'many', records: numbered(3000, 50) })
  assert.deepEqual(valuesOf(await call('records', { topic: 'many' })), numbered(3000, 50))
})

test('groups are awaited', async t => {
  const { kafka, call, send } = await serve(t, { records: { t: ['a'] } })
  const { commit } = await joinAlone(kafka.bootstrapServers, 'a/b', 't')
  assert.match(await send('consumed', { group: 'a/b', timeout: 0 }), /^424 .*lag 1/)
  await commit(1)
  await call('consumed', { group: 'a/b', ...PATIENT })
  assert.deepEqual((await call('groupStable', { group: 'a/b', ...PATIENT })).members[0].assignment, { t: [0] })
})

test('groups are read and changed', async t => {
  const { kafka, call, send } = await serve(t, { records: { t: ['a', 'b'] } })
  const { memberId } = await joinAlone(kafka.bootstrapServers, 'g', 't')
  await call('rebalance', { group: 'g' })
  assert.match(kafka.trace().text, /a test has forced a rebalance/)
  assert.match(await send('evict', { group: 'g', clientId: 'nobody' }), /^409 .*no member matches/)
  assert.deepEqual(await call('evict', { group: 'g', memberId }), [memberId])
  assert.match(await send('rewind', { group: 'g' }), /^409 .*pass topics/)
  await call('rewind', { group: 'g', topics: ['t'], to: 1 })
  assert.deepEqual(await call('offsets', { group: 'g' }), [{ topic: 't', partition: 0, offset: 1, end: 2, lag: 1 }])
  await call('configureGroup', { group: 'g', config: { 'share.auto.offset.reset': 'earliest' } })
  assert.match(await send('configureGroup', { group: 'g', config: { 'share.auto.offset.reset': 'first' } }), /^400 /)
})

test('faults hit clients and are traced, but the controls are neither', async t => {
  const { kafka, call, send } = await serve(t)
  const ask = async () => (await askAddress(kafka.bootstrapServers, ListGroups, {})).errorCode
  const fault = await call('fault', { api: ['ListGroups', 'Produce', 'Fetch'], error: 'REQUEST_TIMED_OUT' })
  await call('produce', { topic: 't', records: ['a'] })
  assert.equal((await call('records', { topic: 't' })).length, 1)
  assert.deepEqual((await call('trace')).requests, [])
  assert.match(await send('fault/hit', { ...fault, timeout: 0 }), /^424 .*0 of 1 hit/)
  const waiting = call('fault/hit', { ...fault, ...PATIENT })
  assert.equal(await ask(), ErrorCode.REQUEST_TIMED_OUT)
  assert.deepEqual(await waiting, { hits: 1 })
  await call('fault/remove', fault)
  assert.equal(await ask(), ErrorCode.NONE)
  assert.deepEqual(await call('fault/hits', fault), { hits: 1 })
  assert.match(await send('trace/text', { api: 'ListGroups' }), /^200 .*ListGroups.*REQUEST_TIMED_OUT/s)
})

test('the clock advances, snapshots are restored, and a reset ends waits', async t => {
  const { kafka, call, send } = await serve(t, { clock: 'virtual', records: { t: ['seed'] } })
  const values = async () => valuesOf(await call('records', { topic: 't' }))
  await call('produce', { topic: 't', records: ['a'] })
  const snapshot = await call('snapshot')
  await call('clock/advance', { duration: '8d' })
  assert.ok((await call('clock/now')).now > Date.now() + 7 * 86_400_000)
  await call('produce', { topic: 't', records: ['late'] })
  await call('clock/advance', { duration: '1h' })
  assert.deepEqual(await values(), ['late'])
  await call('restore', snapshot)
  await call('produce', { topic: 't', records: ['b'] })
  assert.deepEqual(await values(), ['seed', 'a', 'b'])
  const ended = assert.rejects(kafka.records('t', { count: 9, ...PATIENT }), /reset/)
  await call('reset')
  await ended
  assert.deepEqual(await values(), ['seed'])
  await call('snapshot/remove', snapshot)
  assert.match(await send('restore', snapshot), /^404 /)
})

test('the memory of snapshots is limited', async t => {
  const { call, send } = await serve(t, {}, { snapshot: async () => ({ bytes: 600 * 1048576 }) })
  const first = await call('snapshot')
  assert.match(await send('snapshot'), /^409 .*snapshot\/remove/)
  await call('snapshot/remove', first)
  assert.deepEqual(await call('snapshot'), { id: 2 })
})

test('no control accepts what a web page can send', async t => {
  const { names, send, url } = await serve(t)
  for (const name of names) {
    for (const origin of ['https://example.com', 'null', url])
      assert.match(await send(name, {}, { headers: { origin } }), /^403 /)
    for (const method of ['GET', 'OPTIONS']) assert.match(await send(name, undefined, { method }), /^405 /)
  }
})

test('mistakes get a status and a reason', async t => {
  const { send } = await serve(t)
  const cases: [string, unknown, RegExp][] = [
    ['fault', { api: 'Prodcue', disconnect: true }, /^400 .*Produce/],
    ['fault/hits', { id: 5 }, /^404 .*no fault with the id 5/],
    ['records', { topci: 't' }, /^400 .*did you mean topic/],
    ['records?topic=t', {}, /^400 .*in the body/],
    ['records', { topic: 't' }, /^409 .*does not exist/],
    ['produce', [], /^400 .*JSON object/],
    ['produce', { topic: 't', records: [{ value: 'a', timestamp: 2 ** 60 }] }, /^400 .*expected an integer/],
    ['clock/advance', { duration: '1h' }, /^409 .*virtual/],
    ['heal', {}, /^409 .*cluster/],
  ]
  for (const [name, body, expected] of cases) assert.match(await send(name, body), expected)
  assert.match(await send('produce', null, { body: Buffer.alloc(64 * 1048576 + 1) }), /^413 /)
})

test('random arguments cause no internal error', async t => {
  const { send } = await serve(t, { topics: ['t'] })
  const random = new SeededRandom(testSeed())
  const names = [
    't',
    'key',
    'value',
    'headers',
    'valueBase64',
    'headersBase64',
    'partition',
    'config',
    '__proto__',
    'toString',
  ]
  const any = (): unknown => {
    const kind = random.below(5)
    if (kind === 0) return [any()]
    return kind < 3 ? { [random.pick(names)]: any() } : random.pick([null, true, -1, 0, 1.5, 2, '', 't', '\u001b'])
  }
  const bodies = {
    createTopics: () => ({ topics: any() }),
    produce: () => ({ topic: 't', records: [{ value: any(), [random.pick(names)]: any() }] }),
    records: () => ({
      topic: 't',
      timeout: 0,
      [random.pick(['topic', 'count', 'format', 'partition', 'metadata'])]: any(),
    }),
    groupStable: () => ({ group: 'g', timeout: 0, [random.pick(['group', 'members'])]: any() }),
    consumed: () => ({ group: 'g', timeout: 0, topics: any() }),
    restore: () => ({ id: any() }),
  }
  for (let round = 0; round < 300; round++) {
    const [name, make] = random.pick(Object.entries(bodies))
    const body = make()
    const internal = /^5|Cannot (read|convert)|is not (a function|iterable)/
    assert.doesNotMatch(await send(name, body), internal, `SEED=${random.seed}: ${name} ${JSON.stringify(body)}`)
  }
})

test('produce keeps all digits of numbers', async t => {
  const { kafka, url } = await serve(t)
  const produce = (body: string) => fetch(`${url}/test/produce`, { method: 'POST', body })
  const value = '[1152921504606846977,1234567890123456789012,0.1234567890123456789,1.0]'
  assert.equal((await produce(`{"topic":"t","records":[{"value":${value}}]}`)).status, 200)
  assert.equal((await produce('{"topic":"t","records":[')).status, 400)
  assert.deepEqual(await kafka.records('t'), [{ key: null, value }])
})

test('produce refuses a body with an invalid byte, and stores nothing', async t => {
  const { kafka, url } = await serve(t)
  const produce = (...parts: Buffer[]) => fetch(`${url}/test/produce`, { method: 'POST', body: Buffer.concat(parts) })
  const [start, end] = [Buffer.from('{"topic":"t","records":[{"value":"café'), Buffer.from('"}]}')]
  const refused = await produce(start, Buffer.of(0xff), end)
  assert.equal(refused.status, 400)
  assert.match(await refused.text(), /not UTF-8 text at line 1, byte 40/)
  await produce(start, end)
  assert.deepEqual(await kafka.records('t'), [{ key: null, value: 'café' }])
})
