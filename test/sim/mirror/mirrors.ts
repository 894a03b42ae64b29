/** Runs `ottla mirror` and `ottla mirror promote`, and checks what they say while they run. */
import { ErrorCode } from '#protocol/errors.js'
import { Failure, hasCode, isOutage } from '#src/kafka-client/failure.js'
import { REAL_TIME } from '#src/runtime/node/real-time.js'
import { runMirror } from '#src/tools/mirror/mirror.js'
import { promoteMirror } from '#src/tools/mirror/promote.js'
import type { MirrorSource, MirrorStatus, Promotion } from '#src/tools/mirror/types.js'
import type { SeededRandom } from '../../support/random.js'
import { Violation } from '../checkers/history.js'
import { expectCauses } from './causes.js'
import { Command } from './command.js'
import type { Source } from './source.js'
import { connectSource } from './source-link.js'
import { MIRROR_NAME, type MirrorWorld } from './world.js'

export class Mirrors {
  readonly mirrors: Command[] = []
  readonly promotions: Command[] = []
  /** The results of the promotions that have succeeded. */
  readonly results: Promotion[] = []
  /** The last status of any mirror. */
  status: MirrorStatus | null = null
  /** While this is set, a service manager keeps one mirror running. */
  isSupervised = true
  readonly #world: MirrorWorld
  readonly #source: Source
  readonly #random: SeededRandom

  constructor(world: MirrorWorld, source: Source) {
    this.#world = world
    this.#source = source
    this.#random = world.target.randomOf('mirrors')
  }

  get active(): Command[] {
    return this.mirrors.filter(({ isActive }) => isActive)
  }

  async supervise(): Promise<never> {
    for (; ; await this.#world.sleep(this.#random.below(600)))
      if (this.isSupervised && this.active.length === 0) this.start()
  }

  start(): Command {
    const world = this.#world
    const settings = {
      source: 'model:1',
      selection: { topics: [], exclude: world.mirrorPlan.excluded },
      copiesGroups: true,
      copiesSchemas: world.target.seed % 8 === 0,
      copiesAcls: false,
      replicationFactor: null,
    }
    const mirror = new Command(world, `mirror${this.mirrors.length}`, async command => {
      let hasReported = false
      const onStatus = (status: MirrorStatus): void => {
        hasReported = true
        this.#checkStatus(status)
      }
      const job = { ...this.#describeJob(command), source: this.#connect(command), settings, onStatus }
      await runMirror({ ...job, bytesPerSecond: this.#random.below(8) === 0 ? 20_000 : Infinity }).catch(error => {
        if (error instanceof Failure && !command.signal.aborted) this.#checkFailure(error, hasReported)
        throw error
      })
    })
    this.mirrors.push(mirror)
    return mirror
  }

  promote(waitMs: number | null, onConfirm: (command: Command) => void = () => {}): Command {
    const world = this.#world
    const promotion = new Command(world, `promote${this.promotions.length}`, async command => {
      const result = await promoteMirror({
        ...this.#describeJob(command),
        waitMs,
        acceptsUnfinished: world.acceptsUnfinished,
        groupOffsets: world.mirrorPlan.trial?.groupOffsets,
        isDryRun: false,
        openSource: async () => this.#connect(command),
        confirm: async plan => {
          world.target.note(command.process.name, `plans ${JSON.stringify(plan)}`)
          world.confirmedMs = Math.min(world.confirmedMs, world.nowMs)
          onConfirm(command)
        },
      })
      world.target.note(command.process.name, `has promoted ${JSON.stringify(result)}`)
      world.promotedMs = Math.min(world.promotedMs, world.nowMs)
      this.results.push(result)
    })
    this.promotions.push(promotion)
    return promotion
  }

  #describeJob({ target, signal, process }: Command) {
    const say = (kind: string, sentence: string) => this.#world.target.note(process.name, `${kind}: ${sentence}`)
    return { name: MIRROR_NAME, target, clock: REAL_TIME, signal, say }
  }

  #connect({ process }: Command): MirrorSource {
    const random = this.#random
    const link = {
      latencyMs: random.pick([1, 4, 20]),
      failOneIn: random.pick([60, Infinity, Infinity]),
      fetchBytesMax: random.pick([400, 2000, 1 << 20]),
    }
    return { client: connectSource(this.#world, this.#source, process, link), registry: null }
  }

  #checkStatus(status: MirrorStatus): void {
    this.status = status
    const wrong = status.partitions.find(one => one.stopped !== null && !this.#source.mayStop(one))
    if (wrong !== undefined) this.#world.target.fail(new Violation(`only divergence stops a copy: ${wrong.stopped}`))
    try {
      expectCauses(this.#world, this.#source, status.problems)
    } catch (error) {
      this.#world.target.fail(error as Error)
    }
  }

  /** A mirror may end only if another command has fenced it, or if a cluster is away at its start. */
  #checkFailure(error: Failure, hasReported: boolean): void {
    const world = this.#world
    const isFenced = hasCode(error, ErrorCode.PRODUCER_FENCED, ErrorCode.TOPIC_ALREADY_EXISTS)
    if (isOutage(error) && !hasReported) world.count('mirror: cannot start')
    else if (isFenced && this.promotions.length > 0) world.count('mirror: ended by a promotion')
    else if (isFenced && this.mirrors.length > 1) world.count('mirror: fenced')
    else throw new Violation(`mirrors make progress: a mirror has ended with: ${error.message}`)
  }
}
