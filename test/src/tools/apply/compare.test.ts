import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseSeedFile } from '#src/testing/controls/seed/seed-file.js'
import { compare } from '#src/tools/apply/compare.js'
import type { ClusterState } from '#src/tools/apply/plan.js'
import { randomFor } from '../../../support/random.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { checkRandomPairs } from './random-files.js'

const parse = (text: string) => parseSeedFile('s.yaml', Buffer.from(text))
const EMPTY: ClusterState = {
  cluster: { own: new Map() },
  topics: new Map(),
  groups: new Map(),
  users: new Map(),
  acls: [],
  quotas: [],
  subjects: new Map(),
  registered: new Map(),
}
const topicWith = (config: Record<string, string | null> = {}, isInternal = false) => {
  return { id: 'id', isInternal, partitions: 1, replicationFactor: 1, own: new Map(Object.entries(config)) }
}

test('the second of two random files leads to the same cluster as the second alone', async t => {
  const kafka = await startBrokerFor(t, { registry: true, superUsers: ['ANONYMOUS'] })
  await checkRandomPairs(
    kafka.bootstrapServers,
    kafka.registryUrl!,
    scratchFolder(t),
    randomFor(t),
    Number(process.env.PAIRS ?? 5),
  )
})

test('a wildcard deletes no topic of the cluster, of a tool or of Kafka Streams, unless a file names it', async () => {
  const names = [
    'a',
    '_confluent',
    'a-s-changelog',
    'a-r-repartition',
    'a-subscription-response-topic',
    'named-changelog',
    'excepted',
  ]
  const topics = new Map([...names.map(name => [name, topicWith()] as const), ['__offsets', topicWith({}, true)]])
  const wanted = await parse("owns: { topics: ['*', named-changelog, __offsets, '!exc*'] }")
  const { steps, notes } = compare(wanted, { ...EMPTY, topics })
  assert.deepEqual(
    steps.map(({ name }) => name),
    ['a', 'named-changelog'],
  )
  assert.equal(notes.length, 4)
})

test('a prune keeps the configs of moves, mirrors, plugins and the controller, and secrets', async () => {
  const kept = {
    'leader.replication.throttled.replicas': '0:1',
    'ottla.copy.writer': 'x',
    'plugin.option': '1',
    'flush.ms': null,
  }
  const own = new Map(Object.entries({ 'min.insync.replicas': '1', 'auto.balance.state': 'x', 'num.io.threads': '9' }))
  const state = { ...EMPTY, cluster: { own }, topics: new Map([['a', topicWith({ ...kept, 'retention.ms': '5' })]]) }
  const { steps } = compare(await parse("owns: { topics: a, config: '*' }\ntopics: [a]"), state)
  assert.deepEqual(
    steps.flatMap(({ fields }) => fields.map(({ name }) => name)),
    ['num.io.threads', 'retention.ms'],
  )
})

test('a value that is only written differently is no change', async () => {
  const topics = new Map([['a', topicWith({ 'cleanup.policy': 'compact,delete', 'min.cleanable.dirty.ratio': '0.5' })]])
  const wanted = await parse(
    "topics: { a: { config: { cleanup.policy: 'compact, delete', min.cleanable.dirty.ratio: 0.50 } } }",
  )
  assert.deepEqual(compare(wanted, { ...EMPTY, topics }).steps, [])
})

test('nobody has more permissions between two steps than before or afterwards', async () => {
  const rules = (user: string) => `acls:
  - { user: ${user}, allow: alter, cluster: true }
  - { user: ${user}, allow: read, topic: '*' }
  - { user: ${user}, deny: read, topic: secret }
`
  const acls = (await parse(rules('old'))).acls.map(({ acl }) => acl)
  const users = new Map([['old', new Map([['SCRAM-SHA-256', 4096]])]])
  const wanted = await parse(`${rules('new')}users: { new: x }\nowns: { acls: '*', users: '*' }`)
  assert.deepEqual(
    compare(wanted, { ...EMPTY, acls, users }).steps.map(({ action, name }) => `${action} ${name}`),
    [
      'create User:new deny read on topic secret',
      'create User:new allow read on topic *',
      'create User:new allow alter on the cluster',
      'create new',
      'delete old',
      'delete User:old allow read on topic *',
      'delete User:old deny read on topic secret',
      'delete User:old allow alter on the cluster',
    ],
  )
})

test('a name or a prefix in owns covers only the ACLs that reach no further', async () => {
  const patterns = ['orders', 'orders*', 'orders-eu', 'ord*', '*']
  const { acls } = await parse(`acls: ${JSON.stringify(patterns.map(topic => ({ user: 'a', allow: 'read', topic })))}`)
  const pruned = async (owned: string) => {
    const { steps } = compare(await parse(`owns: { acls: [{ topic: '${owned}' }] }`), {
      ...EMPTY,
      acls: acls.map(({ acl }) => acl),
    })
    return steps.map(({ name }) => name.split(' ').at(-1)).sort()
  }
  assert.deepEqual(await pruned('orders'), ['orders'])
  assert.deepEqual(await pruned('orders*'), ['orders', 'orders*', 'orders-eu'])
})
