import type { HealthReport } from '#protocol/ottla/broker-health-tag.js'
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
import type { Millis } from '../../runtime/ports.js'
import { isActiveBroker } from '../cluster-view.js'
import type { Command, CommandResult, ControllerContext } from '../command.js'
import type { Notable } from '../notable-records.js'
import { demoteInPartitions } from './demoted-partitions.js'
import { Judge } from './judge.js'

/** The shortest time between two passes over all partitions, while the metadata keeps changing. */
const PASS_MS: Millis = 100

const NO_CHANGE: CommandResult<void> = { records: [], response: undefined }

/** Turns the verdicts of the Judge into metadata records. This is one of the controller's periodic tasks. */
export class SickBrokers {
  readonly #judge = new Judge()
  #judgeAt: Millis = Infinity
  /** When to apply the current demotion again, because new topics or ISR changes may have undone it. */
  #passAt: Millis

  constructor(image: MetadataImage, now: Millis) {
    this.#passAt = storedDemotionText(image) === undefined ? Infinity : now + PASS_MS
  }

  get deadline(): Millis {
    return Math.min(this.#judgeAt, this.#passAt)
  }

  get minInsyncReplicas(): number {
    return this.#judge.minInsyncReplicas
  }

  /** Whether the response to this broker's heartbeat should ask it to hand over its leaderships. */
  asksForHandOver({ image }: ControllerContext, brokerId: number): boolean {
    return this.#judge.lastingId === brokerId && demotionIn(image)?.brokerId === brokerId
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

    if (now < this.#judgeAt) {
      this.#passAt = Infinity
      return demotion === null ? NO_CHANGE : { records: demoteInPartitions(context, demotion), response: undefined }
    }

    this.#judgeAt = Infinity
    const brokers = [...image.cluster.brokers.values()].filter(({ id }) => isActiveBroker(image.cluster, id))
    const active = new Map(brokers.map(({ id, epoch }) => [id, epoch]))
    const verdict = this.#judge.decide({ active, controllerId: identity.nodeId, demotion, timeoutMs }, now)
    if (verdict === null) return NO_CHANGE
    if (verdict.type === 'readmit') return this.#store(context, null, 'it is healthy again')
    return this.#store(context, verdict.demotion, 'another broker is sick')
  }

  /** Replaces the stored demotion. `whyReadmitted` is logged if that ends one. */
  #store(context: ControllerContext, next: Demotion | null, whyReadmitted: string): CommandResult<void> {
    const notes: Notable[] = []
    const lastId = demotionIn(context.image)?.brokerId
    if (lastId !== undefined && lastId !== next?.brokerId) {
      notes.push({ level: 'info', brokerId: lastId, message: `broker ${lastId} is readmitted: ${whyReadmitted}` })
    }

    const state = configRecord(ResourceType.BROKER, '', DEMOTION_OPTION, next && JSON.stringify(next))
    if (next === null) return { records: [state], response: undefined, notes }

    const { brokerId } = next
    const changes = demoteInPartitions(context, next, id => this.#judge.hears(id, context.now))
    const message = `broker ${brokerId} is sick, and is demoted: ${describeEvidence(next).join('; ')}`
    notes.push({ level: 'warn', brokerId, partitions: changes.length, message })
    return { records: [state, ...changes], response: undefined, notes }
  }
}
