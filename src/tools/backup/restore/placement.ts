import { ReplicaPlacer } from '../../../controller/topics/replica-placement.js'
import { MetadataState } from '../../../metadata/state/metadata-state.js'
import { plan } from '../../../planner/plan.js'
import type { Random } from '../../../runtime/ports.js'
import { registration } from './metadata.js'
import type { RestoredBroker, RestoredTopic, UnplacedTopic } from './plan-types.js'

/** Assigns replicas as the controller does for new topics, and then evens out their bytes with the planner. */
export function placed(
  topics: readonly UnplacedTopic[],
  brokers: readonly RestoredBroker[],
  random: Random,
): RestoredTopic[] {
  const state = new MetadataState()
  for (const broker of brokers) state.replay(registration(broker, false))
  const placement = new ReplicaPlacer(state.cluster, random)
  const replicasOf = new Map(
    topics.map(one => [one.name, [...placement.place(one.partitions.length, one.replicationFactor)]]),
  )
  const partitions = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ bytes }, partition) => {
      const replicas = replicasOf.get(topic)![partition]!
      const health = { leader: replicas[0]!, isr: replicas, minIsr: 1, isMoving: false }
      return { topic, partition, replicas, directories: replicas.map(() => null), bytes, ...health }
    }),
  )
  const nodes = brokers.map(broker => ({ ...broker, isUp: true, directories: [] }))
  for (const { topic, partition, to } of plan({ nodes, partitions }, { evens: 'all' }).moves) {
    replicasOf.get(topic)![partition] = to
  }
  return topics.map(topic => ({ ...topic, replicas: replicasOf.get(topic.name)! }))
}
