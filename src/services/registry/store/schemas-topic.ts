import { ErrorCode, errorName } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { LATE, sharedRuns, within } from '../../../base/waits.js'
import type { Broker } from '../../../broker/create-broker.js'
import type { NodeParts } from '../../../broker/node-parts.js'
import { configuredFactor } from '../../../config/replica-defaults.js'
import { type TopicConfig, topicConfigOf } from '../../../config/topic-config.js'
import { systemFactor } from '../../../controller/internal-topics.js'
import {
  EARLIEST,
  fetchFromLeader,
  LATEST,
  type LeaderFetch,
  type ListedOffset,
  listFromLeader,
  produceToLeader,
} from '../../../kafka-client/leader-requests.js'
import { NodeTransport } from '../../../kafka-client/node-transport.js'
import { NO_LEADER, ResourceType } from '../../../metadata/image.js'
import { countBrokers } from '../../../metadata/registration/former-broker.js'
import type { Millis } from '../../../runtime/ports.js'
import { SCHEMAS_TOPIC_OPTIONS } from '../../../serde/registry/stored/records.js'
import { StoreError } from './log.js'

const FETCH_LIMITS = { isCommitted: false, waitMs: 0, partitionBytes: 1024 * 1024 }
/**
 * The timeout of our Produce requests. It is short because fetches wait behind them on the same connection. A timeout
 * does no harm, because the writer reads the log to learn whether its write succeeded.
 */
const APPEND_WAIT_MS: Millis = 250
/**
 * How long the result of `confirmLeader` stays valid. Controllers need longer than this to replace an unresponsive
 * leader, so a leader cannot be replaced unnoticed within this time.
 */
const METADATA_LEASE_MS: Millis = 1000

export type RegistryBroker = Pick<Broker, 'parts' | 'call' | 'callController' | 'catchUp'>

export interface SchemasLeader {
  readonly topicId: string
  readonly nodeId: number
  readonly epoch: number
}

/** A client for the single-partition schemas topic. Its methods do not retry; they reject with the reason. */
export class SchemasTopic {
  readonly name: string
  readonly #broker: RegistryBroker
  readonly #parts: NodeParts
  readonly #transport: NodeTransport
  #confirmedAt: Millis = -Infinity
  #confirmingSince: Millis = Infinity

  constructor(broker: RegistryBroker) {
    this.#broker = broker
    this.#parts = broker.parts!
    // Requests have no timeout here, because each caller has its own deadline.
    this.#transport = new NodeTransport(() => broker, { clock: this.#parts.ports.clock, timeoutMs: Infinity })
    this.name = this.#parts.config().get('registry.topic')
  }

  /** The leader of the partition, or null if the topic does not exist. */
  get leader(): SchemasLeader | null {
    const topic = this.#image
    const partition = topic?.partitions[0]
    return partition === undefined
      ? null
      : { topicId: topic!.id, nodeId: partition.leader, epoch: partition.leaderEpoch }
  }

  get #image() {
    return this.#parts.image().topics.byName(this.name)
  }

  get config(): TopicConfig {
    return topicConfigOf(this.#parts.config(), this.#parts.image().configs.of(ResourceType.TOPIC, this.name))
  }

  /** Throws StoreError if the topic has several partitions, because its records need a total order. */
  expectOnePartition(): void {
    const count = this.#image?.partitions.length ?? 1
    if (count <= 1) return
    const copy = `${this.name}-2`
    const create = `ottla topics create ${copy} --partitions 1 --config cleanup.policy=compact`
    const fill = `ottla consume ${this.name} --partition 0 --json | ottla produce ${copy} --json`
    const message =
      `The topic ${this.name} has ${count} partitions, but the registry needs exactly one. Copy the schemas with ` +
      `\`${create}\` and \`${fill}\`. Then restart the nodes with registry.topic=${copy}.`
    throw new StoreError('unavailable', message)
  }

  /** Throws StoreError if retention would delete schemas. */
  expectNoRetention(): void {
    if (this.leader === null || !this.config.cleanupPolicy.delete) return
    const command = `ottla configs set --topic ${this.name} cleanup.policy=compact`
    const remedy = `Set its cleanup.policy to compact: \`${command}\`.`
    throw new StoreError('unavailable', `The topic ${this.name} would lose schemas by retention. ${remedy}`)
  }

  async create(): Promise<void> {
    const config = this.#parts.config()
    const { cluster } = this.#parts.image()
    const replicationFactor =
      config.get('registry.topic.replication.factor') ??
      configuredFactor(config, 'offsets.topic.replication.factor') ??
      systemFactor(config, cluster)
    const brokers = countBrokers(cluster)
    if (brokers < replicationFactor) {
      throw new Error(
        `it needs ${replicationFactor} brokers (registry.topic.replication.factor), but the cluster has ${brokers}`,
      )
    }
    const configs = Object.entries(SCHEMAS_TOPIC_OPTIONS).map(([name, value]) => ({ name, value }))
    const { topics } = await this.#broker.callController(CreateTopics, {
      topics: [{ name: this.name, numPartitions: 1, replicationFactor, assignments: [], configs }],
    })
    const { errorCode, errorMessage } = topics[0]!
    if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) {
      throw new Error(`it cannot be created: ${errorMessage ?? errorName(errorCode)}`)
    }
    await this.#broker.catchUp()
  }

  /**
   * Checks that `leader` is up to date. After a freeze or a network partition, this node may have missed the topic's
   * creation, or may wrongly believe that it is still the leader.
   */
  async confirmLeader(): Promise<boolean> {
    const { clock } = this.#parts.ports
    const now = clock.now()
    if (this.leader !== null && now - this.#confirmedAt < METADATA_LEASE_MS) return true
    if (now - this.#confirmingSince >= METADATA_LEASE_MS) return false
    return (await within(clock, METADATA_LEASE_MS, this.#confirm())) === true
  }

  readonly #confirm = sharedRuns(async () => {
    this.#confirmingSince = this.#parts.ports.clock.now()
    const [isReplaced] = await Promise.all([this.#isReplaced(), this.#broker.catchUp()])
    if (!isReplaced) this.#confirmedAt = this.#confirmingSince
    this.#confirmingSince = Infinity
    return !isReplaced
  })

  /**
   * Checks whether this node has lost the leadership, by asking its followers for a newer leader epoch. Asking the
   * controller is not enough, because this node may also wrongly believe that it is the active controller.
   */
  async #isReplaced(): Promise<boolean> {
    const { leader } = this
    if (leader === null || this.localEnd(leader) < 0) return false
    const followers = this.#image!.partitions[0]!.isr.filter(nodeId => nodeId !== leader.nodeId)
    const first = Promise.any(followers.map(nodeId => this.#listOffset({ ...leader, nodeId }, LATEST))).catch(
      () => null,
    )
    const result = await within(this.#parts.ports.clock, METADATA_LEASE_MS, first)
    return result === LATE || result?.errorCode === ErrorCode.FENCED_LEADER_EPOCH
  }

  /** Reads the start or end offset. A new leader refuses 'end' until its high watermark has caught up. */
  async offset(leader: SchemasLeader, which: 'start' | 'end'): Promise<number> {
    return successful(await this.#listOffset(leader, which === 'end' ? LATEST : EARLIEST)).offset
  }

  async #listOffset(leader: SchemasLeader, timestamp: number): Promise<ListedOffset> {
    return (await listFromLeader(this.#transport, [this.#ledBy(leader)], timestamp))[0]!
  }

  /** Fetches records without waiting. Returns null if the leader's log has diverged or lacks the offset. */
  async fetch(leader: SchemasLeader, offset: number, lastFetchedEpoch: number): Promise<LeaderFetch | null> {
    const position = { ...this.#ledBy(leader), offset, lastFetchedEpoch }
    const result = (await fetchFromLeader(this.#transport, [position], FETCH_LIMITS))[0]!
    if (result.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE || result.hasDiverged) return null
    return successful(result)
  }

  /** The high watermark if this node is the leader, else -1. */
  localEnd({ topicId, epoch }: SchemasLeader): number {
    const partition = this.#parts.broker?.replicas.topics.byId(topicId)?.hosted[0]
    return partition?.isLeader && !partition.isOffline && partition.leaderEpoch === epoch ? partition.highWatermark : -1
  }

  /** Produces a batch to the leader, and returns the error code. */
  async append(leader: SchemasLeader, records: Buffer): Promise<number> {
    const batch = { ...this.#ledBy(leader), records }
    return (await produceToLeader(this.#transport, [batch], APPEND_WAIT_MS))[0]!.errorCode
  }

  /** Returns the partition for a request. It includes the leader epoch, so that reads fail after a leader change. */
  #ledBy({ topicId, nodeId, epoch }: SchemasLeader) {
    if (nodeId === NO_LEADER) throw new Error('it has no leader')
    return { topic: this.name, topicId, partition: 0, leader: nodeId, leaderEpoch: epoch }
  }
}

export function isSameLeader(one: SchemasLeader, other: SchemasLeader | null): boolean {
  return one.topicId === other?.topicId && one.epoch === other.epoch
}

function successful<T extends { readonly errorCode: number }>(result: T): T {
  if (result.errorCode !== ErrorCode.NONE) throw new Error(`its leader responds with ${errorName(result.errorCode)}`)
  return result
}
