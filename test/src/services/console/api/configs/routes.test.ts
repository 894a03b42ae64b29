import assert from 'node:assert/strict'
import { test } from 'node:test'
import { plainText } from '#src/services/console/api/configs/options.js'
import type { ConfigListing } from '#src/services/console/api/configs/types.js'
import { startGuarded } from '../callers.js'

const { kafka, admin, guest } = await startGuarded([{ allow: ['describe', 'describeConfigs'], topic: 'jobs' }])
await kafka.createTopics({ jobs: 1 })

const TOPIC = { type: 'topic', name: 'jobs' }
const BROKER = { type: 'broker', name: '1' }
const CLUSTER = { type: 'cluster' }
type Resource = Record<string, string>

const set = (resource: object, option: string, value: string | null) =>
  admin.ok('configs', { ...resource, option, value })
const read = async (resource: Resource, option: string) =>
  (await admin.ok<ConfigListing>(`configs?${new URLSearchParams(resource)}`)).options.find(
    ({ name }) => name === option,
  )!
async function layersOf(resource: Resource, name: string): Promise<string> {
  const option = await read(resource, name)
  return [option, ...option.overridden].map(({ source, value }) => `${source} ${value}`).join(', ')
}

test('an option shows the values that it overrides, and a reset uncovers the next', async () => {
  await set(BROKER, 'message.max.bytes', '2000')
  assert.equal(await layersOf(CLUSTER, 'message.max.bytes'), 'default 1048588')
  await set(CLUSTER, 'message.max.bytes', '3000')
  await set(TOPIC, 'max.message.bytes', '1000')
  assert.equal(await layersOf(CLUSTER, 'message.max.bytes'), 'cluster 3000, default 1048588')
  assert.equal(await layersOf(TOPIC, 'max.message.bytes'), 'topic 1000, broker 2000, cluster 3000, default 1048588')
  await set(TOPIC, 'max.message.bytes', null)
  await set(BROKER, 'message.max.bytes', null)
  assert.equal(await layersOf(TOPIC, 'max.message.bytes'), 'cluster 3000, default 1048588')
  assert.match((await read(CLUSTER, 'message.max.bytes')).description!, /batch/)
  assert.equal(await read(CLUSTER, 'listeners'), undefined)
})

test('a group has options before it exists', async () => {
  const group = { type: 'group', name: 'a/b c' }
  await set(group, 'share.auto.offset.reset', 'earliest')
  assert.equal(await layersOf(group, 'share.auto.offset.reset'), 'group earliest, default latest')
})

test('a change that may delete records needs consent', async () => {
  assert.deepEqual(await set(TOPIC, 'retention.ms', '-1'), { isChanged: true })
  assert.deepEqual(await set(TOPIC, 'retention.ms', '5000'), { isChanged: false })
  assert.deepEqual(await set(TOPIC, 'retention.ms', null), { isChanged: false })
  assert.deepEqual(await set(CLUSTER, 'log.cleanup.policy', 'compact'), { isChanged: false })
  assert.equal((await read(TOPIC, 'retention.ms')).value, '-1')
  await set({ ...TOPIC, mayDeleteRecords: true }, 'retention.ms', '5000')
  assert.equal((await read(TOPIC, 'retention.ms')).value, '5000')
})

test('a secret can be set, but not read', async () => {
  const name = 'listener.name.other.ssl.key.password'
  await set(BROKER, name, 'hunter2')
  assert.equal(await layersOf(BROKER, name), 'broker null')
  assert.doesNotMatch(JSON.stringify(await admin.ok('configs?type=broker&name=1')), /hunter2/)
})

test('mistakes and missing permissions are explained', async () => {
  await admin.fails(400, /Did you mean 'segment.ms'/, 'configs', { ...TOPIC, option: 'segment.mss', value: '1' })
  await admin.fails(400, /INVALID_CONFIG/, 'configs', { ...TOPIC, option: 'segment.ms', value: 'soon' })
  await admin.fails(400, /value: expected text/, 'configs', { ...TOPIC, option: 'segment.ms' })
  await admin.fails(400, /name: expected/, 'configs', { type: 'broker', option: 'message.max.bytes', value: '1' })
  await admin.fails(404, /does not exist/, 'configs?type=topic&name=absent')
  await admin.fails(404, /not running/, 'configs?type=broker&name=9')
  await guest.ok('configs?type=topic&name=jobs')
  await guest.fails(403, /TOPIC_AUTH/, 'configs', { ...TOPIC, option: 'segment.ms', value: '9999' })
  await guest.fails(403, /CLUSTER_AUTH/, 'configs?type=cluster')
  await guest.fails(403, /GROUP_AUTH/, 'configs?type=group&name=a')
})

test('descriptions lose their HTML, but not their placeholders', () => {
  assert.equal(
    plainText('<p>Use <code>a</code>.</p><a href="#x">See</a> <broker>:&lt;port&gt;'),
    'Use a. See <broker>:<port>',
  )
})

test('times and sizes may have units, also for a new topic', async () => {
  await set(TOPIC, 'segment.ms', '2h')
  assert.equal((await read(TOPIC, 'segment.ms')).value, '7200000')
  await assert.rejects(set(TOPIC, 'segment.bytes', '1GB'), /write 1GiB/)
  await admin.ok('topics', { topic: 'units', configs: 'retention.bytes=1KiB' })
  assert.equal((await read({ type: 'topic', name: 'units' }, 'retention.bytes')).value, '1024')
})

test('an option without effect has a warning in the list and after a change', async () => {
  const text = 'background.threads has no effect on Ottla nodes.'
  for (const resource of [CLUSTER, BROKER]) {
    assert.deepEqual((await read(resource, 'background.threads')).warning, { kind: 'no effect', text })
    assert.deepEqual(await set(resource, 'background.threads', '12'), { isChanged: true, warning: text })
  }
  assert.equal((await read(BROKER, 'super.users')).warning, undefined)
  const created = await admin.ok<{ warning: string }>('topics', { topic: 'reserved', configs: 'preallocate=true' })
  assert.match(created.warning, /preallocate has no effect/)
})
