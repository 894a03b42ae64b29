import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import type { Program } from '../../harness/program.js'
import { createLedTopic } from '../../support/plain-requests.js'
import { eventually } from '../../support/wait.js'
import { startKafka } from '../broker.js'
import { checkSequences, kcatLoad, type Load } from '../cluster/load.js'
import { kafkaClasspath, startJava } from '../java.js'
import type { MixedCluster } from '../mixed/mixed-cluster.js'
import { createTopics, withoutNode } from '../three-nodes.js'
import { type Flow, GO_ON_MS, goOn, groupChecks, PARTITIONS, sequenceOf } from './flows.js'

/** Copies a topic from a Kafka broker to the three nodes, and another one back, with the offsets of their groups. */
export async function mirrorChecks(context: SuiteContext, cluster: MixedCluster): Promise<void> {
  const folder = temporaryFolder(context, 'mirror')
  const kafka = await startKafka({ overrides: [] })
  context.defer(kafka.stop)
  const there = { source: kafka.bootstrap, target: context.bootstrap, topic: 'orders', copy: 'kafka.orders' }
  const back = { source: context.bootstrap, target: kafka.bootstrap, topic: 'invoices', copy: 'ottla.invoices' }
  const flows: Flow[] = [
    { name: 'from Kafka', ...there },
    { name: 'to Kafka', ...back },
  ]
  let maker: Program | undefined
  context.defer(() => maker?.stop('SIGKILL'))
  const loads: Load[] = []
  await createLedTopic(there.source, there.topic, PARTITIONS)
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
    await maker!.stop('SIGKILL')
    maker = start()
    await goOn(flows)
  })
  await check(context, 'a node is killed, and MirrorMaker 2 continues', () =>
    withoutNode(cluster, 2, () => goOn(flows)),
  )
  const written = loads.map(load => load.written)
  for (const [index, flow] of flows.entries()) {
    await check(context, `${flow.name}: each record is copied exactly once and in order`, async () => {
      const remark = await loads[index]!.stop()
      await eventually(async () => checkSequences(await sequenceOf(flow), written[index]!()), GO_ON_MS)
      return remark
    })
    await groupChecks(context, flow)
  }
}

async function propertiesOf(kafka: string, ottla: string): Promise<string> {
  const port = await freePort()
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
