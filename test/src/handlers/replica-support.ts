import assert from 'node:assert/strict'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { Produce } from '#protocol/messages/produce.js'
import { type BatchOptions, buildBatch } from '#protocol/records/build.js'
import type { PartitionVerifier } from '#src/coordinator/transaction/partition-verifier.js'
import type { PauseWatch } from '#src/metadata/registration/pause-watch.js'
import type { PartitionConfig } from '#src/replication/partition/partition-config.js'
import type { ReplicationConfig } from '#src/replication/replication-config.js'
import type { AnyHandler } from '#src/request/api-table.js'
import type { ValidationPool } from '#src/runtime/ports.js'
import type { ServerLimits } from '#src/server/server.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { IoMode } from '#storage/directory-io.js'
import type { ProducerLimit } from '#storage/producers/producer-limit.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { FakeNetwork } from '../../support/network/fake-network.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { SeededRandom } from '../../support/random.js'
import { ReplicaBroker, type TopicOptions } from '../../support/replica-broker.js'
import { VirtualClock } from '../../support/virtual-clock.js'
import { WireClient } from '../../support/wire-client.js'

export interface BrokerSettingOptions {
  readonly logDirs?: readonly string[]
  readonly ioMode?: IoMode
  readonly pauses?: PauseWatch
  readonly config?: Partial<ReplicationConfig>
  readonly limits?: Partial<ServerLimits>
  readonly memoryBytesMax?: number
  readonly producerLimit?: ProducerLimit
  readonly verifier?: PartitionVerifier
  readonly validationPool?: ValidationPool
  readonly disk?: SimDisk
  readonly clock?: VirtualClock
  readonly handlers?: readonly AnyHandler<unknown>[]
  /** The options of topics when their logs are loaded. */
  readonly topicConfig?: (topic: string) => Partial<PartitionConfig>
  /** Creates metadata before the broker starts. */
  readonly prepare?: (broker: ReplicaBroker) => void
}

/** A broker with server and replicas, simulated network, disk and time, and one client. */
export async function replicaSetting(options: BrokerSettingOptions = {}) {
  const clock = options.clock ?? new VirtualClock()
  const disk = options.disk ?? new SimDisk()
  const network = new FakeNetwork()
  const logger = keepingLogger()
  const broker = new ReplicaBroker({
    ...options,
    clock,
    disk,
    network,
    logger,
    random: new SeededRandom(5),
    logDirs: options.logDirs ?? ['/data'],
  })
  options.prepare?.(broker)
  await broker.start()
  const dial = (address?: string): WireClient => new WireClient(network.dial(broker.port, address))
  return { broker, clock, disk, logger, client: dial(), dial }
}

export type ReplicaSetting = Awaited<ReturnType<typeof replicaSetting>>

/** A `replicaSetting` with the topic `t`. `partition` is the broker's replica of t-0. */
export async function settingWithTopic(partitions = 1, topic: TopicOptions = {}, options: BrokerSettingOptions = {}) {
  const setting = await replicaSetting(options)
  const id = setting.broker.createTopic('t', partitions, topic)
  return { ...setting, id, partition: setting.broker.replicas.partitionOf('t', 0) }
}

/** Starts a broker again, with t-0 in its first metadata. Unless `options` has a disk, the old one is killed first. */
export function restartBroker(old: ReplicaSetting, topic: TopicOptions = {}, options: BrokerSettingOptions = {}) {
  const id = old.broker.topicIds.get('t')!
  return replicaSetting({
    logDirs: old.broker.directories.map(({ path }) => path),
    disk: options.disk ?? old.disk.killed(),
    clock: old.clock,
    prepare: broker => broker.createTopic('t', 1, { id, ...topic }),
    ...options,
  })
}

/** Takes a log directory offline with an I/O error. */
export function breakDirectory(disk: SimDisk, directory: LogDirectory): void {
  disk.failAt(1, 'EIO')
  assert.throws(() => directory.writeMetaProperties(directory.metaProperties!), { code: 'KAFKA_STORAGE_ERROR' })
}

/** A batch with these values, all with the same time. */
export function batchOf(
  values: readonly string[],
  options: Partial<BatchOptions> & { readonly timestamp?: number } = {},
): Buffer {
  const { timestamp = 1_700_000_000_000, ...rest } = options
  const records = values.map(value => ({ timestamp, key: Buffer.from('k'), value: Buffer.from(value) }))
  return Buffer.from(buildBatch({ records, ...rest }))
}

export interface ProduceOptions {
  readonly topic?: string
  readonly partition?: number
  readonly acks?: number
  readonly version?: number
  readonly transactionalId?: string | null
  readonly timeoutMs?: number
}

/** The body of a Produce request for one partition. */
export function produceRequest(records: Uint8Array | null, options: ProduceOptions = {}) {
  const { topic = 't', partition = 0, acks = -1, transactionalId = null, timeoutMs = 3000 } = options
  return {
    transactionalId,
    acks,
    timeoutMs,
    topicData: [{ name: topic, topicId: ZERO, partitionData: [{ index: partition, records }] }],
  }
}

const ZERO = 'AAAAAAAAAAAAAAAAAAAAAA'

/** Sends records to one partition and returns its result. */
export function produceTo(client: WireClient, records: Uint8Array | null, options: ProduceOptions = {}) {
  const response = client.ask(Produce, options.version ?? 9, produceRequest(records, options))
  return response.responses[0]!.partitionResponses[0]!
}

export interface Wanted {
  readonly topic?: string
  readonly partition?: number
  readonly offset?: number
  readonly maxBytes?: number
  readonly epoch?: number
  readonly lastFetchedEpoch?: number
}

export interface FetchOptions {
  readonly version?: number
  readonly maxWaitMs?: number
  readonly minBytes?: number
  readonly maxBytes?: number
  readonly isolationLevel?: number
  readonly replicaId?: number
  readonly sessionId?: number
  readonly sessionEpoch?: number
}

/** The body of a Fetch request. By default, a consumer reads t-0 from its start and does not wait. */
export function fetchRequest(wanted: readonly Wanted[], options: FetchOptions = {}) {
  const { version: _, replicaId = -1, ...rest } = options
  return {
    replicaId,
    replicaState: { replicaId },
    maxWaitMs: 0,
    minBytes: 1,
    ...rest,
    topics: wanted.map(
      ({ topic = 't', partition = 0, offset = 0, maxBytes = 100_000, epoch = -1, lastFetchedEpoch = -1 }) => ({
        topic,
        topicId: ZERO,
        partitions: [
          { partition, fetchOffset: offset, partitionMaxBytes: maxBytes, currentLeaderEpoch: epoch, lastFetchedEpoch },
        ],
      }),
    ),
    forgottenTopicsData: [],
  }
}

/** The log directories with the partitions of a topic. */
export function logDirsOf(client: WireClient) {
  return client.ask(DescribeLogDirs, 4, { topics: null }).results
}
