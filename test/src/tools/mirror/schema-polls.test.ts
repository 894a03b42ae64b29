import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import type { RegistryAccess } from '#src/serde/registry/registry-calls.js'
import { encodeRecord } from '#src/serde/registry/stored/encode.js'
import { SchemaFollower } from '#src/tools/mirror/schema-follower.js'
import { edits, fails, failure, Models } from './models.js'
import { writeSchemas } from './schema-words.js'

function setUp(registry: RegistryAccess | null = null, models = new Models('')) {
  const { source, target, clock, job } = models
  writeSchemas(target, '')
  target.on.Produce = (_, { topicData: [{ name, partitionData }] }) => {
    target.log(name).append(Buffer.from(partitionData[0].records))
    return { responses: [{ name, partitionResponses: [{ index: 0, errorCode: 0, recordErrors: [] }] }] }
  }
  target.on.CreateTopics = fails(failure(ErrorCode.TOPIC_ALREADY_EXISTS))
  const notes: string[] = []
  const follower = new SchemaFollower({ ...job.source, registry }, job.target, job.signal, clock, text =>
    notes.push(text),
  )
  const hasCopy = (text: string) => target.read('_schemas').includes(`"schema":"${text}"`)
  return { source, target, clock, follower, notes, hasCopy }
}

test('a change of the source is copied at once, and the target is compared every 5 s otherwise', async () => {
  const { source, target, clock, follower, hasCopy } = setUp()
  for (const [words, text] of [
    ['a/1=1:x', 'x'],
    ['a/2=2:y', 'y'],
  ] as const) {
    writeSchemas(source, words)
    assert.deepEqual([await follower.sync(), hasCopy(text), follower.catchUp(Infinity)], [[], true, true])
  }
  writeSchemas(target, 'a/2=3:own')
  clock.jump(4999)
  assert.deepEqual(await follower.sync(), [])
  for (const ms of [1, 0, 5000]) {
    clock.jump(ms)
    assert.match(String(await follower.sync()), /version 2 of this subject is schema 3 in the target/)
  }
})

test('a refusal of either side is a problem, and is asked again after 5 s', async () => {
  for (const side of ['source', 'target'] as const) {
    const opened = setUp()
    const { source, clock, follower, hasCopy } = opened
    writeSchemas(source, 'a/1=1:x')
    opened[side].errorOf = () => ErrorCode.TOPIC_AUTHORIZATION_FAILED
    await follower.sync()
    opened[side].errorOf = () => 0
    clock.jump(4999)
    assert.match(String(await follower.sync()), new RegExp(`^The ${side}.*TOPIC_AUTHORIZATION_FAILED`))
    clock.jump(1)
    assert.deepEqual([await follower.sync(), hasCopy('x')], [[], true])
  }
})

test('a hidden topic is a problem only if it was visible before', async () => {
  for (const wasRead of [false, true]) {
    const { source, follower } = setUp()
    writeSchemas(source, 'a/1=1:x')
    if (wasRead) await follower.sync()
    source.errorOf = () => ErrorCode.LEADER_NOT_AVAILABLE
    source.on.Metadata = edits(({ topics }) => (topics[0].errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED))
    assert.equal((await follower.sync()).length, Number(wasRead))
  }
})

test('a REST API is read every 5 s, or sooner for a promotion, and only the first read is awaited', async () => {
  const readsAt: number[] = []
  let isDown = true
  const request = async (_: string, path: string) => {
    if (path === '/subjects?deleted=true') await clock.pause(readsAt.push(clock.now() - 1000) && 100)
    if (isDown) return { status: 500, body: { message: 'down' } }
    return path.startsWith('/config') ? { status: 404, body: {} } : { status: 200, body: [] }
  }
  const { source, clock, follower, notes } = setUp({ request })
  assert.deepEqual(await clock.run(follower.sync()), ["The source's schemas cannot be read: down"])
  assert.deepEqual([follower.catchUp(1000), notes.length], [true, 1])
  isDown = false
  const syncAfter = async (ms: number) => (await clock.advance(ms).then(() => follower.sync())).length
  assert.deepEqual([await syncAfter(4999), await syncAfter(1), await syncAfter(100), readsAt], [1, 1, 0, [0, 5000]])
  assert.deepEqual([follower.catchUp(6000), follower.catchUp(6001), notes.length], [true, false, 1])
  for (const ms of [100, 500]) await syncAfter(ms)
  assert.deepEqual(readsAt, [0, 5000, 5700])
  writeSchemas(source, '')
  await follower.sync()
  assert.equal(follower.catchUp(Infinity), true)
})

test('a mirror copies schemas only if they are wanted and selected', async () => {
  for (const [copiesSchemas, exclude, expected] of [
    [true, [], true],
    [false, [], false],
    [true, ['_schemas'], false],
  ] as const) {
    const models = new Models('', {}, { copiesSchemas, selection: { topics: [], exclude } })
    const { source, target, hasCopy } = setUp(null, models)
    const exists = target.on.CreateTopics!
    target.on.CreateTopics = (send, request) => (request.topics[0].name === '_schemas' ? exists(send, request) : send())
    writeSchemas(source, 'a/1=1:x')
    await models.start(0)
    assert.equal(hasCopy('x'), expected)
  }
})

test('the user is told once that a config gets a setting of the target', async () => {
  const { source, target, follower, notes } = setUp()
  const { key, value } = encodeRecord({ type: 'CONFIG', subject: null, value: { normalize: true } })
  target.log('_schemas').write([`${key}=${value}`])
  writeSchemas(source, 'a=FULL')
  await follower.sync()
  assert.deepEqual([notes.length, /normalize/.test(notes[0]!)], [1, true])
})
