import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { shareSetting, summaryOf, topicsOf } from './support.js'

test('requests need the epoch of their session, and the last one releases the records', async t => {
  const { a, b, produce, member } = await shareSetting(t)
  await produce([2])
  assert.equal(await member('c').acknowledge([0, 0, 1]), 'INVALID_SHARE_SESSION_EPOCH')
  assert.equal(await a.fetch(), '0-1x1')
  assert.equal(await a.fetch({ shareSessionEpoch: 2 }), 'INVALID_SHARE_SESSION_EPOCH')
  a.epoch = -1
  assert.equal(await a.acknowledge([0, 0, 1]), 'NONE')
  assert.equal(await a.fetch({ shareSessionEpoch: 1 }), 'SHARE_SESSION_NOT_FOUND')
  assert.equal(await b.fetch(), '1-1x2')
})

test('a closed connection releases the records, unless the member has a new session', async t => {
  const { a, b, produce, member } = await shareSetting(t)
  await produce([1])
  await a.fetch()
  await a.send({ maxWaitMs: 20_000 })
  const again = member('a')
  await again.fetch()
  await produce([1])
  assert.equal(summaryOf(a.receive()), 'INVALID_SHARE_SESSION_EPOCH')
  await a.disconnect()
  assert.equal(await b.fetch(), '1-1x1')
  await again.send()
  await again.disconnect()
  assert.equal(await b.fetch(), '0-0x2')
})

test('the state of a group is read again after its last connection was closed', async t => {
  const { a, b, produce, state } = await shareSetting(t)
  await produce([3])
  await a.fetch()
  await a.disconnect()
  state.stored[0]!.write(2, [])
  assert.equal(await b.fetch(), '2-2x2')
})

/** Member 'a' locks two records of partition 0, and then keeps only partition 1 in its session. */
async function withForgottenLocks(t: TestContext, group: Readonly<Record<string, string>> = {}, holdsWrites = false) {
  const setting = await shareSetting(t, { group })
  setting.state.holdsWrites = holdsWrites
  const { a, produce, topicId } = setting
  await a.fetch()
  await produce([2])
  const forget = () =>
    a.fetch({ topics: topicsOf(topicId, [], 1), forgottenTopicsData: [{ topicId, partitions: [0] }] })
  return { ...setting, forget }
}

test('the locks of a forgotten partition last while the group has a session, and end with its last connection', async t => {
  const { a, b, member, forget } = await withForgottenLocks(t)
  assert.equal(await a.fetch(), '0-1x1')
  await forget()
  assert.equal(await b.fetch(), '')
  await a.disconnect()
  assert.equal(await b.fetch(), '')
  await b.disconnect()
  assert.equal(await member('c').fetch(), '0-1x1')
})

test('the locks of a forgotten partition end also if a former member is still connected', async t => {
  const { a, b, member, forget } = await withForgottenLocks(t)
  assert.equal(await a.fetch(), '0-1x1')
  await forget()
  await b.fetch()
  await b.fetch({ shareSessionEpoch: -1 })
  await a.disconnect()
  assert.equal(await member('c').fetch(), '0-1x1')
})

test('the locks of a forgotten partition end also if the next member arrives during a write', async t => {
  const { a, b, state, forget } = await withForgottenLocks(t, { 'share.auto.offset.reset': 'latest' }, true)
  assert.equal(await a.fetch(), '0-1x1')
  assert.equal(state.held.length, 1)
  await forget()
  await a.disconnect()
  assert.equal(await b.fetch(), '0-1x1')
  state.holdsWrites = false
  for (const end of state.held) end()
  assert.equal(await b.acknowledge([0, 1, 1]), 'NONE')
})

test('a session above the limit is refused after the wait', async t => {
  const broker = { 'group.share.max.share.sessions': '1', 'group.share.max.size': '1' }
  const { a, b, clock } = await shareSetting(t, { broker })
  assert.deepEqual([await a.fetch(), await a.fetch({ shareSessionEpoch: 0 })], ['', ''])
  await b.send()
  assert.equal(b.client.receiveFrame(), null)
  await clock.advance(500)
  assert.equal(summaryOf(b.receive()), 'SHARE_SESSION_LIMIT_REACHED')
  await a.disconnect()
  assert.equal(await b.fetch({ shareSessionEpoch: 0 }), '')
})

test('sessions and share partitions stay within the memory of groups', async t => {
  const { a, topicId, stateBudget } = await shareSetting(t, { stateBytesMax: 2500 })
  const topics = (length: number) => Array.from({ length }, (_, index) => topicsOf(topicId, [], index)).flat()
  assert.equal(await a.fetch({ topics: topics(100) }), 'SHARE_SESSION_LIMIT_REACHED')
  assert.equal(stateBudget.bytes, 0)
  assert.equal(await a.fetch({ shareSessionEpoch: 0, topics: topics(2) }), 'COORDINATOR_NOT_AVAILABLE')
})

test('share.version 0 refuses requests and ends the sessions', async t => {
  const { a, setLevel } = await shareSetting(t)
  await a.fetch()
  setLevel(0)
  assert.deepEqual([await a.fetch(), await a.acknowledge([0, 0, 1])], ['UNSUPPORTED_VERSION', 'UNSUPPORTED_VERSION'])
  setLevel(1)
  assert.equal(await a.fetch(), 'SHARE_SESSION_NOT_FOUND')
})
