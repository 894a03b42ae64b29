/**
 * Drills test a running mirror in one specific situation. They begin when all faults have ended and the mirror has
 * written a new checkpoint.
 */
import type { SeededRandom } from '../../support/random.js'
import type { SourceLog } from '../backup/source/log.js'
import { Violation } from '../checkers/history.js'
import type { Mirrors } from './mirrors.js'
import type { Source } from './source.js'
import { LIVENESS_MS, type MirrorWorld } from './world.js'

/**
 * How long after blocking a partition we read the mirror's status. The first time is before the mirror reports the
 * delay as a problem, and the second is after.
 */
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

  /** Decides at random whether this run has a drill. A drill is possible only if one fits the source's habits. */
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

  /** Writes a record that the mirror cannot fetch, and checks that the mirror's status names the blocked partition. */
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
      // The drill is void if the partition is online again, which the end of an earlier outage can cause.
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
    // Sometimes end the fault now. In the other runs, the partition is still blocked during the promotion.
    if (this.#random.below(3) === 0) this.#source.heal()
  }

  /**
   * Keeps writing transactions or messages with magic 1, so that every fetch returns some. Checks that the mirror still
   * writes a checkpoint, despite the offset gaps and the old format.
   */
  async #stream(topic: string): Promise<void> {
    const world = this.#world
    const log = this.#pickLog(one => one.topic === topic)
    if (log === undefined) return
    const sinceMs = world.nowMs + 50
    world.count('check: checkpoint during a stream of gaps', log.name)
    for (let serial = 0; this.#mirrors.status!.checkpointMs! < sinceMs; await world.sleep(2)) {
      if (world.nowMs > sinceMs + STREAM_MS)
        throw new Violation(`checkpoints go on: there is none within ${STREAM_MS} ms while ${log.name} gets records`)
      // Write only when the mirror has fetched everything, because its link may be slow. Each transaction gets a new
      // producer epoch, which lets the mirror prove that the previous transaction has ended.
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
