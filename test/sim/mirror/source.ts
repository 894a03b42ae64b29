/** The source of the mirror: the backup simulator's model of Kafka, with a pace, outages and a death. */
import type { TopicPartition } from '#src/kafka-client/partitions.js'
import type { SeededRandom } from '../../support/random.js'
import { rowsFrom } from '../backup/batches.js'
import { Activity } from '../backup/source/activity.js'
import { SourceCluster, type SourceTopic } from '../backup/source/cluster.js'
import type { SourceBatch, SourceLog } from '../backup/source/log.js'
import { BackupWorld } from '../backup/world.js'
import { createTrialGroup } from './trial.js'
import type { MirrorWorld } from './world.js'

/** After this many steps the source slows down, so that a long wait costs little. */
const BUSY_STEPS = 300
const SHORT_TOMBSTONE_MS = '1000'

export class Source {
  readonly cluster: SourceCluster
  readonly activity: Activity
  /** A source that is away either refuses connections, or lets requests time out. */
  state: 'up' | 'refusing' | 'silent' = 'up'
  wasAway = false
  /** Whether its clients work. */
  isBusy = true
  servedBatches = 0
  /** The fetches that wait for records. Each is called after every change. */
  readonly waiting = new Set<() => void>()
  /** By the branch of a log: the offset up to which some mirror has got it. */
  readonly #servedEnds = new Map<readonly SourceBatch[], number>()
  readonly #world: MirrorWorld
  readonly #random: SeededRandom
  #steps = 0
  #startedMs = 0

  constructor(world: MirrorWorld) {
    const random = world.target.randomOf('source')
    this.#world = world
    this.#random = random
    const { seed, scheduler } = world.target
    this.cluster = new SourceCluster(new BackupWorld(seed, scheduler), 'source', world.mirrorPlan.habits)
    this.activity = new Activity(this.cluster)
    this.activity.isDisturbed = random.below(4) > 0
    if (random.below(3) === 0) this.setOption('table', 'delete.retention.ms', SHORT_TOMBSTONE_MS)
    if (random.below(4) === 0) this.setOption('scratch', 'retention.ms', '3000')
    if (world.mirrorPlan.trial !== null) createTrialGroup(this.cluster)
  }

  /** The partitions that the mirror can see, and must copy. */
  get selectedLogs(): SourceLog[] {
    const { cluster } = this
    return cluster.logs.filter(
      ({ topic }) => cluster.showsTopic(topic) && !this.#world.mirrorPlan.excluded.includes(topic),
    )
  }

  /** Lets the source take its steps in bursts. */
  async run(): Promise<never> {
    const random = this.#random
    const burstSteps = random.pick([2, 6, 15])
    this.#startedMs = this.#world.nowMs
    for (;;) {
      const slowness = Math.min(20, Math.max(1, this.#steps / BUSY_STEPS) ** 4)
      await this.#world.sleep(random.next() * (random.below(burstSteps) === 0 ? 30 * burstSteps * slowness : 2))
      if (this.isBusy) this.step()
    }
  }

  step(): void {
    this.#steps++
    this.activity.step()
    this.answerFetches()
  }

  answerFetches(): void {
    for (const retry of [...this.waiting]) retry()
  }

  /** The clients commit faster than a mirror can take its samples. */
  async rush(): Promise<void> {
    for (let left = 100 + this.#random.below(200); left > 0 && this.isBusy; left--) {
      this.activity.workload.step()
      this.answerFetches()
      await this.#world.sleep(this.#random.next() * 2)
    }
  }

  /** Compaction hides a lost tail, or removes new tombstones and markers if the topic keeps them only briefly. */
  async forget(): Promise<void> {
    const { activity, cluster } = this
    if (activity.isDisturbed && this.#random.below(3) === 0) return activity.replaceTail()
    const log = this.#random.pick(cluster.topic('table')!.logs)
    for (const { key } of log.isOnline ? rowsFrom(log.batches, 0).slice(-6) : []) log.write([{ key, value: null }])
    for (const waitMs of [300, 0, Number(SHORT_TOMBSTONE_MS) + 1]) {
      await this.#world.sleep(waitMs)
      for (let count = 0; count < 3; count++) activity.workload.produce(log)
      if (log.isOnline) activity.compact(log)
    }
  }

  setOption(topic: string, name: string, value: string): void {
    const { options } = this.cluster.topic(topic)!
    options.set({ ...options.value, [name]: value })
  }

  /** Ends all faults. */
  heal(): void {
    this.state = 'up'
    this.activity.calmDown()
    this.cluster.faults.heal()
    for (const log of [...this.cluster.logs, ...this.cluster.offsetsTopic.logs]) {
      log.unreadable = null
      if (!log.isOnline) log.elect(1)
    }
  }

  /** The clients stop. The coordinators still write their markers, but open transactions stay open. */
  stopClients(): void {
    while ([...this.cluster.transactionStates.values()].some(state => state.startsWith('Prepare'))) this.step()
    this.isBusy = false
    this.cluster.faults.cleanLastBatch()
    this.#world.target.note('source', 'the clients have stopped')
  }

  goAway(): void {
    this.wasAway = true
    this.state = this.#random.pick(['refusing', 'refusing', 'silent'])
    this.#world.target.note('source', `is ${this.state}`)
  }

  die(): void {
    this.isBusy = false
    this.goAway()
  }

  /** Gives an old mirror something of each kind to copy. No check expects any of it in the target. */
  returnWithNews(): void {
    const { cluster } = this
    this.heal()
    this.isBusy = false
    cluster.createTopic('news', 1, {})
    cluster.addPartition(cluster.topic('events')!)
    this.setOption('events', 'flush.messages', '7')
    for (const log of cluster.logs) {
      this.activity.workload.produce(log)
      const commit = { offset: 0, metadata: 'news', transaction: null, inputs: [], outputs: [] }
      cluster.commit(cluster.groups.get('readers')!, log, commit)
    }
    this.answerFetches()
  }

  /** All topics that have had this name, the newest first. */
  listVersions(name: string): SourceTopic[] {
    return (this.cluster.names.get(name)?.since(0) ?? []).filter(topic => topic !== null).reverse()
  }

  /** All values that an option of a topic has had. */
  listValues(topic: SourceTopic, name: string): (string | undefined)[] {
    const inherited = this.cluster.defaults.since(0).map(options => options[name])
    return topic.options.since(0).flatMap(options => options[name] ?? inherited)
  }

  served({ branch }: SourceLog, batches: readonly SourceBatch[]): void {
    this.servedBatches++
    const end = batches.at(-1)!.endOffset
    this.#servedEnds.set(branch.value, Math.max(end, this.#servedEnds.get(branch.value) ?? 0))
  }

  hasServedAll({ branch, batches }: SourceLog): boolean {
    return (this.#servedEnds.get(branch.value) ?? 0) >= (batches.at(-1)?.endOffset ?? 0)
  }

  /** Whether a mirror may have a reason to stop copying this partition. */
  mayStop({ topic, partition }: TopicPartition): boolean {
    const log = this.cluster.topic(topic)?.logs[partition]
    const wasReplaced = this.cluster.names.get(topic)!.since(this.#startedMs).length > 1
    return (
      wasReplaced || (log !== undefined && (log.wasDamaged || this.#hasDiverged(log) || this.#mayHaveLostMarker(log)))
    )
  }

  /**
   * Returns whether a topic's initial copy may be unfinished, because the topic was only recently created in the source
   * or deleted in the target.
   */
  mayBeUnfinished(name: string): boolean {
    const { repairedMs, deletedAtMs } = this.#world
    return Math.max(this.listVersions(name)[0]!.logs[0]!.createdMs, deletedAtMs.get(name) ?? 0) >= repairedMs
  }

  /** Whether compaction removes tombstones and markers within the time of a run. */
  dropsTombstones(name: string): boolean {
    return this.listVersions(name).some(topic =>
      this.listValues(topic, 'delete.retention.ms').includes(SHORT_TOMBSTONE_MS),
    )
  }

  /**
   * Returns whether the records of a transaction are gone from the source's log, so that a mirror cannot be sure that
   * the transaction's marker still exists.
   */
  #mayHaveLostMarker(log: SourceLog): boolean {
    const { topic, branch, cleaned, leaderEpoch } = log
    if (branch.value.some(({ kind, baseOffset }) => kind === 'transactional' && log.isMissing(baseOffset))) return true
    const isRemoved = ({ kind, rows }: SourceBatch) => kind === 'transactional' && rows.every(row => cleaned.has(row))
    // A mirror cannot know the age of what it finds at its start, so a new leader may have removed the marker long ago.
    const isOldElsewhere = (batch: SourceBatch) => batch.timestamp < this.#startedMs && batch.leaderEpoch < leaderEpoch
    return branch.value.some(batch => isRemoved(batch) && (this.dropsTombstones(topic) || isOldElsewhere(batch)))
  }

  /** Whether the log has lost a batch that a mirror may have. */
  #hasDiverged({ branch }: SourceLog): boolean {
    return branch.since(0).some(old => {
      const lost = old.find((batch, at) => batch !== branch.value[at])
      return lost !== undefined && lost.baseOffset < (this.#servedEnds.get(old) ?? 0)
    })
  }
}
