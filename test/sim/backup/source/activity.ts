/** All that happens to the source besides its clients: the chores of brokers, changes by people, and faults. */
import type { SeededRandom } from '../../../support/random.js'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../world.js'
import { BROKERS, type SourceCluster, type SourceTopic } from './cluster.js'
import { NEVER_COMPACTED } from './faults.js'
import type { SourceLog } from './log.js'
import { TOPICS, Workload } from './workload.js'

/** After this time, all faults of the source and all late requests to the store have ended. */
const SETTLE_MS = 15_000

/** Values for topics and for the defaults of brokers. */
const OPTION_VALUES: readonly (readonly [string, string])[] = [
  ['min.insync.replicas', '2'],
  ['unclean.leader.election.enable', 'true'],
  ['flush.messages', '1000'],
  ['max.message.bytes', '2000000'],
  ['message.timestamp.after.max.ms', '60000'],
  ['retention.ms', String(2 * DAY_MS)],
  ['retention.ms', String(30 * DAY_MS)],
  ['local.retention.ms', String(HOUR_MS)],
]
const CLEANING_VALUES: readonly (readonly [string, string])[] = [
  ['cleanup.policy', 'delete'],
  ['cleanup.policy', 'compact'],
  ['delete.retention.ms', String(10 * MINUTE_MS)],
  ['delete.retention.ms', String(30 * DAY_MS)],
]

/** Each change returns a text for the trace, or null if it is not possible now. */
const CHORES = {
  compaction: (source: Activity) => source.compact(),
  tiering: (source: Activity) => source.tier(),
}
const DISTURBANCES = {
  retention: (source: Activity) => source.expire(),
  DeleteRecords: (source: Activity) => source.deleteRecords(),
  'option changed': (source: Activity) => source.changeOption(),
  'cleaning changed': (source: Activity) => source.changeCleaning(),
  'topic deleted or made again': (source: Activity) => source.replaceTopic(),
  'partition added': (source: Activity) => source.addPartition(),
  'clean election': (source: Activity) => source.elect(),
  'lost tail': (source: Activity) => source.truncate(false),
  'unclean election': (source: Activity) => source.truncate(true),
  'partition offline': (source: Activity) => source.takeOffline(),
  'tiered segment unreadable': (source: Activity) => source.breakSegment(3000),
}
const CHANGES = { ...CHORES, ...DISTURBANCES }

export type Change = keyof typeof CHANGES
export const CHANGE_NAMES = Object.keys(CHANGES) as Change[]

export class Activity {
  readonly workload: Workload
  /** Without disturbances, the source is a healthy and busy cluster. */
  isDisturbed = true
  isBackupRunning = (): boolean => false
  readonly #cluster: SourceCluster
  readonly #random: SeededRandom
  /** Each seed has only some kinds, so that frequent ones do not always hide the others. */
  readonly #disturbances: Change[]
  readonly #stepsPerDisturbance: number
  readonly #withChangedCleaning = new Set<SourceTopic>()

  constructor(cluster: SourceCluster) {
    const random = cluster.world.randomOf('activity')
    this.#cluster = cluster
    this.#random = random
    this.workload = new Workload(cluster)
    this.#disturbances = CHANGE_NAMES.filter(name => name in DISTURBANCES && random.below(2) === 0)
    this.#stepsPerDisturbance = random.pick([12, 30, 80])
    cluster.showsInternalTopics = random.below(4) > 0
    cluster.hasStaticDefaults = random.below(2) === 0
    cluster.defaults.set(Object.fromEntries(OPTION_VALUES.filter(() => random.below(3) === 0)))
  }

  /** The source takes steps until `work` ends. With faults, they become rarer after a hundred, to bound the cost. */
  async during<T>(work: Promise<T>): Promise<T> {
    const { scheduler } = this.#cluster.world
    // At the fastest pace, the source purges and compacts every few round trips, so a backup may have to give up.
    const gapMs = this.isDisturbed ? this.#random.pick([4, 10, 30]) : 30
    let steps = 0
    const step = (): void => {
      this.step()
      next = scheduler.after(
        this.#random.next() * gapMs * (this.isDisturbed ? Math.max(1, ++steps / 100) ** 4 : 1),
        null,
        'source',
        step,
      )
    }
    let next = scheduler.after(1, null, 'source', step)
    return work.finally(() => scheduler.cancel(next))
  }

  /** Lets time pass, with so many steps in it. */
  async pass(ms: number, steps: number): Promise<void> {
    for (let left = steps; left > 0; left--) {
      this.step()
      await this.#cluster.world.sleep(ms / steps)
    }
  }

  /** Ends all faults, and lets the coordinators write their markers, so that the source is healthy while it stands still. */
  async settle(): Promise<void> {
    const { world, transactionStates } = this.#cluster
    await world.sleep(SETTLE_MS)
    while ([...transactionStates.values()].some(state => state.startsWith('Prepare'))) this.workload.step()
    await world.sleep(1)
  }

  /** Stops injecting new disturbances and faults. Those in progress continue. */
  calmDown(): void {
    this.isDisturbed = false
    this.#cluster.faults.isOn = false
  }

  step(): void {
    const random = this.#random
    this.#cluster.faults.step()
    const disturbs = this.isDisturbed && this.#disturbances.length > 0 && random.below(this.#stepsPerDisturbance) === 0
    if (disturbs) this.#change(random.pick(this.#disturbances))
    else if (random.below(14) === 0) this.#change(random.pick(['compaction', 'compaction', 'compaction', 'tiering']))
    else this.workload.step()
  }

  #change(name: Change): void {
    const detail = CHANGES[name](this)
    if (detail !== null)
      this.#cluster.world.count(`${this.isBackupRunning() ? 'during a backup' : 'source'}: ${name}`, detail)
  }

  #pickLog(policy = '', withOffsets = false): SourceLog | undefined {
    const cluster = this.#cluster
    const logs = [...cluster.logs, ...(withOffsets ? [this.#random.pick(cluster.offsetsTopic.logs)] : [])]
    return this.#random.pick(
      logs.filter(log => log.isOnline && cluster.option(log.topic, 'cleanup.policy').includes(policy)),
    )
  }

  compact(log = this.#pickLog('compact', true), deleteRetentionMs?: number): string | null {
    if (log === undefined) return null
    const activeSegment = log.batches[log.batches.length - this.#random.below(4)]?.baseOffset ?? log.end
    const until = Math.max(log.cleanedUntil, Math.min(activeSegment, log.stableOffset))
    log.compact(until, deleteRetentionMs ?? Number(this.#cluster.option(log.topic, 'delete.retention.ms')))
    return `${log.name} before ${until}`
  }

  tier(log = this.#random.pick(this.#cluster.topic('archive')!.logs)): string {
    log.localStart = Math.max(log.localStart, Math.min(log.stableOffset, log.batches.at(-2)?.baseOffset ?? 0))
    return `${log.name} before ${log.localStart}`
  }

  breakSegment(forMs: number): string | null {
    const log = this.#random.pick(this.#cluster.topic('archive')!.logs)
    this.tier(log)
    const first = this.#random.pick(log.batches.filter(({ endOffset }) => endOffset <= log.localStart))
    if (first === undefined) return null
    log.noteTrouble(forMs)
    log.unreadable = { from: first.baseOffset, until: first.endOffset }
    this.#cluster.world.scheduler.after(forMs, null, 'source', () => (log.unreadable = null))
    return `${log.name} at ${first.baseOffset}`
  }

  expire(): string | null {
    const log = this.#pickLog('delete')
    const retentionMs = log ? Number(this.#cluster.option(log.topic, 'retention.ms')) : -1
    const last = log?.batches.findLast(({ timestamp }) => timestamp < this.#cluster.world.nowMs - retentionMs)
    if (log === undefined || last === undefined || retentionMs < 0) return null
    log.deleteBefore(last.endOffset)
    return `${log.name} before ${last.endOffset}`
  }

  deleteRecords(): string | null {
    const log = this.#pickLog('delete')
    if (log === undefined) return null
    log.deleteBefore(log.end - this.#random.below(log.end - log.start.value))
    return `${log.name} before ${log.start.value}`
  }

  changeOption(): string | null {
    const { topics, userGroups, defaults } = this.#cluster
    const random = this.#random
    const [topic, group] = [random.pick(topics), random.pick(userGroups)]
    const [owner, options, [name, value]] = random.pick([
      [topic.name, topic.options, random.pick(OPTION_VALUES)],
      ['the brokers', defaults, random.pick(OPTION_VALUES)],
      [group.id, group.options, ['share.isolation.level', 'read_committed']],
    ] as const)
    if (options === group.options && !this.#cluster.isKafka4) return null
    const { [name]: before, ...others } = options.value
    options.set(before === value ? others : { ...others, [name]: value })
    return `${name}=${options.value[name]} for ${owner}`
  }

  /** Only once for a topic, because no backup can know of a value that came and went since the previous one. */
  changeCleaning(): string | null {
    const topic = this.#cluster.topic(this.#random.pick(['table', 'scratch']))
    if (topic === null || this.#withChangedCleaning.has(topic)) return null
    this.#withChangedCleaning.add(topic)
    const [name, value] = this.#random.pick(CLEANING_VALUES)
    topic.options.set({ ...topic.options.value, [name]: value })
    return `${name}=${value} for ${topic.name}`
  }

  replaceTopic(): string {
    const name = this.#random.pick(['scratch', 'scratch', 'jobs'])
    const old = this.#cluster.topic(name)
    if (old !== null) this.#cluster.deleteTopic(old)
    if (old !== null && this.#random.below(3) === 0) return `${name} is deleted`
    const { logs } = this.#cluster.createTopic(name, 1 + this.#random.below(2), this.#random.pick([TOPICS[name]!, {}]))
    this.#refill(logs[0]!)
    return `${name} is new`
  }

  addPartition(): string | null {
    const topic = this.#random.pick(this.#cluster.topics)
    if (topic.logs.length > 1) return null
    this.#cluster.addPartition(topic)
    return topic.name
  }

  elect(): string | null {
    const log = this.#pickLog('', true)
    log?.elect(this.#random.pick(BROKERS))
    return log?.name ?? null
  }

  takeOffline(): string | null {
    const log = this.#pickLog('', true)
    if (log === undefined) return null
    const forMs = this.#random.pick([30, 200, 4000])
    log.elect(-1)
    log.noteTrouble(forMs)
    this.#cluster.world.scheduler.after(forMs, null, 'source', () => log.elect(this.#random.pick(BROKERS)))
    return `${log.name} for ${forMs} ms`
  }

  /** A leader that loses power keeps what compaction has synced. Another replica may lack that too. */
  truncate(isElection: boolean, log = this.#pickLog(this.#random.pick(['', 'compact']))): string | null {
    const cluster = this.#cluster
    // Do not truncate a compacted log that has no leader epochs, because a reader could not tell whether truncation or
    // compaction had removed the records.
    if (log === undefined || (log.isOld && !NEVER_COMPACTED.includes(log.topic))) return null
    const shared = [...cluster.groups.values()].map(({ shares }) => shares.get(log)?.value)
    const acknowledged = shared.map(state => (state ? state.storedStart + state.completeCount + 1 : 0))
    const gapEnds = log.missing.map(({ endOffset }) => endOffset + 1)
    const settled = isElection ? 0 : log.settledUntil
    const least = Math.max(log.start.value, log.localStart, settled, ...acknowledged, ...gapEnds)
    const first = this.#random.pick(log.branch.value.slice(-10).filter(({ baseOffset }) => baseOffset >= least))
    if (first === undefined) return null
    // As on Redpanda, a transaction may leave a gap of one offset before its first batch. Remove that gap together with
    // the batch, because a gap that remained alone would look like a lost record.
    const end = Math.max(least, log.branch.value.findLast(one => one.endOffset <= first.baseOffset)?.endOffset ?? 0)
    const detail = `${log.name} from ${log.end} to ${end}`
    log.truncate(end, isElection ? BROKERS.find(id => id !== log.leader)! : log.leader)
    this.#refill(log)
    const compacts = cluster.option(log.topic, 'cleanup.policy').includes('compact') && this.#random.below(2) === 0
    return compacts ? `${detail}, then compaction of ${this.compact(log)}` : detail
  }

  /** A table loses its tail and gets other records there, which compaction removes. Only a gap shows the loss. */
  replaceTail(): void {
    const log = this.#pickLog('compact')
    const end = log?.end ?? 0
    const detail = log && this.truncate(this.#random.below(2) === 0, log)
    if (!detail) return
    while (log.end < end + 6) log.write([{ key: 'k0', value: `again${log.leaderEpoch}.${log.end}` }])
    this.#cluster.world.count('source: lost tail hidden by compaction', `${detail}; ${this.compact(log)}`)
  }

  /** A key of a table is deleted, and compaction has the time to remove its tombstone. */
  async forgetKey(): Promise<void> {
    const { world } = this.#cluster
    const log = this.#pickLog('compact')
    const row = this.#random.pick(log?.batches.flatMap(({ rows }) => rows) ?? [])
    if (log === undefined || row === undefined) return
    log.write([{ key: row.key, value: null }])
    for (let count = 0; count < 4; count++) this.workload.produce(log)
    if (this.#random.below(2) === 0) {
      // As if delete.retention.ms was 0 for a moment, which no reader of the configs has seen.
      for (let pass = 0; pass < 2; pass++) this.compact(log, 0)
      return world.count('source: key deleted under a passing config', `${row.key} of ${log.name}`)
    }
    this.compact(log)
    await world.sleep(Number(this.#cluster.option(log.topic, 'delete.retention.ms')) + 1)
    world.count('source: key deleted without a trace', `${row.key} of ${this.compact(log)}`)
  }

  /** The producers have waited, so other records may soon have the offsets of the lost ones. */
  #refill(log: SourceLog): void {
    for (let left = this.#random.pick([0, 4, 12]); left > 0; left--) this.workload.produce(log)
  }
}
