/** Test support for the controller: a manual clock, a metadata log in memory, and a controller without a log. */
import type { BrokerConfig } from '#src/config/broker-config.js'
import type { Command, CommandResult, ControllerIdentity } from '#src/controller/command.js'
import { Controller } from '#src/controller/controller.js'
import { processHeartbeat } from '#src/controller/nodes/broker-heartbeat.js'
import { registerBroker } from '#src/controller/nodes/register-broker.js'
import { type Notable, notableIn } from '#src/controller/notable-records.js'
import { createTopics } from '#src/controller/topics/create-topics.js'
import type { MetadataDelta } from '#src/metadata/delta.js'
import { bootstrapFeatureRecords } from '#src/metadata/format/bootstrap-records.js'
import {
  type AppendedRange,
  type LeaderAndEpoch,
  type MetadataLog,
  type MetadataLogListener,
  NotLeaderError,
  RecordBatchTooLargeError,
} from '#src/metadata/metadata-log.js'
import type { MetadataRecord } from '#src/metadata/record.js'
import { decodeFrame, encodeFrame } from '#src/metadata/record-frame.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import { registeredFeatures } from '#src/metadata/supported-features.js'
import type { Millis, Random } from '#src/runtime/ports.js'
import type { NewTopic } from '../../support/fixtures/new-topics.js'
import { SeededRandom } from '../../support/random.js'
import { VirtualClock } from '../../support/virtual-clock.js'
import { RECORDED_PROPERTIES, started } from '../config/recorded.js'

export const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qk'

/** A clock that starts at 0. It waits three turns of the event loop to settle, so that MemoryMetadataLog can commit. */
export const TestClock = VirtualClock.bind(null, 0, 3)
export type TestClock = VirtualClock

/** Runs promises that are due. */
export async function settled(): Promise<void> {
  for (let i = 0; i < 3; i++) await new Promise(resolve => setImmediate(resolve))
}

/** The options of node 1, which is broker and controller. */
export function nodeConfig(options: Readonly<Record<string, string>> = {}): BrokerConfig {
  const { 'inter.broker.listener.name': _, ...recorded } = RECORDED_PROPERTIES
  return started({ ...recorded, 'log.dirs': '/data', 'metadata.max.idle.interval.ms': '0', ...options })
}

/** The bootstrap records of a metadata.version. */
export function bootstrapRecords(metadataVersion = 33, elr = metadataVersion >= 23 ? 1 : 0): MetadataRecord[] {
  const levels = new Map([['metadata.version', metadataVersion]])
  if (elr > 0) levels.set('eligible.leader.replicas.version', elr)
  return bootstrapFeatureRecords(levels)
}

export function identity(): ControllerIdentity {
  return { nodeId: 1, clusterId: CLUSTER_ID, supportedFeatures: registeredFeatures() }
}

/** A record after encoding and decoding. */
export function throughTheLog(record: MetadataRecord): MetadataRecord {
  return decodeFrame(encodeFrame(record))
}

/** The id of a broker's only directory. */
export function directoryOf(brokerId: number): string {
  return Buffer.from(`directory of ${String(brokerId).padStart(3, '0')}`).toString('base64url')
}

export interface TestControllerOptions {
  readonly metadataVersion?: number
  readonly elr?: number
  readonly options?: Readonly<Record<string, string>>
  readonly random?: Random
  readonly controllerId?: number
}

/**
 * A controller without a log: its records are committed at once. A second image replays the same records after encoding
 * and decoding.
 */
export class TestController {
  controller: Controller
  /** Replaces the controller by one that knows only the metadata. */
  readonly failOver: () => void
  /** Replays the records of the log. */
  readonly follower = new MetadataState()
  readonly log: MetadataRecord[] = []
  /** The log lines of the active controller. */
  readonly notable: Notable[] = []
  now: Millis = 0
  onReplayed: (delta: MetadataDelta) => void = () => {}

  constructor({ metadataVersion = 33, elr, options = {}, random = new SeededRandom(1) }: TestControllerOptions = {}) {
    const state = new MetadataState()
    for (const record of bootstrapRecords(metadataVersion, elr)) {
      state.replay(record)
      this.follower.replay(record)
      this.log.push(record)
    }
    state.setPosition(this.log.length - 1, 1)
    this.follower.setPosition(this.log.length - 1, 1)
    state.takeDelta()
    this.follower.takeDelta()
    const parts = { identity: identity(), staticConfig: nodeConfig(options), state, kraftVersion: () => 0, random }
    const activate = () => new Controller({ ...parts, clock: { wallTime: () => this.now } }, this.now)
    this.controller = activate()
    this.failOver = () => {
      this.controller = activate()
      this.#followUp()
    }
  }

  get image(): MetadataState {
    return this.controller.state
  }

  /** Evaluates a command, appends its records and replays them. */
  run<Response>(command: Command<Response>): CommandResult<Response> {
    const outcome = this.controller.evaluate(command, this.now, this.log.length)
    this.append(outcome.records)
    this.notable.push(...(outcome.notes ?? []))
    this.#followUp()
    return outcome
  }

  #followUp(): void {
    for (let next = this.controller.nextFollowUp(); next !== null; next = this.controller.nextFollowUp()) {
      const { records, notes = [] } = this.controller.evaluate(next, this.now, this.log.length)
      if (records.length > 0) this.append(records)
      this.notable.push(...notes)
    }
  }

  append(records: readonly MetadataRecord[]): void {
    this.notable.push(...notableIn(records, this.image))
    for (const record of records) {
      this.log.push(record)
      this.follower.replay(throughTheLog(record))
    }
    const offset = this.log.length - 1
    this.follower.setPosition(offset, 1)
    this.follower.takeDelta()
    this.onReplayed(this.controller.replay(records, offset, 1, this.now))
  }

  /** Runs the tasks that are due, like the driver does. */
  tick(): readonly MetadataRecord[] {
    const from = this.log.length
    for (let task = this.controller.nextTask(this.now); task !== null; task = this.controller.nextTask(this.now)) {
      this.run(task)
    }
    return this.log.slice(from)
  }

  /** Registers a broker; returns its epoch. */
  register(brokerId: number, changes: Partial<Parameters<typeof registerBroker>[0]> = {}, isLocal = false): number {
    const { response } = this.run(registerBroker(registration(brokerId, changes), isLocal))
    return response.brokerEpoch!
  }

  heartbeat(brokerId: number, changes: Partial<Parameters<typeof processHeartbeat>[0]> = {}) {
    return this.run(
      processHeartbeat({
        brokerId,
        brokerEpoch: this.image.cluster.broker(brokerId)?.epoch ?? -1,
        currentMetadataOffset: this.log.length - 1,
        wantFence: false,
        wantShutDown: false,
        offlineLogDirs: [],
        cordonedLogDirs: [],
        ...changes,
      }),
    )
  }

  createTopics(...topics: NewTopic[]): this {
    this.run(createTopics({ topics, timeoutMs: 1, validateOnly: false }))
    return this
  }

  /** Registers and unfences brokers. */
  addBrokers(...ids: readonly number[]): this {
    for (const id of ids) {
      this.register(id)
      this.heartbeat(id)
    }
    return this
  }
}

let incarnations = 0

export function registration(
  brokerId: number,
  changes: Partial<Parameters<typeof registerBroker>[0]> = {},
): Parameters<typeof registerBroker>[0] {
  return {
    brokerId,
    clusterId: CLUSTER_ID,
    incarnationId: Buffer.from(`process ${String(++incarnations).padStart(8, '0')}`).toString('base64url'),
    listeners: [{ name: 'PLAINTEXT', host: 'localhost', port: 9000 + brokerId, securityProtocol: 0 }],
    features: registeredFeatures(),
    rack: null,
    isMigratingZkBroker: false,
    logDirs: [directoryOf(brokerId)],
    previousBrokerEpoch: -1,
    ...changes,
  }
}

interface Batch {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly epoch: number
  readonly records: readonly MetadataRecord[]
}

/** A metadata log in memory. It commits in a later turn, or on request. */
export class MemoryMetadataLog implements MetadataLog {
  readonly nodeId = 1
  leader: LeaderAndEpoch = { leaderId: -1, epoch: 0 }
  highWatermark = 0
  endOffset = 0
  commitsByItself = true
  /** The error of the next append. */
  failure: Error | null = null
  resigned: number[] = []
  readonly batches: Batch[] = []
  readonly #listeners: MetadataLogListener[] = []
  #waiters: { readonly epoch: number; readonly offset: number; done: () => void; fail: (error: Error) => void }[] = []

  register(listener: MetadataLogListener): void {
    this.#listeners.push(listener)
  }

  bootstrapRecords(): MetadataRecord[] {
    return bootstrapRecords()
  }

  setSnapshotSource(): void {}

  /** Makes a node the leader of a new epoch. */
  lead(leaderId: number): void {
    const epoch = this.leader.epoch + 1
    this.leader = { leaderId, epoch }
    const lost = this.#waiters
    this.#waiters = []
    for (const waiter of lost) waiter.fail(new NotLeaderError('another epoch'))
    // Truncate uncommitted records, and write the control record of the new leader.
    while (this.batches.at(-1) !== undefined && this.batches.at(-1)!.baseOffset >= this.highWatermark)
      this.batches.pop()
    this.endOffset = this.highWatermark + 1
    this.highWatermark = this.endOffset
    for (const listener of this.#listeners) listener.onLeaderChange(this.leader)
  }

  append(epoch: number, records: readonly MetadataRecord[]): AppendedRange {
    if (this.failure !== null) {
      const failure = this.failure
      this.failure = null
      throw failure
    }
    if (epoch !== this.leader.epoch || this.leader.leaderId !== this.nodeId) throw new NotLeaderError('not the leader')
    if (records.length > 20_000) throw new RecordBatchTooLargeError('too many')
    const baseOffset = this.endOffset
    this.endOffset += records.length
    this.batches.push({ baseOffset, lastOffset: this.endOffset - 1, epoch, records })
    if (this.commitsByItself) setImmediate(() => this.commit())
    return { baseOffset, lastOffset: this.endOffset - 1 }
  }

  commit(): void {
    const from = this.highWatermark
    this.highWatermark = this.endOffset
    for (const batch of this.batches) {
      if (batch.baseOffset < from) continue
      const records = batch.records.map(throughTheLog)
      const committed = { ...batch, records, appendTimestamp: 0, sizeInBytes: records.length * 50 }
      for (const listener of this.#listeners) listener.onCommitted(committed)
    }
    const waiters = this.#waiters
    this.#waiters = waiters.filter(waiter => waiter.offset > this.highWatermark)
    for (const waiter of waiters) if (waiter.offset <= this.highWatermark) waiter.done()
  }

  whenCommitted(epoch: number, offset: number): Promise<void> {
    if (epoch !== this.leader.epoch) return Promise.reject(new NotLeaderError('another epoch'))
    if (offset <= this.highWatermark) return Promise.resolve()
    return new Promise((done, fail) => {
      this.#waiters.push({ epoch, offset, done, fail })
    })
  }

  resign(epoch: number): void {
    this.resigned.push(epoch)
  }
}
