/** The state of the source with its history. workload.ts and activity.ts change it, and broker.ts serves it. */
import { entryOf, sum } from '#src/base/lists.js'
import { offsetRecord } from '#src/coordinator/group/records.js'
import { snapshotRecord, updateRecord } from '#src/coordinator/share/records.js'
import type { Acl } from '#src/kafka-client/admin/acls.js'
import type { SeededRandom } from '../../../support/random.js'
import { encodeBatch, toText } from '../batches.js'
import { type BackupWorld, DAY_MS } from '../world.js'
import { type Access, drawAccess } from './access.js'
import { SourceFaults } from './faults.js'
import { BEFORE_KAFKA_4, type Habit } from './habits.js'
import { type SourceBatch, SourceLog, type Transaction } from './log.js'
import { Timeline } from './timeline.js'

export const BROKERS = [1, 2]
export const OFFSETS_TOPIC = '__consumer_offsets'
/** The group in which backups leave their marks. It is not saved. */
export const MARK_GROUP = 'ottla-backup.model'
export const SHARE_TOPIC = '__share_group_state'
/** The delivery state of a record that a share group has finished. */
export const ACKNOWLEDGED = 2

export type Options = Readonly<Record<string, string>>

/** Kafka's defaults for the topic options of the model. */
export const KAFKA_DEFAULTS: Options = {
  'cleanup.policy': 'delete',
  'retention.ms': String(7 * DAY_MS),
  'retention.bytes': '-1',
  'delete.retention.ms': String(DAY_MS),
  'min.compaction.lag.ms': '0',
  'min.insync.replicas': '1',
  'unclean.leader.election.enable': 'false',
  'flush.messages': '9223372036854775807',
  'max.message.bytes': '1048588',
  'message.timestamp.after.max.ms': '3600000',
  'remote.storage.enable': 'false',
  'local.retention.ms': '-2',
}

export interface SourceTopic {
  readonly name: string
  readonly id: string
  readonly logs: SourceLog[]
  readonly options: Timeline<Options>
}

export interface Commit {
  readonly offset: number
  /** No two commits have the same. */
  readonly metadata: string
  readonly transaction: Transaction | null
  /** The batches that a pipeline has processed since its previous commit, and those that it has made of them. */
  readonly inputs: readonly SourceBatch[]
  readonly outputs: readonly SourceBatch[]
}

export interface ShareState {
  /** The start offset that the share coordinator has stored. It may be before `firstUnacknowledged`. */
  readonly storedStart: number
  /** The number of acknowledged records from `storedStart` on. */
  readonly completeCount: number
  readonly firstUnacknowledged: number
}

export interface SourceGroup {
  readonly id: string
  /** Null for a group that has only options. No coordinator lists it. */
  readonly type: 'classic' | 'consumer' | 'streams' | 'share' | null
  /** Its partition of `__consumer_offsets`. */
  readonly home: SourceLog
  readonly options: Timeline<Options>
  readonly commits: Map<SourceLog, Timeline<Commit | null>>
  readonly shares: Map<SourceLog, Timeline<ShareState | null>>
}

export class SourceCluster {
  readonly world: BackupWorld
  readonly id: string
  /** By name. The value is null while no topic has the name. */
  readonly names = new Map<string, Timeline<SourceTopic | null>>()
  readonly groups = new Map<string, SourceGroup>()
  /** The defaults for topics that the brokers have instead of Kafka's. */
  readonly defaults: Timeline<Options>
  /** By producer id, as ListTransactions names them. */
  readonly transactionStates = new Map<number, string>()
  /** The transactions that have committed offsets, each with the group that still waits for its marker. */
  readonly pendingCommits = new Map<Transaction, SourceGroup>()
  readonly offsetsTopic: SourceTopic
  readonly shareTopic: SourceTopic
  /** Whether the user of the backups may read these two topics. */
  showsInternalTopics = true
  /** Whether `defaults` are in the files of the brokers, or are dynamic options of the cluster. */
  hasStaticDefaults = false
  readonly habits: ReadonlySet<Habit>
  /**
   * Whether the brokers are Kafka 4. Other brokers have only classic groups and no group configs, and a client cannot
   * know how their log cleaner behaves.
   */
  readonly isKafka4: boolean
  /** Whether the brokers are Kafka 2.0, which has neither topic ids nor leader epochs in its responses. */
  readonly isOld: boolean
  readonly access: Timeline<Access>
  /** The ACLs of principals other than the one that backups and mirrors use. */
  readonly acls: Acl[] = []
  readonly faults: SourceFaults
  /** The latest transaction of each producer id. */
  readonly #lastTransactions = new Map<number, Transaction>()
  readonly #random: SeededRandom

  constructor(world: BackupWorld, id: string, habits: ReadonlySet<Habit> = new Set()) {
    this.world = world
    this.id = id
    this.habits = habits
    this.isOld = habits.has('old-brokers')
    const isOther = habits.has('empty-answers') && world.randomOf('version').below(3) > 0
    this.isKafka4 = !isOther && !BEFORE_KAFKA_4.some(habit => habits.has(habit))
    this.access = new Timeline(world, drawAccess(habits, world.randomOf('access')))
    this.faults = new SourceFaults(this)
    for (const habit of habits) world.count(`habit: ${habit}`, '')
    this.#random = world.randomOf(id)
    this.defaults = new Timeline(world, {})
    this.shareTopic = this.#newTopic(SHARE_TOPIC, 1, {})
    this.offsetsTopic = this.#newTopic(OFFSETS_TOPIC, 2, { 'cleanup.policy': 'compact' })
  }

  /** Without the internal ones. */
  get topics(): SourceTopic[] {
    return [...this.names.values()].map(({ value }) => value).filter(topic => topic !== null)
  }

  /** The groups that a backup must save. */
  get userGroups(): SourceGroup[] {
    return [...this.groups.values()].filter(({ id }) => id !== MARK_GROUP)
  }

  get logs(): SourceLog[] {
    return this.topics.flatMap(({ logs }) => logs)
  }

  get bytes(): number {
    return sum(this.logs.flatMap(({ batches }) => batches.map(batch => encodeBatch(batch).length)))
  }

  topic(name: string): SourceTopic | null {
    if (name === SHARE_TOPIC) return this.shareTopic
    return name === OFFSETS_TOPIC ? this.offsetsTopic : (this.names.get(name)?.value ?? null)
  }

  /** Returns the partition of `__consumer_offsets` that holds a group. For an unknown group, it returns partition 0. */
  homeOf(group: string): SourceLog {
    return this.groups.get(group)?.home ?? this.offsetsTopic.logs[0]!
  }

  showsTopic(name: string, { topics } = this.access.value): boolean {
    return topics?.includes(name) ?? true
  }

  showsGroup(id: string, { groups } = this.access.value): boolean {
    return groups?.includes(id) ?? true
  }

  has(log: SourceLog): boolean {
    return this.topic(log.topic)?.logs[log.partition] === log
  }

  option(topic: string, name: string): string {
    return this.topic(topic)!.options.value[name] ?? this.defaults.value[name] ?? KAFKA_DEFAULTS[name]!
  }

  beginTransaction(producerId: number, producerEpoch: number): Transaction {
    const transaction = { producerId, producerEpoch, completedMs: Infinity }
    this.transactionStates.set(producerId, 'Ongoing')
    this.#lastTransactions.set(producerId, transaction)
    return transaction
  }

  /**
   * Returns whether a transaction was open at any time since `sinceMs`. With `producerId`, only that producer counts.
   */
  hadTransaction(sinceMs: number, producerId?: number): boolean {
    const all = [...this.#lastTransactions.values()]
    return all.some(one => one.producerId === (producerId ?? one.producerId) && one.completedMs >= sinceMs)
  }

  createTopic(name: string, partitions: number, options: Options): SourceTopic {
    const topic = this.#newTopic(name, partitions, options)
    entryOf(this.names, name, () => new Timeline<SourceTopic | null>(this.world, null)).set(topic)
    return topic
  }

  addPartition({ name, logs }: SourceTopic): void {
    logs.push(new SourceLog(this.world, this.habits, name, logs.length, this.#random.pick(BROKERS)))
  }

  deleteTopic({ name, logs }: SourceTopic): void {
    for (const group of this.groups.values()) {
      for (const log of logs) {
        if (group.commits.has(log)) this.commit(group, log, null)
        group.shares.get(log)?.set(null)
      }
    }
    this.names.get(name)!.set(null)
  }

  createGroup(id: string, type: SourceGroup['type'], options: Options = {}): SourceGroup {
    if (!this.isKafka4 && type !== 'classic') return this.createGroup(id, 'classic')
    const home = this.#random.pick(this.offsetsTopic.logs)
    const group = { id, type, home, options: new Timeline(this.world, options), commits: new Map(), shares: new Map() }
    this.groups.set(id, group)
    return group
  }

  /** Null deletes the offset. The commit of a transaction takes effect only with `applyCommit`. */
  commit(group: SourceGroup, log: SourceLog, commit: Commit | null): void {
    const rest = { leaderEpoch: -1, commitTimestampMs: Math.floor(this.world.nowMs), expireTimestampMs: -1 }
    const stored = commit && {
      offset: commit.offset,
      metadata: commit.metadata,
      topicId: this.topic(log.topic)!.id,
      ...rest,
    }
    const { key, value } = offsetRecord(group.id, log.topic, log.partition, stored)
    group.home.write([{ key: toText(key)!, value: toText(value) }], commit?.transaction)
    if (commit?.transaction) this.pendingCommits.set(commit.transaction, group)
    else this.applyCommit(group, log, commit)
  }

  applyCommit(group: SourceGroup, log: SourceLog, commit: Commit | null): void {
    this.world.scheduler.note('commit', `${group.id} has ${log.name} at ${commit?.offset} (${commit?.metadata})`)
    entryOf(group.commits, log, () => new Timeline<Commit | null>(this.world, null)).set(commit)
  }

  /** The acknowledged records are the last ones of the log. */
  share(group: SourceGroup, log: SourceLog, state: ShareState): void {
    this.world.scheduler.note('share', `${group.id} has ${log.name} at ${Object.values(state).join(', ')}`)
    const { storedStart: startOffset, completeCount } = state
    const acknowledged = {
      firstOffset: log.end - completeCount,
      lastOffset: log.end - 1,
      deliveryState: ACKNOWLEDGED,
      deliveryCount: 1,
    }
    const stateBatches = completeCount > 0 ? [acknowledged] : []
    const update = {
      snapshotEpoch: 0,
      leaderEpoch: log.leaderEpoch,
      startOffset,
      deliveryCompleteCount: completeCount,
      stateBatches,
    }
    const shareKey = { groupId: group.id, topicId: this.topic(log.topic)!.id, partition: log.partition }
    const { key, value } = group.shares.has(log)
      ? updateRecord(shareKey, update)
      : snapshotRecord(shareKey, { ...update, stateEpoch: 1, createTimestamp: 0, writeTimestamp: 0 })
    this.shareTopic.logs[0]!.write([{ key: toText(key)!, value: toText(value) }])
    entryOf(group.shares, log, () => new Timeline<ShareState | null>(this.world, null)).set(state)
  }

  #newTopic(name: string, partitions: number, options: Options): SourceTopic {
    const topic: SourceTopic = { name, id: this.#random.uuid(), logs: [], options: new Timeline(this.world, options) }
    while (topic.logs.length < partitions) this.addPartition(topic)
    return topic
  }
}
