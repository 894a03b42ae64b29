import type { MetadataDelta } from '../../metadata/delta.js'
import {
  allowsDemotion,
  DEMOTION_OPTION,
  type Demotion,
  demotionIn,
  describeEvidence,
  sickTimeoutOf,
  storedDemotionText,
} from '../../metadata/demotion.js'
import { type MetadataImage, ResourceType } from '../../metadata/image.js'
import { configRecord } from '../../metadata/image-to-records.js'
import type { HealthReport } from '../../metadata/registration/health-tag.js'
import type { Millis } from '../../runtime/ports.js'
import { isActiveBroker } from '../cluster-view.js'
import type { Command, CommandResult, ControllerContext } from '../command.js'
import type { Notable } from '../notable-records.js'
import { demoteInPartitions, restoreLeaderships } from './demoted-partitions.js'
import { Judge } from './judge.js'

/** The shortest time between two passes over all partitions, while the metadata keeps changing. */
const PASS_MS: Millis = 100
/** A readmitted broker is a follower for this long before it leads again, because a relapse then moves no leader. */
const RESTORE_MS: Millis = 5000
/** After this long, the periodic leader balancing takes over the partitions that have not caught up. */
const RESTORE_MS_MAX: Millis = 300_000

const NO_CHANGE: CommandResult<void> = { records: [], response: undefined }

/** Turns the verdicts of the Judge into metadata records. This is one of the controller's periodic tasks. */
export class SickBrokers {
  readonly #judge = new Judge()
  #judgeAt: Millis = Infinity
  /** When to apply the current demotion again, because new topics or ISR changes may have undone it. */
  #passAt: Millis
  #restoreAt: Millis = Infinity
  /** The readmitted brokers that do not lead all their partitions yet, with the time of their readmission. */
  readonly #returning = new Map<number, Millis>()

  constructor(image: MetadataImage, now: Millis) {
    this.#passAt = storedDemotionText(image) === undefined ? Infinity : now + PASS_MS
  }

  get deadline(): Millis {
    return Math.min(this.#judgeAt, this.#passAt, this.#restoreAt)
  }

  hear({ image, now }: ControllerContext, brokerId: number, report: HealthReport | null): void {
    if (report === null) return
    this.#judge.hear(brokerId, report, now)
    if (report.delays.length > 0 || storedDemotionText(image) !== undefined) this.#judgeAt = now
  }

  replayed({ topics, brokers, configs }: MetadataDelta, image: MetadataImage, now: Millis): void {
    if (topics.size + brokers.size + configs.length === 0 || storedDemotionText(image) === undefined) return
    this.#passAt = Math.min(this.#passAt, now + PASS_MS)
  }

  /** Does one thing that is due. */
  readonly task: Command<void> = context => {
    const { image, config, identity, now } = context
    const demotion = demotionIn(image)
    const timeoutMs = allowsDemotion(image) ? sickTimeoutOf(config) : Infinity
    if (storedDemotionText(image) !== undefined && (demotion === null || timeoutMs === Infinity)) {
      return this.#store(context, null, 'sick brokers are no longer demoted')
    }

    if (now >= this.#judgeAt) {
      this.#judgeAt = Infinity
      const brokers = [...image.cluster.brokers.values()].filter(({ id }) => isActiveBroker(image.cluster, id))
      const active = new Map(brokers.map(({ id, epoch }) => [id, epoch]))
      const verdict = this.#judge.decide({ active, controllerId: identity.nodeId, demotion, timeoutMs }, now)
      if (verdict === null) return NO_CHANGE
      if (verdict.type === 'readmit') return this.#store(context, null, 'it is healthy again')
      return this.#store(context, verdict.demotion, 'another broker is sick')
    }

    if (now < this.#passAt) return this.#restore(context)
    this.#passAt = Infinity
    if (demotion === null) return NO_CHANGE
    return { records: demoteInPartitions(context, demotion, this.#judge), response: undefined }
  }

  /** Replaces the stored demotion. `whyReadmitted` is logged if that ends one. */
  #store(context: ControllerContext, next: Demotion | null, whyReadmitted: string): CommandResult<void> {
    const notes: Notable[] = []
    const last = demotionIn(context.image)
    if (last !== null) {
      const { brokerId } = last
      notes.push({ level: 'info', brokerId, message: `broker ${brokerId} is readmitted: ${whyReadmitted}` })
      // An earlier controller may have demoted the other end of a link first, and not given its leaderships back.
      const involved = [brokerId, ...last.evidence.flatMap(({ from, to }) => [from, to])]
      const balancesLeaders = context.config.get('auto.leader.rebalance.enable')
      for (const id of balancesLeaders ? involved : []) this.#returning.set(id, context.now)
      this.#restoreAt = context.now + RESTORE_MS
    }

    const state = configRecord(ResourceType.BROKER, '', DEMOTION_OPTION, next && JSON.stringify(next))
    if (next === null) return { records: [state], response: undefined, notes }

    const { brokerId } = next
    this.#returning.delete(brokerId)
    const changes = demoteInPartitions(context, next, this.#judge)
    const message = `broker ${brokerId} is sick, and is demoted: ${describeEvidence(next).join('; ')}`
    notes.push({ level: 'warn', brokerId, partitions: changes.length, message })
    return { records: [state, ...changes], response: undefined, notes }
  }

  #restore(context: ControllerContext): CommandResult<void> {
    const records = [...this.#returning].flatMap(([brokerId, since]) => {
      const { records, isComplete } = restoreLeaderships(context, brokerId)
      if (isComplete || context.now - since >= RESTORE_MS_MAX) this.#returning.delete(brokerId)
      return records
    })
    this.#restoreAt = this.#returning.size === 0 ? Infinity : context.now + RESTORE_MS
    return { records, response: undefined }
  }
}
