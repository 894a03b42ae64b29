import type { MetadataDelta, TopicDelta } from '../../metadata/delta.js'
import { ResourceType } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import type { Command, ControllerContext } from '../command.js'
import { removeLeftoverThrottles } from '../configs/leftover-throttles.js'
import { endGrowth, growTopics } from './default-factor.js'
import { addDefaultMinIsr, adoptStaticMinIsr, hasThreeReplicas, removeDefaultMinIsr } from './default-min-isr.js'

/**
 * Finds the commands that keep the replica defaults of topics and the throttles right after a metadata change. Many
 * commands can complete a reassignment or unfence a broker, so this class looks at their results instead.
 */
export class DefaultUpkeep {
  /** A new controller checks everything, because its predecessor may have run Kafka, or stopped halfway. */
  readonly #due = new Set<Command<void>>([adoptStatic, reviewAllTopics, growTopics, removeLeftoverThrottles])

  replayed({ topics, brokers, configs }: MetadataDelta): void {
    const changed = [...topics.values()].filter(isResizedOrDeleted)
    if (changed.length > 0) this.#due.add(context => done(changed.flatMap(one => reviewTopic(context, one))))
    if (configs.some(({ type }) => type === ResourceType.BROKER)) this.#due.add(reviewAllTopics)
    if (configs.length + brokers.size > 0) this.#due.add(removeLeftoverThrottles)
    for (const { before, after } of brokers.values()) {
      if (after?.fenced === false && before?.fenced !== false) this.#due.add(growTopics)
    }
  }

  /** Returns the next command, or null. Its records must be replayed before the next call. */
  take(): Command<void> | null {
    const [next = null] = this.#due
    if (next !== null) this.#due.delete(next)
    return next
  }
}

function done(records: readonly MetadataRecord[]) {
  return { records, response: undefined }
}

function adoptStatic(context: ControllerContext) {
  return done(adoptStaticMinIsr(context))
}

function reviewAllTopics(context: ControllerContext) {
  return done([...context.image.topics.all()].flatMap(topic => removeDefaultMinIsr(context, topic)))
}

function isResizedOrDeleted({ before, after }: TopicDelta): boolean {
  if (before === null || after === null) return after === null
  return hasThreeReplicas(before.partitions) !== hasThreeReplicas(after.partitions)
}

function reviewTopic(context: ControllerContext, { id }: TopicDelta): MetadataRecord[] {
  const topic = context.image.topics.byId(id)
  const minIsr = topic ? [...addDefaultMinIsr(context, topic), ...removeDefaultMinIsr(context, topic)] : []
  return [...minIsr, ...endGrowth(context, id)]
}
