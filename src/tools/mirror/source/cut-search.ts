import { ErrorCode } from '#protocol/errors.js'
import { sum } from '../../../base/lists.js'
import { Failure, Status } from '../../../kafka-client/failure.js'
import { LATEST } from '../../../kafka-client/leader-requests.js'
import type { PartitionWithLeader } from '../../../kafka-client/transport.js'
import { Coordinators } from '../../transfer/source/coordinators.js'
import { type Cut, findCut, type IdleCoordinatorSample } from '../../transfer/source/cut.js'
import type { MirrorSession } from '../session.js'
import type { GroupReading } from './group-reading.js'
import { listAll } from './requests.js'
import type { SourceLog } from './source-log.js'

/** A search accepts a cut without proof only after this time and this many samples. */
const SEARCH_MS_MIN = 2000
const SAMPLES_MIN = 24
const SAMPLES_PER_STEP_MAX = 16
/** The most transactional batches to remember while one partition is still far behind. */
const BATCHES_MAX = 100_000

/** The error that ends an attempt at a checkpoint. The mirror then makes another attempt. */
export function checkpointAbandoned(reason: string): Failure {
  return new Failure(reason, Status.FAILED, ErrorCode.OFFSET_NOT_AVAILABLE)
}

/**
 * Finds a cut: an end offset for each partition, chosen so that the target gets each committed transaction completely
 * or not at all (see transfer/source/cut.ts). It samples the source's high watermarks until they yield a cut, and waits
 * until the target has all records before the cut.
 *
 * Idle partitions are sampled only once, after the cut is found. The cut depends only on transactions. If an idle
 * partition has no new transactional batch up to that late sample, it had none at the earlier samples either, so
 * sampling it each time would have given the same cut.
 */
export class CutSearch {
  /** The sampled high watermarks of each log. */
  readonly samples: readonly number[][]
  readonly #session: MirrorSession
  readonly #logs: readonly SourceLog[]
  /** The indexes in `#logs` of the busy partitions and of the idle ones. */
  readonly #busy: number[] = []
  readonly #idle: number[] = []
  readonly #groups: GroupReading
  readonly #generations: readonly number[]
  readonly #idleSamples: IdleCoordinatorSample[] = []
  #slots = 0

  /** Opens the windows of the logs. From now on until `close`, all of their COMMIT markers are staged. */
  constructor(session: MirrorSession, logs: readonly SourceLog[], groups: GroupReading) {
    this.samples = logs.map(() => [])
    this.#session = session
    this.#logs = logs
    this.#groups = groups
    this.#generations = logs.map(log => log.generation)
    logs.forEach(({ transactions, endOffset }, at) => {
      transactions.windowOffset = endOffset
      if (transactions.isIdle) this.#idle.push(at)
      else this.#busy.push(at)
    })
  }

  close(): void {
    for (const log of this.#logs) log.transactions.closeWindow()
  }

  async run(): Promise<Cut> {
    const cut = await this.#searchBusy()
    if (this.#idle.length === 0) return cut

    await this.#listEnds(this.#idle, [])
    await this.#untilStored()
    const woken = this.#idle.find(at => this.#logs[at]!.transactions.size > 0)
    if (woken === undefined) return cut
    // The next attempts sample all partitions. Otherwise each attempt could fail because of another idle partition.
    for (const log of this.#logs) log.transactions.markBusy()
    throw checkpointAbandoned(`${this.#logs[woken]!.name} was idle, and has a new transaction`)
  }

  async #searchBusy(): Promise<Cut> {
    const { clock } = this.#session.job
    let unproven = this.#busy.flatMap(at => [...this.#logs[at]!.transactions.open.keys()])
    let unprovenSince: number | null = null
    await this.#sample()
    for (let count = 1; ; count = Math.min(2 * count + 1, SAMPLES_PER_STEP_MAX)) {
      const coordinators = new Coordinators(this.#session.job.source.client, unproven)
      for (let step = 0; step < count; step++) {
        if (step % 4 === 0) await coordinators.askBefore(this.#slots)
        await this.#sample()
      }
      this.#idleSamples.push(...coordinators.idleSamples)
      const cut = await this.#findCut()
      unproven = [...cut.guessed, ...cut.assumed]
      if (unproven.length === 0 && cut.isCausal) return cut
      unprovenSince ??= clock.now()
      if (clock.now() - unprovenSince >= SEARCH_MS_MIN && this.#slots >= SAMPLES_MIN) {
        const stuck = cut.assumed.find(id => coordinators.mayBeCommitting(id))
        if (stuck !== undefined)
          throw checkpointAbandoned(`the coordinator of producer ${stuck} does not finish its transaction`)
        return cut
      }
      await this.#session.pause((clock.now() - unprovenSince) / 4)
    }
  }

  /** Throws if the samples may no longer describe the batches that were copied. */
  expectValid(): void {
    const reason = this.#findChange()
    if (reason !== null) throw checkpointAbandoned(reason)
  }

  #findChange(): string | null {
    const log = this.#logs.find((one, at) => one.generation !== this.#generations[at])
    if (log !== undefined) return log.outage?.message ?? `${log.name} has a new leader, or records were removed from it`
    const isFull = sum(this.#logs.map(({ transactions }) => transactions.size)) > BATCHES_MAX
    return isFull ? 'the mirror is too far behind' : null
  }

  async #sample(): Promise<void> {
    const offsetLogs = this.#groups.logs
    const ends = await this.#listEnds(this.#busy, offsetLogs)
    for (const [at, log] of offsetLogs.entries()) log.setSample(this.#slots, ends[at]!)
    this.#slots++
    this.expectValid()
  }

  /** Adds a sample to the logs at `indexes`. Returns the high watermarks of `others`, from the same requests. */
  async #listEnds(indexes: readonly number[], others: readonly PartitionWithLeader[]): Promise<number[]> {
    const logs = indexes.map(at => this.#logs[at]!)
    const fetched = logs.map(log => log.endOffset)
    const ends = await listAll(this.#session.job.source.client, [...logs, ...others], LATEST)
    logs.forEach((log, at) => {
      const samples = this.samples[indexes[at]!]!
      if (ends[at]! < Math.max(fetched[at]!, samples.at(-1) ?? 0)) log.requireRecheck()
      if (this.#slots === 0) log.transactions.windowOffset = ends[at]!
      samples.push(ends[at]!)
      log.neededOffset = ends[at]!
      log.sourceEndOffset = Math.max(log.sourceEndOffset, ends[at]!)
    })
    return ends.slice(logs.length)
  }

  async #untilStored(): Promise<void> {
    const isStored = (log: SourceLog, at: number) =>
      log.stage.name === 'copying' && log.withEmptyTail(log.storedOffset) >= (this.samples[at]!.at(-1) ?? 0)
    await this.#session.until(() => this.#logs.every(isStored) || this.#findChange() !== null)
    this.expectValid()
  }

  async #findCut(): Promise<Cut> {
    await this.#groups.catchUp()
    await this.#untilStored()
    const parts = this.#busy.flatMap(at => this.#logs[at]!.transactions.parts(this.#logs[at]!.name, this.samples[at]!))
    return findCut([...parts, ...this.#groups.logs.flatMap(log => log.parts)], this.#idleSamples, this.#slots - 1)
  }
}
