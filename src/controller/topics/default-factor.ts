/**
 * The default replication factor: one replica on each broker, up to three.
 *
 * Nobody knows how many brokers a new cluster will have, and a small cluster must not wait for brokers that never come.
 * So a topic is created at once with the brokers that have registered, and gets its missing replicas when others join.
 * That ends after an hour. An older topic may be large, and a broker that joins then may be meant to replace another.
 */
import { configuredFactor, defaultFactorFor, REPLICAS_DEFAULT } from '../../config/replica-defaults.js'
import type { ClusterImage } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { growingTopicIds, growsUntil, growthRecord } from '../../metadata/replica-marks.js'
import type { Millis } from '../../runtime/ports.js'
import { named } from '../../runtime/text.js'
import { isActiveBroker, takesReplicas } from '../cluster-view.js'
import type { Command, ControllerContext } from '../command.js'
import { isSystemTopic } from '../internal-topics.js'
import { partitionChanger } from '../partitions/partition-changer.js'
import { addDefaultMinIsr, hasThreeReplicas } from './default-min-isr.js'

const GROWTH_MS: Millis = 3_600_000

/** Returns the factor that the user has set for a topic whose request leaves it open, or null. */
export function configuredFactorOf({ config }: ControllerContext, topicName: string): number | null {
  return isSystemTopic(topicName, config) ? null : configuredFactor(config, 'default.replication.factor')
}

/** Counts brokers that are down too, so that a topic created during a restart gets as many replicas as any other. */
export function defaultFactorIn(cluster: ClusterImage): number {
  return defaultFactorFor([...cluster.brokers.keys()].filter(id => takesReplicas(cluster, id)).length)
}

/** Marks a new topic with the default factor, if it lacks replicas. */
export function startGrowth({ clock }: ControllerContext, topicId: string, factor: number): MetadataRecord[] {
  return factor < REPLICAS_DEFAULT ? [growthRecord(topicId, Math.floor(clock.wallTime()) + GROWTH_MS)] : []
}

export function endGrowth({ image }: ControllerContext, topicId: string): MetadataRecord[] {
  return growsUntil(image, topicId) === null ? [] : [growthRecord(topicId, null)]
}

/** Starts reassignments that add the active brokers to the marked topics. Leaders stay where they are. */
export const growTopics: Command<void> = context => {
  const { image, clock } = context
  const { cluster } = image
  const brokers = [...cluster.brokers.keys()].filter(id => isActiveBroker(cluster, id) && takesReplicas(cluster, id))
  const change = partitionChanger(context)
  const records: MetadataRecord[] = []
  const grown: string[] = []

  for (const id of growingTopicIds(image)) {
    const topic = image.topics.byId(id)
    if (topic === undefined || hasThreeReplicas(topic.partitions) || clock.wallTime() > growsUntil(image, id)!) {
      if (topic !== undefined) records.push(...addDefaultMinIsr(context, topic))
      records.push(growthRecord(id, null))
      continue
    }

    for (const [index, { replicas, addingReplicas, removingReplicas }] of topic.partitions.entries()) {
      const others = brokers.filter(broker => !replicas.includes(broker))
      const count = Math.min(REPLICAS_DEFAULT - replicas.length, others.length)
      if (count <= 0 || removingReplicas.length > 0) continue
      const added = Array.from({ length: count }, (_, at) => others[(index + at) % others.length]!)
      const adding = [...addingReplicas, ...added].sort((a, b) => a - b)
      const target = { replicas: [...replicas, ...added], addingReplicas: adding }
      records.push(change(topic, index, { target, election: 'online' })!)
      grown.push(`${topic.name}-${index}`)
    }
  }

  const message = 'adding replicas to new topics that were created before three brokers had joined'
  const note = { level: 'info', message, partitions: grown.length, names: named(grown) } as const
  return { records, response: undefined, notes: grown.length > 0 ? [note] : [] }
}
