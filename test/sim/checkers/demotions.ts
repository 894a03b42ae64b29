import { type MetadataDelta, partitionChange } from '#src/metadata/delta.js'
import { parseDemotion, storedDemotionText } from '#src/metadata/demotion.js'
import { type PartitionImage, ResourceType } from '#src/metadata/image.js'
import type { World } from '../world.js'
import { Violation } from './history.js'

const MIN_ISR = 'min.insync.replicas'

interface ChangedPartition {
  readonly topic: string
  readonly name: string
  readonly before: PartitionImage
  readonly after: PartitionImage
  /** Describes the change for a violation. */
  readonly text: string
}

/** Yields the existing partitions that have got another leader or ISR. */
export function* leaderOrIsrChanges(delta: MetadataDelta): Iterable<ChangedPartition> {
  const describe = ({ leader, isr }: PartitionImage) => `leader ${leader} with ISR ${isr}`
  for (const change of delta.topics.values()) {
    for (const index of change.partitions) {
      const { before, after } = partitionChange(change, index)
      if (before === null || after === null || describe(before) === describe(after)) continue
      const name = `${change.name}-${index}`
      const text = `${name} changes from ${describe(before)} to ${describe(after)}`
      yield { topic: change.name, name, before, after, text }
    }
  }
}

/**
 * A demotion is clean: the batch that stores it elects only members of the ISR, and shrinks no ISR below two members or
 * below `min.insync.replicas`.
 */
export class DemotionChecker {
  /** The broker that the committed metadata calls sick. */
  demotedId: number | null = null
  readonly #world: World

  constructor(world: World) {
    this.#world = world
  }

  /** Call with each committed batch. */
  changed(delta: MetadataDelta): void {
    if (delta.configs.length === 0) return
    const { truth, coverage } = this.#world
    const brokerId = parseDemotion(storedDemotionText(truth.image))?.brokerId ?? null
    if (brokerId === this.demotedId) return
    this.demotedId = brokerId
    coverage.count(brokerId === null ? 'demotion ended' : 'broker demoted')

    // The batch may also fence the broker, or change a partition for another reason. Kafka's rules apply to those.
    if (brokerId === null || delta.brokers.has(brokerId)) return
    for (const { topic, before, after, text } of leaderOrIsrChanges(delta)) {
      const isMoved = String([after.replicas, after.directories]) !== String([before.replicas, before.directories])
      if (isMoved || after.partitionEpoch > before.partitionEpoch + 1) continue
      const isRemoved = before.isr.some(id => !after.isr.includes(id))
      const isTooSmall = isRemoved && after.isr.length < Math.max(2, this.#minIsrOf(topic))
      const isUnclean = before.leader === brokerId && !before.isr.includes(after.leader)
      if (isTooSmall || isUnclean) throw new Violation(`a demotion is clean: node ${brokerId} is demoted, and ${text}`)
    }
  }

  #minIsrOf(topic: string): number {
    const { truth, plan } = this.#world
    return Number(truth.image.configs.of(ResourceType.TOPIC, topic).get(MIN_ISR) ?? plan.options.get(MIN_ISR) ?? 1)
  }
}
