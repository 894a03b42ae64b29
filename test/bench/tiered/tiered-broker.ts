import { join } from 'node:path'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { poll } from '#src/base/retry.js'
import { EARLIEST_LOCAL, LATEST } from '#src/kafka-client/leader-requests.js'
import { askAddress } from '../../support/cluster-client.js'
import { newTopic } from '../../support/fixtures/new-topics.js'
import { createTopicAt } from '../../support/plain-requests.js'
import { type Kind, LOG_OPTIONS, type Running, start } from '../brokers.js'
import { fill, type Measured, runLoad } from '../works.js'

export interface TieredBench {
  readonly folder: string
  /** The load generator. */
  readonly load: string
  readonly rounds: number
  /** The size of the remote part of the topic that is read. */
  readonly mib: number
  readonly server: string
  readonly hasKafka: boolean
}

export const MIB = 1048576
/** The topic that is read. */
export const ARCHIVE = 'archive'
export const TIERED_TOPIC = { 'remote.storage.enable': 'true', 'retention.bytes': '-1', 'local.retention.bytes': '1' }

const OPTIONS = {
  ...LOG_OPTIONS,
  'remote.log.storage.system.enable': 'true',
  'remote.log.manager.task.interval.ms': '500',
  'remote.log.metadata.manager.listener.name': 'PLAINTEXT',
  'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  'rlmm.config.remote.log.metadata.topic.replication.factor': '1',
  'rlmm.config.remote.log.metadata.topic.min.isr': '1',
}

/** Starts a broker with a store, and waits until `bench.mib` of the topic ARCHIVE are only there. */
export async function startWithArchive(
  bench: TieredBench,
  kind: Kind,
  name: string,
  store: Readonly<Record<string, string>>,
): Promise<Running> {
  const broker = await start(kind, join(bench.folder, name), { ...OPTIONS, ...store })
  await createTopic(broker, ARCHIVE, TIERED_TOPIC)
  // The last segment stays local.
  const mib = bench.mib + Number(LOG_OPTIONS['log.segment.bytes']) / MIB + 1
  await fill(bench.load, broker, ARCHIVE, mib)
  const needed = ((await offsetOf(broker, ARCHIVE, LATEST)) * bench.mib) / mib
  const isRemote = async () => (await offsetOf(broker, ARCHIVE, EARLIEST_LOCAL)) >= needed
  if (!(await poll(120_000, 250, isRemote))) throw new Error(`${kind.name} has not moved its segments to the store`)
  return broker
}

/** One consumer reads the remote part of ARCHIVE with the default size of a fetch. */
export async function readArchive({ load, mib }: TieredBench, broker: Running): Promise<Measured> {
  const before = broker.cpuSeconds()
  const result = await runLoad(load, broker, ARCHIVE, ['fetch', '--mib', String(mib)], 120)
  const read = result.mib_s * result.seconds
  if (read < 0.98 * mib) throw new Error(`${broker.kind.name} has served only ${Math.round(read)} MiB`)
  return { ...result, cpuSeconds: Math.max(broker.cpuSeconds() - before, 0.01) }
}

export async function createTopic(broker: Running, name: string, options: Record<string, string>): Promise<void> {
  await createTopicAt(`127.0.0.1:${broker.kind.port}`, newTopic(name, 1, 1, options))
  await poll(60_000, 50, async () => (await offsetOf(broker, name, LATEST)) === 0)
}

export async function offsetOf(broker: Running, name: string, timestamp: number): Promise<number> {
  const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp }] }]
  return (await askAddress(broker.kind.port, ListOffsets, { replicaId: -1, topics }, 9)).topics[0]!.partitions[0]!
    .offset
}
