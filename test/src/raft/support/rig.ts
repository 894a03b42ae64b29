import { requestCodec, responseCodec } from '#protocol/codec.js'
import { Reader } from '#protocol/reader.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { Writer } from '#protocol/writer.js'
import { format, type StorageFormatOptions } from '#src/metadata/format/bootstrap.js'
import {
  type CommittedBatch,
  type LeaderAndEpoch,
  METADATA_TOPIC,
  METADATA_TOPIC_ID,
  type MetadataLogListener,
  type SnapshotId,
} from '#src/metadata/metadata-log.js'
import type { MetadataRecord } from '#src/metadata/record.js'
import { replicaKey, type VoterSet } from '#src/metadata/voters.js'
import { RaftDriver } from '#src/raft/driver.js'
import { metadataLogConfig } from '#src/raft/log/raft-log.js'
import type { RaftConfig } from '#src/raft/machine/raft-config.js'
import { CallFailedError, type RaftChannel } from '#src/raft/network/channel.js'
import * as wire from '#src/raft/network/wire-requests.js'
import { repairFolder } from '#src/raft/repair/folder-check.js'
import type { SnapshotLimits } from '#src/raft/snapshots/snapshotter.js'
import type { Logger } from '#src/runtime/ports.js'
import { type LogDirectory, openLogDirectory } from '#storage/directory/log-directory.js'
import type { IoMode } from '#storage/directory-io.js'
import type { PartitionLog } from '#storage/log/log.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { loggerOf } from '../../../support/quiet-logger.js'
import { SeededRandom } from '../../../support/random.js'
import { VirtualClock } from '../../../support/virtual-clock.js'
import { raftConfig } from './replica.js'

export const clusterId = 'MkU3OEVBNTcwNTJENDM2Qk'
export const directoryPath = '/data'
export const partitionPath = `${directoryPath}/${METADATA_TOPIC}-0`

const plenty: SnapshotLimits = {
  recordBytesBetween: 20 * 1024 * 1024,
  intervalMs: 0,
  retentionBytes: -1,
  retentionMs: -1,
  deleteDelayMs: 60_000,
}

/** Returns a logger that remembers its lines from the level `info` up. */
function recordingLogger(): Logger & { readonly lines: string[] } {
  const lines: string[] = []
  const logger = loggerOf((level, fields, message) => {
    if (level !== 'trace' && level !== 'debug') lines.push(`${level} ${message} ${JSON.stringify(fields)}`)
  })
  return Object.assign(logger, { lines })
}

/** A listener that remembers its calls. */
class Witness implements MetadataLogListener {
  readonly events: string[] = []
  readonly batches: CommittedBatch[] = []
  records: MetadataRecord[] = []
  snapshot: SnapshotId | null = null
  leader: LeaderAndEpoch | null = null
  /** The last offset received. */
  offset = -1
  epoch = 0

  onSnapshot({ id, batches }: Parameters<MetadataLogListener['onSnapshot']>[0]): void {
    this.snapshot = id
    this.records = [...batches].flat()
    this.offset = id.endOffset - 1
    this.epoch = id.epoch
    this.events.push(`snapshot ${id.endOffset}-${id.epoch} of ${this.records.length}`)
  }

  onCommitted(batch: CommittedBatch): void {
    if (batch.baseOffset <= this.offset) throw new Error(`offset ${batch.baseOffset} after ${this.offset}`)
    this.batches.push(batch)
    this.records.push(...batch.records)
    this.offset = batch.lastOffset
    this.epoch = batch.epoch
    this.events.push(`batch ${batch.baseOffset}..${batch.lastOffset}/${batch.epoch}`)
  }

  onLeaderChange(leader: LeaderAndEpoch): void {
    this.leader = leader
    this.events.push(`leader ${leader.leaderId} of ${leader.epoch}`)
  }

  /** The names of all topics received. */
  get topics(): string[] {
    return this.records.flatMap(record => (record.type === 'TopicRecord' ? [record.value.name] : []))
  }
}

export function topicRecord(name: string): MetadataRecord {
  return { type: 'TopicRecord', version: 0, value: { name, topicId: METADATA_TOPIC_ID } }
}

export function formatOptions(changes: Partial<StorageFormatOptions> = {}): StorageFormatOptions {
  return {
    clusterId,
    nodeId: 1,
    isController: true,
    directories: [directoryPath],
    metadataDirectory: directoryPath,
    quorum: { kind: 'static' },
    controllerListenerName: 'CONTROLLER',
    releaseVersion: null,
    features: new Map(),
    addScram: [],
    ignoreFormatted: false,
    ...changes,
  }
}

export interface NodeOptions {
  readonly nodeId?: number
  readonly disk?: SimDisk
  readonly clock?: VirtualClock
  readonly voters?: VoterSet
  readonly config?: Partial<RaftConfig>
  readonly limits?: Partial<SnapshotLimits>
  readonly lingerMs?: number
  readonly channel?: RaftChannel
  readonly format?: Partial<StorageFormatOptions>
  readonly segmentBytes?: number
  readonly mode?: IoMode
  readonly unwrittenBytesMax?: number
  /** Seed of its random numbers; by default its id. */
  readonly seed?: number
}

export interface RaftNode {
  readonly nodeId: number
  readonly disk: SimDisk
  readonly clock: VirtualClock
  readonly directory: LogDirectory
  readonly log: PartitionLog
  readonly driver: RaftDriver
  readonly witness: Witness
  readonly faults: Error[]
  readonly logger: ReturnType<typeof recordingLogger>
}

export function endpoint(nodeId: number): { name: string; host: string; port: number } {
  return { name: 'CONTROLLER', host: 'localhost', port: 9000 + nodeId }
}

export function staticVoters(ids: readonly number[]): VoterSet {
  return ids.map(id => ({ key: replicaKey(id), endpoints: [endpoint(id)], minKRaftVersion: 0, maxKRaftVersion: 0 }))
}

/** Formats the disk if necessary and opens the node without starting it. */
export function openNode(options: NodeOptions = {}): RaftNode {
  const { nodeId = 1, disk = new SimDisk(), clock = new VirtualClock(), limits = {} } = options
  const random = new SeededRandom(options.seed ?? nodeId)
  const logger = recordingLogger()
  const faults: Error[] = []
  const ports = { disk, wallTime: () => clock.wallTime(), uuid: () => random.uuid() }
  format({ ...formatOptions({ nodeId, ignoreFormatted: true }), ...options.format }, ports)
  const directory = openLogDirectory({
    disk,
    path: directoryPath,
    io: {
      mode: options.mode ?? 'inline',
      after: (ms, wake) => void clock.at(clock.now() + ms, wake),
      now: () => clock.now(),
      wallTime: () => disk.nowMs,
    },
  })
  const raft = raftConfig(nodeId, {
    directoryId: directory.metaProperties!.directoryId!,
    localEndpoints: [endpoint(nodeId)],
    staticVoters: options.voters ?? (options.format?.quorum === undefined ? staticVoters([1]) : []),
    fetchSnapshotBytesMax: 100,
    ...options.config,
  })
  const { wasCleanShutdown } = directory
  const damageAtStart = repairFolder({ disk, folder: partitionPath, config: raft, wasCleanShutdown, logger, nowMs: 0 })
  const config = metadataLogConfig(options.segmentBytes ?? 8 * 1024 * 1024, 604_800_000)
  const { log } = directory.openMetadataLog({
    topic: METADATA_TOPIC,
    partition: 0,
    topicId: METADATA_TOPIC_ID,
    config,
    nowMs: clock.wallTime(),
  })
  const driver = new RaftDriver({
    config: raft,
    damageAtStart,
    clusterId,
    log,
    clock,
    random,
    logger,
    channel: options.channel ?? noChannel,
    lingerMs: options.lingerMs ?? 0,
    snapshotLimits: { ...plenty, ...limits },
    unwrittenBytesMax: options.unwrittenBytesMax ?? 1_000_000,
    onFault: error => faults.push(error),
  })
  const witness = new Witness()
  driver.register(witness)
  return { nodeId, disk, clock, directory, log, driver, witness, faults, logger }
}

/** Opens and starts a node, and waits until it is idle. */
export async function startNode(options: NodeOptions = {}): Promise<RaftNode> {
  const node = openNode(options)
  node.driver.start()
  await node.clock.settle()
  return node
}

/** Uses the witness as source of snapshots. */
export function snapshotsOf(node: RaftNode): void {
  const { witness, driver } = node
  driver.setSnapshotSource(() => ({ offset: witness.offset, epoch: witness.epoch, records: [...witness.records] }))
}

/** Appends a record as the leader of the current epoch, and waits until the node is idle. */
export async function appendTopic({ driver, clock }: RaftNode, name: string): Promise<void> {
  driver.append(driver.leader.epoch, [topicRecord(name)])
  await clock.settle()
}

export async function takeSnapshot({ driver, clock }: RaftNode): Promise<void> {
  await Promise.all([driver.takeSnapshot(), clock.settle()])
}

/** Stops the node and starts it again with the same disk. */
export async function restart(node: RaftNode, options: NodeOptions = {}): Promise<RaftNode> {
  await stop(node)
  return startNode({ nodeId: node.nodeId, clock: node.clock, ...options, disk: node.disk })
}

export async function stop(node: RaftNode): Promise<void> {
  const closed = node.driver.close()
  await node.clock.advance(10_000)
  await closed
  await node.directory.close(-1, () => 0)
}

/** Connects drivers in memory with encoded requests and responses. */
export class MemoryNetwork {
  readonly #nodes = new Map<number, RaftNode>()
  readonly #cut = new Set<string>()
  /** Number of starts of each node. Requests of earlier processes are ignored. */
  readonly #lives = new Map<number, number>()
  /** Names of all requests in order. */
  readonly sent: string[] = []

  add(node: RaftNode): void {
    this.#nodes.set(node.nodeId, node)
  }

  remove(nodeId: number): void {
    this.#nodes.delete(nodeId)
    this.#lives.set(nodeId, (this.#lives.get(nodeId) ?? 0) + 1)
  }

  cut(a: number, b: number): void {
    this.#cut.add(`${a}-${b}`)
    this.#cut.add(`${b}-${a}`)
  }

  heal(): void {
    this.#cut.clear()
  }

  /** The channel from node `from` to the others. */
  channelOf(from: number): RaftChannel {
    const life = this.#lives.get(from)
    return {
      to: (_nodeId, address) => ({
        send: async <Q extends Fields, R extends Fields>(
          api: Api<Q, R>,
          minVersion: number,
          request: Encodable<Q>,
        ): Promise<DecodedFields<R>> => {
          const to = address.port - 9000
          const isGone = (): boolean => this.#cut.has(`${from}-${to}`) || this.#lives.get(from) !== life
          if (isGone()) throw new CallFailedError('disconnected', 'cut')
          const node = this.#nodes.get(to)
          if (node === undefined) throw new CallFailedError('refused', `nobody listens on ${address.port}`)
          const version = api.versions.to
          if (version < minVersion) throw new CallFailedError('unsupportedVersion', api.name)
          this.sent.push(`${from}->${to} ${api.name}`)
          const asked = roundTrip(requestCodec(api, version), request)
          const response = await answer(node, api.name, version, asked)
          if (isGone()) throw new CallFailedError('disconnected', 'cut')
          return roundTrip(responseCodec(api, version), response as Encodable<R>)
        },
      }),
      close: () => {},
    }
  }
}

export function roundTrip<Out, In>(
  codec: { read(reader: Reader): Out; write(writer: Writer, value: In): void },
  value: In,
): Out {
  const writer = new Writer()
  codec.write(writer, value)
  const reader = new Reader(writer.toBuffer())
  const decoded = codec.read(reader)
  reader.finish()
  return decoded
}

// biome-ignore lint/suspicious/noExplicitAny: one function for requests of every shape
export function answer(node: RaftNode, api: string, version: number, request: any): Promise<unknown> {
  const source = { listenerName: 'CONTROLLER', clusterId, guard: node.driver.guard }
  const ask = node.driver.asker()
  switch (api) {
    case 'Vote':
      return wire.answerVote(ask, request, source)
    case 'BeginQuorumEpoch':
      return wire.answerBeginQuorumEpoch(ask, request, source)
    case 'EndQuorumEpoch':
      return wire.answerEndQuorumEpoch(ask, request, source)
    case 'Fetch':
      return wire.answerFetch(ask, request, version, source)
    case 'FetchSnapshot':
      return wire.answerFetchSnapshot(ask, request, source)
    case 'AddRaftVoter':
      return wire.answerAddVoter(ask, request, source)
    case 'RemoveRaftVoter':
      return wire.answerRemoveVoter(ask, request, source)
    case 'UpdateRaftVoter':
      return wire.answerUpdateVoter(ask, request, source)
    case 'DescribeQuorum':
      return node.driver.describeQuorum(request)
    case 'ApiVersions':
      return Promise.resolve({
        errorCode: 0,
        apiKeys: [],
        throttleTimeMs: 0,
        supportedFeatures: [{ name: 'kraft.version', minVersion: 0, maxVersion: 1 }],
      })
    default:
      return Promise.reject(new Error(api))
  }
}

/** The channel of a node that is the only voter. */
export const noChannel: RaftChannel = {
  to: nodeId => ({
    send: () =>
      Promise.reject(new CallFailedError('disconnected', `this node is the only voter and cannot call node ${nodeId}`)),
  }),
  close: () => {},
}
