/**
 * Each drill puts a running mirror into one specific situation, and checks how it reacts. A drill begins when all
 * faults have ended and the mirror has written a new checkpoint.
 */
import type { SeededRandom } from '../../support/random.js'
import type { SourceLog } from '../backup/source/log.js'
import { Violation } from '../checkers/history.js'
import type { Mirrors } from './mirrors.js'
import type { Source } from './source.js'
import { LIVENESS_MS, type MirrorWorld } from './world.js'

/**
 * The possible delays between blocking a partition and reading the mirror's status. After the short delay, the mirror
 * is only waiting for the partition. After the long delay, it reports the partition as a problem.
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

  /**
   * Decides at random whether this run tests the mirror with a blocked partition or a constant stream of writes. That
   * requires a source with a suitable peculiarity, such as offline partitions or an old message format.
   */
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
      // Skip the check if the partition is online again. The end of an earlier outage can bring it back too soon.
      if (isOffline && log.isOnline) return true
      const { reportedMs, waitsFor, problems } = this.#mirrors.status!
      const named = [...waitsFor, ...problems].filter(one => one.topic === log.topic && one.partition === log.partition)
      return (
        reportedMs > sinceMs && named.some(({ kind }) => ['partition-behind', 'partition-unreadable'].includes(kind))
      )
    }
    if (!(await world.waitAtMost(sinceMs - world.nowMs + NAMING_MS, isNamed)))
      throw new Violation(`what holds up a checkpoint is named: the status does not name ${log.name}`)
    // Sometimes unblock the partition now. In the other runs, it is still blocked when the mirror is promoted.
    if (this.#random.below(3) === 0) this.#source.heal()
  }

  /**
   * Keeps writing to the source, so that every fetch returns new records. The records are either in transactions that
   * leave offset gaps, or in the old message format (magic 1). Checks that the mirror still writes a checkpoint.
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
