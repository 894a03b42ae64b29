import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '../../support/wait.js'
import { checkSequences, kcatLoad, type Load } from '../cluster/load.js'
import { freeBlock } from '../cluster/ports.js'
import { kafkaClasspath, startJava } from '../java.js'
import { kcat, MixedCluster } from '../mixed/mixed-cluster.js'
import { installPrograms } from '../mixed/programs.js'
import type { Program } from '../program.js'
import { check, type SuiteContext } from '../suite.js'
import { createTopics, withoutNode } from '../three-nodes.js'
import { createTopic } from '../wire.js'
import { commitOffsets, committedOffsets } from './offsets.js'

const PARTITIONS = 3
/** MirrorMaker works when it has copied this many more records in each direction. */
const GOES_ON_RECORDS = 200
const GO_ON_MS = 180_000
/** The time between two reads of a whole topic, ms. */
const READ_INTERVAL_MS = 1000
/** The part of the records that the group `behind` has read. Later than the restart of MirrorMaker, see `groupChecks`. */
const READ_PART = 0.8

/** A topic that MirrorMaker copies from one cluster to the other. */
interface Flow {
  readonly name: string
  readonly source: string
  readonly target: string
  readonly topic: string
  /** The name of the copy begins with the alias of the source. */
  readonly copy: string
}

interface ReadRecord {
  readonly partition: number
  readonly offset: number
  readonly value: string
}

/** Copies a topic from a Kafka broker to the three nodes, and another one back, with the offsets of their groups. */
export async function mirrorChecks(context: SuiteContext, cluster: MixedCluster): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-mirror-'))
  const kafka = await startKafka()
  const there = { source: kafka.bootstrap, target: context.bootstrap, topic: 'orders', copy: 'kafka.orders' }
  const back = { source: context.bootstrap, target: kafka.bootstrap, topic: 'invoices', copy: 'ottla.invoices' }
  const flows: Flow[] = [
    { name: 'from Kafka', ...there },
    { name: 'to Kafka', ...back },
  ]
  let maker: Program | undefined
  const loads: Load[] = []
  try {
    await createTopic(there.source, there.topic, PARTITIONS)
    await createTopics(cluster, [back.topic], PARTITIONS)
    const file = join(folder, 'mm2.properties')
    writeFileSync(file, await propertiesOf(kafka.bootstrap, context.bootstrap))
    const classpath = await kafkaClasspath()
    const start = () => startJava('mirror-maker', classpath, ['org.apache.kafka.connect.mirror.MirrorMaker', file])
    await check(context, 'MirrorMaker 2 copies topics in both directions', async () => {
      for (const { source, topic } of flows) loads.push(kcatLoad(source, topic))
      maker = start()
      await goOn(flows)
    })
    await check(context, 'MirrorMaker 2 is killed, and a new one continues', async () => {
      maker!.kill()
      await maker!.ended(10_000)
      maker = start()
      await goOn(flows)
    })
    await check(context, 'a node is killed, and MirrorMaker 2 continues', () =>
      withoutNode(cluster, 2, () => goOn(flows)),
    )
    const written = loads.map(load => load.written)
    for (const [index, flow] of flows.entries()) {
      await check(context, `${flow.name}: each record is copied exactly once and in order`, async () => {
        process.stdout.write(`     ${await loads[index]!.stop()}\n`)
        await eventually(async () => checkSequences(await sequenceOf(flow), written[index]!()), GO_ON_MS)
      })
      await groupChecks(context, flow)
    }
  } finally {
    await maker?.ended(0)
    await kafka.remove()
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Starts a single broker of Apache Kafka. */
async function startKafka(): Promise<MixedCluster> {
  const options = {
    'default.replication.factor': '1',
    'min.insync.replicas': '1',
    'offsets.topic.replication.factor': '1',
    'transaction.state.log.replication.factor': '1',
    'transaction.state.log.min.isr': '1',
  }
  const nodes = [{ kind: 'kafka', id: 1, roles: 'broker,controller' }] as const
  const plan = { nodes, quorum: { kind: 'static', voters: [1] }, options } as const
  const cluster = await MixedCluster.make(plan, await installPrograms(), {})
  process.once('exit', () => cluster.node(1).kill())
  await cluster.startAll()
  return cluster
}

async function propertiesOf(kafka: string, ottla: string): Promise<string> {
  const port = await freeBlock(1)
  return `clusters=kafka,ottla
kafka.bootstrap.servers=${kafka}
ottla.bootstrap.servers=${ottla}
kafka->ottla.enabled=true
kafka->ottla.topics=orders
ottla->kafka.enabled=true
ottla->kafka.topics=invoices

# Each record is copied exactly once. This needs a consumer that does not read aborted transactions.
kafka.exactly.once.source.support=enabled
ottla.exactly.once.source.support=enabled
kafka.consumer.isolation.level=read_committed
ottla.consumer.isolation.level=read_committed
dedicated.mode.enable.internal.rest=true
listeners=http://localhost:${port}

# Groups continue at the same record on the other side.
sync.group.offsets.enabled=true
sync.group.offsets.interval.seconds=2
emit.checkpoints.interval.seconds=2
refresh.groups.interval.seconds=5
refresh.topics.interval.seconds=5
offset.lag.max=0

# Ottla has no ACLs yet.
sync.topic.acls.enabled=false

# Scanning all classes for connectors takes half a minute.
plugin.discovery=service_load
kafka.plugin.discovery=service_load
ottla.plugin.discovery=service_load

${replicationFactors()}
offset.flush.interval.ms=1000
session.timeout.ms=10000
scheduled.rebalance.max.delay.ms=0
`
}

/** Kafka is a single broker here, so its topics have one replica. */
function replicationFactors(): string {
  const storages = ['offset', 'status', 'config'].map(name => `${name}.storage.replication.factor`)
  const inTarget = ['replication.factor', 'checkpoints.topic.replication.factor', 'heartbeats.topic.replication.factor']
  const lines = (prefix: string, names: readonly string[], factor: number) =>
    names.map(name => `${prefix}${name}=${factor}`)
  return [
    ...lines('kafka.', storages, 1),
    ...lines('ottla.', storages, 3),
    ...lines('kafka->ottla.', inTarget, 3),
    ...lines('ottla->kafka.', inTarget, 1),
    'kafka->ottla.offset-syncs.topic.replication.factor=1',
    'ottla->kafka.offset-syncs.topic.replication.factor=3',
  ].join('\n')
}

/** Returns the records of a topic with their offsets. Throws if the topic does not exist. */
async function read(bootstrap: string, topic: string): Promise<ReadRecord[]> {
  const settings = ['-X', 'isolation.level=read_committed', '-f', '%p %o %s\n']
  const text = await kcat(['-b', bootstrap, '-C', '-t', topic, '-e', '-q', ...settings])
  return text
    .split('\n')
    .filter(line => line !== '')
    .map(line => {
      const [partition, offset, ...value] = line.split(' ')
      return { partition: Number(partition), offset: Number(offset), value: value.join(' ') }
    })
}

async function sequenceOf({ target, copy }: Flow): Promise<string[]> {
  return (await read(target, copy)).map(({ partition, value }) => `${partition} ${value}`)
}

/** Waits until both topics have more copied records. */
async function goOn(flows: readonly Flow[]): Promise<void> {
  const count = async ({ target, copy }: Flow) => (await read(target, copy).catch(() => [])).length
  const before = await Promise.all(flows.map(count))
  for (const [index, flow] of flows.entries()) {
    await eventually(
      async () => {
        const more = (await count(flow)) - before[index]!
        assert.ok(more >= GOES_ON_RECORDS, `${flow.name}: ${more} more records`)
      },
      GO_ON_MS,
      READ_INTERVAL_MS,
    )
  }
}

/**
 * Commits offsets of two groups in the source and compares them with those in the target. MirrorMaker translates only
 * offsets that are later than its own start, and is precise only near the end of a partition.
 */
async function groupChecks(context: SuiteContext, { name, source, target, topic, copy }: Flow): Promise<void> {
  const original = await read(source, topic)
  const copied = await read(target, copy)
  const partitions = Array.from({ length: PARTITIONS }, (_, partition) => partition)
  const positions = (part: number) =>
    partitions.map(partition => {
      const records = original.filter(record => record.partition === partition)
      return records.length === 0 ? 0 : records[Math.ceil(records.length * part) - 1]!.offset + 1
    })
  /** The values from these offsets on. */
  const after = (records: readonly ReadRecord[], offsets: readonly number[]) =>
    records.filter(({ partition, offset }) => offset >= offsets[partition]!).map(({ value }) => value)

  const translated = async (group: string, offsets: readonly number[]) => {
    await commitOffsets(source, group, topic, offsets)
    return eventually(async () => {
      const found = await committedOffsets(target, group, copy, PARTITIONS)
      // A partition without records has no offset.
      for (const partition of partitions)
        assert.ok(offsets[partition] === 0 || found[partition]! > 0, `${group}: ${found}`)
      return found
    }, GO_ON_MS)
  }
  await check(context, `${name}: a group that has read everything reads nothing again`, async () => {
    assert.deepEqual(after(copied, await translated(`up-to-date-${topic}`, positions(1))), [])
  })
  await check(context, `${name}: a group that is behind misses nothing`, async () => {
    const offsets = positions(READ_PART)
    const unread = after(original, offsets)
    const again = after(copied, await translated(`behind-${topic}`, offsets))
    const read = new Set(again)
    assert.deepEqual(
      unread.filter(value => !read.has(value)),
      [],
    )
    assert.ok(again.length < copied.length, `the group starts from the beginning`)
    process.stdout.write(`     ${unread.length} unread records, ${again.length - unread.length} are read again\n`)
  })
}
