import { ErrorCode } from '#protocol/errors.js'
import { sum } from '../../../base/lists.js'
import { Failure, Status } from '../../../kafka-client/failure.js'
import { LATEST } from '../../../kafka-client/leader-requests.js'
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
 */
export class CutSearch {
  /** The sampled high watermarks of each log. */
  readonly samples: readonly number[][]
  readonly #session: MirrorSession
  readonly #logs: readonly SourceLog[]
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
    for (const log of logs) log.transactions.windowOffset = log.endOffset
  }

  close(): void {
    for (const log of this.#logs) log.transactions.closeWindow()
  }

  async run(): Promise<Cut> {
    const { clock } = this.#session.job
    let unproven = this.#logs.flatMap(log => [...log.transactions.open.keys()])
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
    const fetched = this.#logs.map(log => log.endOffset)
    const ends = await listAll(this.#session.job.source.client, [...this.#logs, ...offsetLogs], LATEST)
    for (const [at, log] of this.#logs.entries()) {
      if (ends[at]! < Math.max(fetched[at]!, this.samples[at]!.at(-1) ?? 0)) log.requireRecheck()
      if (this.#slots === 0) log.transactions.windowOffset = ends[at]!
      this.samples[at]!.push(ends[at]!)
      log.neededOffset = ends[at]!
      log.sourceEndOffset = Math.max(log.sourceEndOffset, ends[at]!)
    }
    for (const [at, log] of offsetLogs.entries()) log.setSample(this.#slots, ends[this.#logs.length + at]!)
    this.#slots++
    this.expectValid()
  }

  async #findCut(): Promise<Cut> {
    await this.#groups.catchUp()
    const isStored = (log: SourceLog, at: number) =>
      log.stage.name === 'copying' && log.withEmptyTail(log.storedOffset) >= this.samples[at]!.at(-1)!
    await this.#session.until(() => this.#logs.every(isStored) || this.#findChange() !== null)
    this.expectValid()
    const parts = this.#logs.flatMap((log, at) => log.transactions.parts(log.name, this.samples[at]!))
    return findCut([...parts, ...this.#groups.logs.flatMap(log => log.parts)], this.#idleSamples, this.#slots - 1)
  }
}
