import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchPositions } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import { hasDefaultMinIsr } from '#src/controller/topics/default-min-isr.js'
import { decodeShareRecord } from '#src/coordinator/share/records.js'
import { ResourceType } from '#src/metadata/image.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import type { RestoreOptions } from '#src/tools/backup/restore/restore.js'
import { MemoryStore } from '../../../../support/stores/memory-store.js'
import { nodeWith, prepared } from './restoring.js'
import { data, group, saveBackup, THEN, type TopicToSave } from './saved.js'

const DAY_MS = 86_400_000
const ONE = { partitions: [{ batches: [data(0, ['a'])] }] }
const three = [1, 2, 3].map(id => ({ id, rack: null }))

async function planned(
  topics: Record<string, TopicToSave>,
  options: Partial<RestoreOptions> = {},
  rest: Partial<BackupManifest> = {},
) {
  const store = new MemoryStore()
  await saveBackup(store, topics, rest)
  const restore = await prepared(store, options)
  const image = new MetadataState()
  for (const record of restore.plan.records) image.replay(record)
  const optionsOf = (name: string, type: number = ResourceType.TOPIC) =>
    Object.fromEntries(image.configs.of(type, name))
  return { restore, image, optionsOf, notes: restore.notes.join('\n') }
}

test('options that the cluster would refuse are adapted, and each change is reported', async () => {
  const options = {
    'confluent.placement.constraints': '{}',
    'leader.replication.throttled.replicas': '0:101',
    'remote.storage.enable': 'true',
    'min.insync.replicas': '2',
    'compression.type': 'brotli',
    'segment.ms': '600000',
  }
  const inherited = { 'retention.ms': '-1', 'cleanup.policy': 'delete', 'max.compaction.lag.ms': '9223372036854775807' }
  const topic = { ...ONE, options, inherited, replicationFactor: 3 }
  const groups = [group('g', 'share', [], { 'share.auto.offset.reset': 'earliest', vendor: '1' })]
  const { optionsOf, notes } = await planned({ a: topic, b: topic }, {}, { groups })
  assert.deepEqual(optionsOf('a'), { 'retention.ms': '-1', 'min.insync.replicas': '1', 'segment.ms': '600000' })
  assert.deepEqual(optionsOf('g', ResourceType.GROUP), { 'share.auto.offset.reset': 'earliest' })
  const changed = [
    ...Object.keys(options).slice(0, -1),
    'retention.ms=-1 is set',
    'the replication factor is 1 instead',
  ]
  for (const text of changed) assert.ok(notes.includes(`topics a, b: ${text}`), text)
  assert.match(notes, /To keep it, restore with .* remote.log.storage.url=URL/)
  assert.match(notes, /group g: vendor=1 is left out/)
  assert.equal(notes.split('\n').length, changed.length + 1)
})

test('a topic stays tiered if the nodes have a store, but gets a new id', async () => {
  const nodes = [nodeWith({ 'remote.log.storage.system.enable': 'true', 'remote.log.storage.url': '/bucket' })]
  const topics = { t: { ...ONE, id: 'AAAAAAAAAAAAAAAAAAAAZA', options: { 'remote.storage.enable': 'true' } } }
  const [first, second] = [await planned(topics, { nodes }), await planned(topics, { nodes, label: 'other' })]
  assert.deepEqual([first.optionsOf('t'), first.notes], [topics.t.options, ''])
  const ids = [first, second].map(({ image }) => image.topics.byName('t')!.id)
  assert.equal(new Set([...ids, topics.t.id]).size, 3)
})

test('records that retention would delete are announced, and can be kept', async () => {
  const topics = {
    old: ONE,
    large: { ...ONE, options: { 'retention.ms': '-1', 'retention.bytes': '10' } },
    compacted: { ...ONE, options: { 'cleanup.policy': 'compact' } },
    empty: { partitions: [{}] },
    mixed: { partitions: [{ batches: [data(0, ['a']), data(1, ['b'], { timestamp: THEN + 8 * DAY_MS })] }] },
  }
  const { restore } = await planned(topics)
  const large = { name: 'large', limit: 'retention.bytes=10' }
  const limit = 'retention.ms=604800000 (7 days)'
  assert.deepEqual(restore.expiringTopics(THEN + DAY_MS), [large])
  await restore.run()
  assert.deepEqual(restore.expiringTopics(THEN + 8 * DAY_MS), [{ name: 'old', limit }, large, { name: 'mixed', limit }])
  const kept = await planned(topics, { keepsOldRecords: true })
  assert.deepEqual(
    [kept.restore.expiringTopics(THEN + 99 * DAY_MS), kept.optionsOf('compacted')],
    [[], topics.compacted.options],
  )
  assert.match(kept.notes, /topics old, empty, mixed: retention.ms is -1 instead of 604800000/)
})

test('nodes agree on the cluster id exactly if they agree on the plan', async () => {
  const topics = { t: { ...ONE, replicationFactor: 2 }, u: ONE }
  const scram = (password: string) => ({ addScram: [`SCRAM-SHA-256=[name=a,password=${password}]`] })
  const planWith = async (options: Partial<RestoreOptions>) =>
    (await planned(topics, { brokers: three, ...scram('x'), ...options })).restore.plan
  const plan = await planWith({})
  const second = nodeWith({ 'node.id': '2', 'controller.quorum.voters': '2@localhost:9093', 'log.dirs': '/other' })
  assert.deepEqual(await planWith({ nodes: [second], brokers: three.toReversed() }), plan)
  const others = [{ label: 'b' }, { topics: ['t'] }, { replicationFactor: 2 }, { atMs: THEN }, scram('y')]
  for (const other of others) assert.notEqual((await planWith(other)).clusterId, plan.clusterId, JSON.stringify(other))
})

test('a topic of a single node gets three replicas and a minimum of two on three brokers', async () => {
  const { image } = await planned({ t: ONE }, { brokers: three })
  assert.equal(image.topics.partition('t', 0)!.replicas.length, 3)
  assert.equal(hasDefaultMinIsr(image.configs.of(ResourceType.TOPIC, 't')), true)
})

test('replicas are spread over racks, and no epoch or producer id is used again', async () => {
  const partitions = Array.from({ length: 8 }, () => ({
    batches: [data(0, ['a'], { leaderEpoch: 5 })],
    leaderEpoch: 3,
  }))
  const brokers = [1, 2, 3, 4].map(id => ({ id, rack: id <= 2 ? 'a' : 'b' }))
  const { image } = await planned({ t: { partitions } }, { brokers, replicationFactor: 2 }, { producerIdMax: 4e9 })
  const all = image.topics.byName('t')!.partitions
  assert.ok(all.every(({ replicas, leaderEpoch }) => replicas.filter(id => id <= 2).length === 1 && leaderEpoch === 5))
  assert.deepEqual(all.map(({ replicas }) => replicas[0]).sort(), [1, 1, 2, 2, 3, 3, 4, 4])
  // With min.insync.replicas=1, the first leader commits records that the other replica may lack.
  assert.ok(all.every(({ replicas, elr }) => String(elr) === String(replicas[0])))
  assert.ok(image.producerIds.nextProducerId > 4e9)
  await assert.rejects(planned({ t: ONE }, { replicationFactor: 2 }), /the cluster has 1 broker/)
})

test('ACLs and quotas are restored, and users without secrets are named', async () => {
  const acl = { resourceType: 2, resourceName: 't', patternType: 3, host: '*', operation: 3, permissionType: 3 }
  const rest = {
    acls: [
      { ...acl, principal: 'User:a' },
      { ...acl, principal: 'User:b', resourceType: 100, permissionType: 2 },
    ],
    quotas: [{ entity: { user: null }, values: { producer_byte_rate: 1000, vendor_rate: 1 } }],
    scramUsers: ['a', 'b'].map(user => ({ user, mechanism: 'SCRAM-SHA-512' })),
  }
  const { image, notes } = await planned({}, { addScram: ['SCRAM-SHA-512=[name=a,password=secret]'] }, rest)
  assert.deepEqual(
    [...image.acls.entries.values()].map(({ principal }) => principal),
    ['User:a'],
  )
  assert.deepEqual(
    [...image.clientQuotas.all()].map(({ quotas }) => [...quotas]),
    [[['producer_byte_rate', 1000]]],
  )
  assert.deepEqual([...image.scram.users(2).keys()], ['a'])
  for (const text of ["ACL that denies User:b 't': left out", 'quota vendor_rate=1', 'cannot authenticate: b.']) {
    assert.ok(notes.includes(text), text)
  }
})

test('a selection keeps the schemas, and only the offsets of its topics', async () => {
  const topics = { 'a.1': ONE, ax1: ONE, b: ONE, _schemas: ONE, __consumer_offsets: ONE }
  const groups = [
    group('g', 'classic', [
      ['a.1', 0, 1],
      ['b', 0, 1],
      ['a.1', 5, 1],
    ]),
  ]
  const { manifest } = (await planned(topics, { topics: ['a.*'] }, { groups })).restore
  assert.deepEqual(
    [manifest.topics.map(({ name }) => name), manifest.groups[0]!.offsets.length],
    [['a.1', '_schemas'], 1],
  )
  await assert.rejects(planned(topics, { topics: ['b', 'ax2'] }), /no topic 'ax2'.*ax1/)
})

test('a manifest with impossible topics is damaged', async () => {
  const wrong: Record<string, TopicToSave>[] = [
    ...['../up', '..', 'a/b', 'a\\b', ''].map(name => ({ [name]: ONE })),
    { a: ONE, b: { ...ONE, name: 'a' } },
    { a: { partitions: [] } },
    { a: { partitions: [{ startOffset: 5, endOffset: 4 }] } },
  ]
  for (const topics of wrong) await assert.rejects(planned(topics), /manifests\/.* is damaged/)
})

test("the name of a user does not become part of the example's shell syntax", async () => {
  const scramUsers = [{ user: "o'neil", mechanism: 'SCRAM-SHA-256' }]
  assert.match((await planned({ t: ONE }, {}, { scramUsers })).notes, /authenticate: o'neil\. .*\[name=NAME,/)
})

test('topics can be left out, and the schemas only by their name', async () => {
  const without = async (...exclude: string[]) =>
    (await planned({ _schemas: ONE, a: ONE }, { exclude })).restore.manifest.topics.map(({ name }) => name)
  assert.deepEqual([await without('*'), await without('_schemas')], [['_schemas'], ['a']])
  await assert.rejects(without('b'), /has no topic 'b'/)
})

test('a default that somebody chose stays, and the new nodes decide the others', async () => {
  const tiered = { 'remote.log.storage.system.enable': 'true', 'remote.log.storage.url': '/bucket' }
  const own = { 'min.insync.replicas': '3', 'log.flush.interval.messages': '7', 'log.retention.hours': '1' }
  const inherited = {
    'min.insync.replicas': '2',
    'flush.messages': '1',
    'retention.ms': '-1',
    'local.retention.ms': '5000',
  }
  const options = { 'remote.storage.enable': 'true' }
  const topics = {
    plain: { ...ONE, inherited },
    cold: { ...ONE, inherited, options },
    brief: { ...ONE, inherited, options: { ...options, 'retention.ms': '10' } },
  }
  const brokerOptions = { cluster: { 'log.retention.ms': '-1', 'min.insync.replicas': '2' }, node: {} }
  const { optionsOf, notes } = await planned(topics, { nodes: [nodeWith({ ...tiered, ...own })] }, { brokerOptions })
  assert.deepEqual(optionsOf('', ResourceType.BROKER), { 'min.insync.replicas': '3' })
  assert.deepEqual(optionsOf('plain'), { 'retention.ms': '-1' })
  assert.deepEqual(optionsOf('cold'), { ...options, 'retention.ms': '-1', 'local.retention.ms': '5000' })
  assert.deepEqual(optionsOf('brief'), topics.brief.options)
  assert.match(notes, /lack .*log.retention.ms=-1.*is 3 instead of 2.*flush.messages is 7 instead.*5000 is left out/s)
})

test("Kafka's default of never syncing is not restored, but a value that somebody chose is", async () => {
  const never = { 'flush.messages': '9223372036854775807' }
  const rarely = { 'flush.messages': '1000' }
  const { optionsOf, notes } = await planned({
    usual: { ...ONE, inherited: never },
    own: { ...ONE, inherited: never, options: never },
    rare: { ...ONE, inherited: rarely },
  })
  assert.deepEqual(optionsOf('usual'), {})
  assert.deepEqual(optionsOf('own'), never)
  assert.deepEqual(optionsOf('rare'), rarely)
  assert.doesNotMatch(notes, /9223372036854775807/)
})

test('a cut forgets what a share group has acknowledged after it, because new records get those offsets', async () => {
  const batches = [data(0, ['a', 'b']), data(2, ['c', 'd', 'e'], { timestamp: THEN + 9 })]
  const range = (firstOffset: number, lastOffset: number) => ({
    firstOffset,
    lastOffset,
    deliveryState: 2,
    deliveryCount: 1,
  })
  const saved = group('g', 'share', [['t', 0, 0]])
  const groups = [{ ...saved, offsets: [{ ...saved.offsets[0]!, deliveries: [range(1, 2), range(4, 4)] }] }]
  const { restore } = await planned({ t: { partitions: [{ batches }] } }, { atMs: THEN }, { groups })
  assert.deepEqual(restore.manifest.groups[0]!.offsets[0]!.deliveries, [range(1, 1)])
})

test('each restored cluster has its own range of producer ids, above those in its logs', async () => {
  const nextId = async (label: string, producerIdMax: number) =>
    (await planned({ t: ONE }, { label }, { producerIdMax })).image.producerIds.nextProducerId
  for (const highest of [7, 2 ** 43]) {
    const [one, again, other] = [await nextId('a', highest), await nextId('a', highest), await nextId('b', highest)]
    assert.equal(one, again)
    assert.ok(Math.abs(one - other) > 1e6 && one > Math.max(2 ** 40, highest + 1e8) && one < 2 ** 44, `${one} ${other}`)
  }
})

test('the huge random producer ids of a hosted source do not move the range', async () => {
  const { image } = await planned({ t: ONE }, {}, { producerIdMax: 2 ** 52 })
  assert.ok(image.producerIds.nextProducerId < 2 ** 44)
})

test('a plan that changes nothing has no notes, and its markers use a producer id that nobody gets', async () => {
  const acl = { resourceType: 2, resourceName: 't', patternType: 3, host: '*', operation: 3, permissionType: 3 }
  const acls = [1, 2].map(() => ({ ...acl, principal: 'User:a' }))
  const nodes = [nodeWith({ 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' })]
  const topics = { t: { ...ONE, replicationFactor: 3, options: { 'min.insync.replicas': '2' } } }
  const { restore, image, notes } = await planned(topics, { nodes, brokers: three }, { acls })
  assert.deepEqual(
    [notes, image.acls.entries.size, image.producerIds.nextProducerId],
    ['', 1, restore.plan.producerId + 1],
  )
  assert.equal(image.topics.byName('t')!.partitions[0]!.elr.length, 3)
  const bytes = data(0, ['a']).length
  assert.deepEqual([restore.bytesOf([1, 2], 'replicas'), restore.bytesOf([1, 2], 'partitions')], [2 * bytes, bytes])
  const scramUsers = [{ user: 'ann', mechanism: 'SCRAM-SHA-256' }]
  const other = await planned({}, {}, { scramUsers, acls: [{ ...acls[0]!, resourceType: 100 }] })
  assert.match(other.notes, /ACL that allows User:a 't': left out.*\[name=ann,/s)
})

test('the internal topics have the offsets of all groups, in batches of about 64 KiB', async () => {
  const nodes = [nodeWith({ 'offsets.topic.num.partitions': '1', 'share.coordinator.state.topic.num.partitions': '1' })]
  const internal = async (...groups: ReturnType<typeof group>[]) => {
    const { restore, notes } = await planned({ t: ONE }, { nodes }, { groups })
    const batches = restore.plan.topics.slice(1).map(({ partitions }) => partitions[0]!.batches!)
    const records = batches.map(some =>
      some.map(bytes => [...batchPositions(bytes)].flatMap(at => [...readRecords(bytes, at)])),
    )
    return { records, notes, counts: records.map(some => some.map(({ length }) => length)) }
  }
  const offsets = [['t', 0, 1]] as const
  assert.deepEqual((await internal(group('none', 'share', []))).counts, [])
  const large = [...'abc'].map(letter => group(letter.repeat(32_760), 'classic', offsets))
  assert.deepEqual((await internal(...large)).counts, [[2, 1]])
  const { counts, records, notes } = await internal(group('queue', 'share', offsets), group('g', 'classic', offsets))
  assert.deepEqual(counts, [[3], [1]])
  const { key, value } = records[1]![0]![0]!
  const state = decodeShareRecord(key, value)
  assert.deepEqual([state?.shareKey.groupId, state?.type === 'snapshot' && state.snapshot?.startOffset], ['queue', 1])
  assert.match(notes, /^the backup reports: Share group 'queue' may get acknowledged records again\.$/)
})
