import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { startBroker, startCluster } from '#src/index.js'
import { openStore } from '#src/object-store/open-store.js'
import { askAddress } from '../../support/cluster-client.js'
import { heartbeatMember } from '../../support/heartbeat-member.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { committedOffset, startProducer } from '../../support/transactional-producer.js'
import { eventually, until } from '../../support/wait.js'
import { testFolder } from '../cli/admin/folder.js'
import { data, group, saveBackup, THEN } from '../tools/backup/restore/saved.js'

const folder = testFolder()
const source = join(folder.path, 'backup')
const batches = [data(100, ['a', 'b'], { leaderEpoch: 4 }), data(102, ['c'], { leaderEpoch: 4, timestamp: THEN + 9 })]
const open = data(103, ['open'], { leaderEpoch: 4, timestamp: THEN + 9, producer: [0, 0] })
await saveBackup(
  await openStore(source),
  { t: { replicationFactor: 3, partitions: [{ batches: [...batches, open] }] }, u: { partitions: [{}] } },
  { producerIdMax: 0, groups: ['consumer', 'share', 'streams'].map(type => group(type, type, [['t', 0, 102]])) },
)

async function contentOf(kafka: Pick<Awaited<ReturnType<typeof startBroker>>, 'records'>): Promise<string> {
  return (await kafka.records('t', { metadata: true })).map(({ offset, value }) => `${offset} ${value}`).join(', ')
}

test('a broker starts with a backup, keeps its old records and offsets, and returns to them at a reset', async () => {
  const logger = keepingLogger()
  await using kafka = await startBroker({ restore: source, clock: 'virtual', logger })
  const addresses = () => kafka.brokers
  assert.equal(await committedOffset(addresses, 'consumer', 't', 0), 102)
  await kafka.clock.advance('30d')
  assert.equal(await committedOffset(addresses, 'consumer', 't', 0), 102)
  const producer = await startProducer(addresses, 'new', 2)
  assert.notEqual(producer.identity.producerId, 0)
  await producer.send('t', 0, ['d'])
  await producer.end(true)
  await kafka.records('t', { count: 4 })
  assert.equal(await contentOf(kafka), '100 a, 101 b, 102 c, 105 d')
  assert.deepEqual(
    logger.lines.filter(({ level }) => level === 'warn' || level === 'error'),
    [],
  )
  await kafka.reset()
  assert.equal(await contentOf(kafka), '100 a, 101 b, 102 c')
})

test('members of each kind of group join and continue', async () => {
  await using kafka = await startBroker({ restore: source })
  for (const type of ['consumer', 'streams'] as const) {
    using member = await heartbeatMember(kafka.bootstrapServers, type, 't')
    await member.join()
    assert.equal(await committedOffset(() => kafka.brokers, type, 't', 0), 102)
    await member.finish(102, 102)
    assert.equal(await committedOffset(() => kafka.brokers, type, 't', 0), 103)
  }
  using member = await heartbeatMember(kafka.bootstrapServers, 'share', 't')
  await until(member.heartbeat, ({ assigned }) => Boolean(assigned?.length))
  assert.equal((await until(member.acquire, ({ length }) => length > 0))[0]!.firstOffset, 102)
})

test('a cluster starts in sync, and any node may fail at once', async () => {
  await using kafka = await startCluster({ restore: { source, at: new Date(THEN + 5), topics: ['t'] } })
  await kafka.nodes[0]!.stop()
  await kafka.produce('t', 'd')
  assert.equal(await contentOf(kafka), '100 a, 101 b, 102 d')
  await assert.rejects(kafka.records('u', { timeout: 1 }))
})

test('the argument is checked, and kept data is never replaced', async () => {
  for (const restore of ['', {}, { source, at: 'noon' }, { source, topics: 't' }]) {
    await assert.rejects(startBroker({ restore } as never), TypeError)
  }
  await assert.rejects(startBroker({ restore: join(folder.path, 'nothing') }), /no completed backup/)
  for (const start of [startBroker, startCluster]) {
    const options = { restore: source, dataDirectory: join(folder.path, start.name) }
    await (await start(options)).close()
    await assert.rejects(start(options), /never overwrites data/)
  }
})

test('a tiered topic keeps its start offset, and is uploaded beside the objects of an earlier cluster', async () => {
  const [tiered, bucket] = [join(folder.path, 'tiered'), join(folder.path, 'bucket')]
  const large = Array.from({ length: 30 }, (_, at) => data(100 + at, [`${at}`.padEnd(50_000)]))
  const topic = { 'remote.storage.enable': 'true', 'segment.bytes': '1048576', 'local.retention.ms': '1' }
  await saveBackup(await openStore(tiered), { t: { options: topic, partitions: [{ batches: large }] } })
  const options = {
    'remote.log.storage.system.enable': true,
    'remote.log.storage.url': bucket,
    'remote.log.manager.task.interval.ms': 10,
    'remote.log.sweep.interval.ms': 10,
  }
  const segments = () =>
    readdirSync(bucket, { recursive: true, encoding: 'utf8' }).filter(name => name.endsWith('.log'))
  for (const run of [1, 2]) {
    await using kafka = await startBroker({ restore: tiered, options })
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, timestamp: -2 }] }]
    const first = await askAddress(kafka.bootstrapServers, ListOffsets, { replicaId: -1, topics })
    assert.equal(first.topics[0]!.partitions[0]!.offset, 100)
    await eventually(async () => assert.equal(segments().filter(name => /0100-/.test(name)).length, run), 60_000)
    assert.equal((await kafka.records('t')).length, large.length)
  }
})
