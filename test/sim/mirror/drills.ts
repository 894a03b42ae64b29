/** Checks of a running mirror. They begin when all faults have ended, and the mirror has a new checkpoint. */
import type { SeededRandom } from '../../support/random.js'
import type { SourceLog } from '../backup/source/log.js'
import { Violation } from '../checkers/history.js'
import type { Mirrors } from './mirrors.js'
import type { Source } from './source.js'
import { LIVENESS_MS, type MirrorWorld } from './world.js'

/** The status is read this long after a hold-up has begun: before and after the mirror calls it a problem. */
const HOLD_UP_MS = [3000, 11_000]
const NAMING_MS = 3000
const STREAM_MS = 10_000
const STREAM_PRODUCER_ID = 4

export class Drills {
  readonly #world: MirrorWorld
  readonly #source: Source
  readonly #mirrors: Mirrors
  readonly #random: SeededRandom

  constructor(world: MirrorWorld, source: Source, mirrors: Mirrors) {
    this.#world = world
    this.#source = source
    this.#mirrors = mirrors
    this.#random = world.target.randomOf('drills')
  }

  /** Whether the habits of the source call for a drill in this run. */
  drawIsWanted(): boolean {
    return this.#list().length > 0 && this.#random.below(2) === 0
  }

  async run(): Promise<void> {
    await this.#random.pick(this.#list())()
  }

  #list(): (() => Promise<void>)[] {
    const drills = {
      'empty-answers': () => this.#holdUp(false),
      'offline-partitions': () => this.#holdUp(true),
      'transaction-gaps': () => this.#stream(this.#random.pick(['table', 'events'])),
      'old-topic': () => this.#stream('table'),
      'old-brokers': () => this.#stream('table'),
    }
    return [...this.#world.mirrorPlan.habits].flatMap(habit => drills[habit as keyof typeof drills] ?? [])
  }

  #pickLog(isFit: (log: SourceLog) => boolean): SourceLog | undefined {
    const source = this.#source
    return this.#random.pick(source.selectedLogs.filter(log => isFit(log) && !source.mayStop(log)))
  }

  /** One partition gets a record that the mirror cannot fetch. The status must name that partition. */
  async #holdUp(isOffline: boolean): Promise<void> {
    const world = this.#world
    const { activity, cluster } = this.#source
    const wanted = this.#random.pick(['table', 'events'])
    const log = this.#pickLog(({ topic }) => topic === wanted)
    if (log === undefined) return
    const detail = isOffline ? log.name : cluster.faults.withhold(log, LIVENESS_MS)
    activity.workload.produce(log)
    if (isOffline) cluster.faults.takeOffline(log, LIVENESS_MS)
    world.count('check: partition holds up the checkpoints', detail)

    const sinceMs = world.nowMs + this.#random.pick(HOLD_UP_MS)
    const isNamed = () => {
      // The end of an earlier outage may bring the partition back.
      if (isOffline && log.isOnline) return true
      const { reportedMs, waitsFor, problemDetails } = this.#mirrors.status!
      const named = [...waitsFor, ...problemDetails].filter(
        one => one.topic === log.topic && one.partition === log.partition,
      )
      return (
        reportedMs > sinceMs && named.some(({ kind }) => ['partition-behind', 'partition-unreadable'].includes(kind))
      )
    }
    if (!(await world.waitAtMost(sinceMs - world.nowMs + NAMING_MS, isNamed)))
      throw new Violation(`what holds up a checkpoint is named: the status does not name ${log.name}`)
    // Otherwise the promotion finds the partition still held up.
    if (this.#random.below(3) === 0) this.#source.heal()
  }

  /** Each fetch finds new transactions or old messages. Their gaps and formats must not prevent checkpoints. */
  async #stream(topic: string): Promise<void> {
    const world = this.#world
    const log = this.#pickLog(one => one.topic === topic)
    if (log === undefined) return
    const sinceMs = world.nowMs + 50
    world.count('check: checkpoint during a stream of gaps', log.name)
    for (let serial = 0; this.#mirrors.status!.checkpointMs! < sinceMs; await world.sleep(2)) {
      if (world.nowMs > sinceMs + STREAM_MS)
        throw new Violation(`checkpoints go on: there is none within ${STREAM_MS} ms while ${log.name} gets records`)
      // The stream waits for the mirror, whose link may be slow. Its epochs make the ends of its transactions provable.
      if (!this.#source.hasServedAll(log)) continue
      const transaction = log.isOld ? null : this.#source.cluster.beginTransaction(STREAM_PRODUCER_ID, serial)
      log.write([{ key: `stream${serial++}`, value: 's' }], transaction)
      if (transaction !== null) {
        log.mark('COMMIT', transaction, serial)
        transaction.completedMs = world.nowMs
        this.#source.cluster.transactionStates.set(STREAM_PRODUCER_ID, 'CompleteCommit')
      }
      this.#source.answerFetches()
    }
  }
}
