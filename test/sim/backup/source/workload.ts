/*
 * The clients of the source. Each is a generator that yields wherever a request of a backup may come in between.
 *
 *   events ──> app-repartition ──> app-changelog      a Streams application, which purges its repartition topic
 *   table, archive (tiered), scratch                  plain and transactional producers; consumer groups
 *   jobs                                              a share group
 */
import type { SeededRandom } from '../../../support/random.js'
import { committed, rowsFrom } from '../batches.js'
import { DAY_MS, HOUR_MS } from '../world.js'
import { type Commit, MARK_GROUP, type Options, type SourceCluster, type SourceGroup } from './cluster.js'
import type { SourceBatch, SourceLog, Transaction } from './log.js'

/** A backup copies them in this order, so the repartition topic has the most time to be purged. */
export const TOPICS: Readonly<Record<string, Options>> = {
  archive: { 'remote.storage.enable': 'true', 'retention.ms': '-1' },
  events: { 'retention.ms': String(DAY_MS) },
  table: { 'cleanup.policy': 'compact' },
  jobs: {},
  scratch: { 'cleanup.policy': 'compact,delete', 'retention.ms': String(HOUR_MS) },
  'app-changelog': { 'cleanup.policy': 'compact', 'delete.retention.ms': String(HOUR_MS) },
  'app-repartition': { 'retention.ms': '-1' },
}
const PRODUCED = ['archive', 'events', 'table', 'table', 'scratch']

type Steps = Generator<void, void>

interface Producer {
  readonly id: number
  epoch: number
}

export class Workload {
  readonly #cluster: SourceCluster
  readonly #random: SeededRandom
  readonly #clients: Steps[]
  readonly #transactionVersion: 1 | 2
  #serial = 0

  constructor(cluster: SourceCluster) {
    const random = cluster.world.randomOf('workload')
    this.#cluster = cluster
    this.#random = random
    this.#transactionVersion = random.pick([1, 2])
    for (const [name, options] of Object.entries(TOPICS)) cluster.createTopic(name, random.pick([1, 1, 2]), options)
    const hasTransactions = (random.below(3) > 0 || cluster.habits.has('transaction-gaps')) && !cluster.isOld
    const isExactlyOnce = hasTransactions && random.below(4) > 0
    const app = cluster.createGroup('app', 'streams', { 'streams.num.standby.replicas': '1' })
    const readers = [
      cluster.createGroup('old-readers', 'classic'),
      cluster.createGroup('readers', 'consumer', { 'consumer.session.timeout.ms': '50000' }),
    ]
    cluster.createGroup(MARK_GROUP, 'classic')
    const workers = cluster.createGroup('workers', 'share')
    cluster.createGroup('future-workers', null, { 'share.auto.offset.reset': 'earliest' })
    this.#clients = [
      repeat(() => this.produce(this.#pickLog(PRODUCED))),
      repeat(() => (random.below(2) === 0 ? this.#consume(random.pick(readers)) : this.#work(workers))),
      this.#process(app, 'events', 'app-repartition', isExactlyOnce ? { id: 1, epoch: 0 } : null),
      this.#process(app, 'app-repartition', 'app-changelog', isExactlyOnce ? { id: 2, epoch: 0 } : null),
      ...(hasTransactions ? [this.#transact({ id: 3, epoch: 0 })] : []),
    ]
  }

  step(): void {
    this.#random.pick(this.#clients).next()
  }

  /** A few keys are frequent, so that compaction has work. The others are rare, so that a wrong value stays visible. */
  produce(log: SourceLog | undefined, transaction: Transaction | null = null): void {
    if (!log?.isOnline) return
    const random = this.#random
    const records = Array.from({ length: 1 + random.below(3) }, () => ({
      key: `k${random.below(random.pick([3, 3, 40]))}`,
      value: random.below(6) === 0 ? null : `v${this.#serial++}`,
    }))
    log.write(records, transaction)
    this.#cluster.world.count('source: batch produced')
  }

  #pickLog(topics: readonly string[]): SourceLog | undefined {
    const log = this.#random.pick(this.#cluster.topic(this.#random.pick(topics))?.logs ?? [])
    return log?.isOnline ? log : undefined
  }

  *#transact(producer: Producer): Steps {
    for (; ; yield) {
      const transaction = this.#begin(producer)
      const logs = new Set<SourceLog>()
      for (let left = 1 + this.#random.below(3); left > 0; left--, yield) {
        const log = this.#pickLog(PRODUCED)
        if (log === undefined || log.isOld) continue
        this.produce(log, transaction)
        logs.add(log)
      }
      for (let silence = this.#random.pick([0, 0, 0, 0, 20]); silence > 0; silence--) yield
      yield* this.#end(producer, transaction, [...logs], () => {})
    }
  }

  #begin({ id, epoch }: Producer): Transaction {
    return this.#cluster.beginTransaction(id, epoch)
  }

  /** The markers arrive one by one, in any order. */
  *#end(producer: Producer, transaction: Transaction, logs: SourceLog[], onCommit: (log: SourceLog) => void): Steps {
    const { transactionStates, world } = this.#cluster
    const isCommit = this.#random.below(5) > 0
    transactionStates.set(producer.id, isCommit ? 'PrepareCommit' : 'PrepareAbort')
    if (this.#transactionVersion === 2) producer.epoch++
    while (logs.length > 0) {
      const log = logs.splice(this.#random.below(logs.length), 1)[0]!
      if (this.#random.below(2) === 0) yield
      while (!log.isOnline && this.#cluster.has(log)) yield
      if (!this.#cluster.has(log)) continue
      log.mark(isCommit ? 'COMMIT' : 'ABORT', transaction, producer.epoch)
      if (this.#cluster.pendingCommits.get(transaction)?.home === log) this.#cluster.pendingCommits.delete(transaction)
      if (isCommit) onCommit(log)
    }
    transaction.completedMs = world.nowMs
    transactionStates.set(producer.id, isCommit ? 'CompleteCommit' : 'CompleteAbort')
    world.count(isCommit ? `source: transaction of version ${this.#transactionVersion}` : 'source: transaction aborted')
  }

  /** One stage of the pipeline. Without a producer, it writes its output and then commits: at least once. */
  *#process(group: SourceGroup, from: string, to: string, producer: Producer | null): Steps {
    const cluster = this.#cluster
    for (; ; yield) {
      const [input, output] = [this.#pickLog([from]), this.#pickLog([to])]
      if (input === undefined || output === undefined) continue
      const position = Math.max(input.start.value, group.commits.get(input)?.value?.offset ?? 0)
      const { stableOffset } = input
      const unread = committed(input.batches.filter(({ endOffset }) => endOffset > position))
      const inputs = unread.filter(({ endOffset }) => endOffset <= stableOffset).slice(0, 4)
      if (inputs.length === 0) continue
      const transaction = producer && this.#begin(producer)
      const outputs = [output.write(rowsFrom(inputs, position), transaction)]
      do yield
      while (!group.home.isOnline)
      const commit = this.#newCommit(inputs.at(-1)!.endOffset, transaction, inputs, outputs)
      cluster.commit(group, input, commit)
      cluster.world.count('source: commit of a streams group')
      if (producer !== null) {
        yield* this.#end(producer, transaction!, [output, group.home], log => {
          if (log === group.home) cluster.applyCommit(group, input, commit)
        })
      }
      if (from.endsWith('-repartition') && this.#random.below(2) === 0) this.#purge(group, input)
    }
  }

  #purge(group: SourceGroup, log: SourceLog): void {
    const offset = group.commits.get(log)?.value?.offset ?? 0
    if (!log.isOnline || offset > log.end) return
    log.deleteBefore(offset)
    this.#cluster.world.count('source: repartition topic purged', `${log.name} before ${offset}`)
  }

  #newCommit(offset: number, transaction: Transaction | null, inputs: SourceBatch[], outputs: SourceBatch[]): Commit {
    return { offset, metadata: `c${this.#serial++}`, transaction, inputs, outputs }
  }

  /** Offsets also move back, and are deleted. */
  #consume(group: SourceGroup): void {
    const log = this.#pickLog(PRODUCED)
    if (log === undefined || !group.home.isOnline) return
    const offset = Math.max(log.start.value, log.end - this.#random.below(8))
    this.#cluster.commit(group, log, this.#random.below(12) === 0 ? null : this.#newCommit(offset, null, [], []))
    this.#cluster.world.count(
      group.type === 'classic' ? 'source: commit of a classic group' : 'source: commit of a consumer group',
    )
  }

  /**
   * Adds jobs, or acknowledges all of them, or all but one. Like Kafka, the leader stores an acknowledgement before it
   * moves the start offset, so the stored start offset is that from before the last acknowledgement.
   */
  #work(group: SourceGroup): void {
    const log = this.#pickLog(['jobs'])
    if (log === undefined || this.#random.below(3) === 0 || group.type !== 'share') return this.produce(log)
    const before = group.shares.get(log)?.value
    const storedStart = Math.max(log.start.value, before?.firstUnacknowledged ?? 0)
    if (storedStart >= log.end) return
    const held = storedStart === (before?.firstUnacknowledged ?? 0) ? this.#random.pick([0, 0, 1]) : 0
    const firstUnacknowledged = held > 0 ? storedStart : log.end
    this.#cluster.share(group, log, { storedStart, completeCount: log.end - storedStart - held, firstUnacknowledged })
    this.#cluster.world.count('source: acknowledgement of a share group')
  }
}

function* repeat(action: () => void): Steps {
  for (;;) yield action()
}
