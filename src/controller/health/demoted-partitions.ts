import { canSpareReplica, type Demotion } from '../../metadata/demotion.js'
import { NO_LEADER, ResourceType } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { effectiveMinIsr, hasOnlineReplica, isActiveBroker } from '../cluster-view.js'
import type { ControllerContext } from '../command.js'
import { INTERNAL_TOPICS } from '../internal-topics.js'
import { partitionChanger } from '../partitions/partition-changer.js'
import type { Judge } from './judge.js'

/**
 * Removes a demoted broker from the ISRs that can spare it, and so moves its leaderships there.
 *
 * Other partitions need the broker in any case, and it may be a better leader than follower. They get a new leader only
 * if they have stopped because a follower cannot reach the broker, and if the broker will learn whom to follow.
 */
export function demoteInPartitions(
  context: ControllerContext,
  { brokerId, evidence }: Demotion,
  judge: Pick<Judge, 'minInsyncReplicas' | 'hears'>,
): MetadataRecord[] {
  const { cluster, topics, configs } = context.image
  const change = partitionChanger(context)
  const brokersMinIsr = judge.minInsyncReplicas
  const getsMetadata = judge.hears(brokerId, context.now)
  const affected = new Set(evidence.flatMap(({ from, to }) => [from, to]))
  const cannotReach = (id: number): boolean => evidence.some(({ from, kind }) => from === id && kind === 'silence')
  const records: MetadataRecord[] = []

  for (const topic of topics.all()) {
    const hasOwnMinIsr = configs.of(ResourceType.TOPIC, topic.name).has('min.insync.replicas')
    const minIsr = Math.max(effectiveMinIsr(context, topic.name), hasOwnMinIsr ? 1 : brokersMinIsr)
    for (const [partitionId, partition] of topic.partitions.entries()) {
      if (partition.leader === NO_LEADER || !partition.isr.includes(brokerId)) continue
      const others = partition.isr.filter(id => id !== brokerId)
      const fit = others.filter(id => isActiveBroker(cluster, id) && hasOnlineReplica(cluster, partition, id))
      const isSpared = canSpareReplica(fit.length, minIsr)
      if (!isSpared && !(getsMetadata && fit.some(cannotReach))) continue

      // Prefer a successor that could still reach the leader, because it also has the latest acks=1 records.
      // Coordinators have none, and move in the order of their replicas, so that a cut-off broker knows its successor.
      const movesInOrder = isSpared && INTERNAL_TOPICS.includes(topic.name)
      const unaffected = movesInOrder ? [] : fit.filter(id => !affected.has(id))
      const leaders = partition.leader === brokerId && unaffected.length > 0 ? unaffected : fit
      const record = change(topic, partitionId, {
        target: isSpared ? { isr: others } : {},
        election: 'online',
        isActive: id => leaders.includes(id),
      })
      if (record !== null) records.push(record)
    }
  }
  return records
}

/** Elects a broker wherever it is the preferred leader. `isComplete` is false if it is out of sync somewhere. */
export function restoreLeaderships(
  context: ControllerContext,
  brokerId: number,
): { readonly records: readonly MetadataRecord[]; readonly isComplete: boolean } {
  const change = partitionChanger(context)
  const records: MetadataRecord[] = []
  let isComplete = true
  for (const topic of context.image.topics.all()) {
    for (const [partitionId, { replicas, leader, isr }] of topic.partitions.entries()) {
      if (replicas[0] !== brokerId || leader === brokerId) continue
      const record = isr.includes(brokerId) ? change(topic, partitionId, { target: {}, election: 'preferred' }) : null
      if (record === null) isComplete = false
      else records.push(record)
    }
  }
  return { records, isComplete }
}
