import { canSpareReplica, type Demotion } from '../../metadata/demotion.js'
import { NO_LEADER, ResourceType } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { effectiveMinIsr, hasOnlineReplica, isActiveBroker } from '../cluster-view.js'
import type { ControllerContext } from '../command.js'
import { partitionChanger } from '../partitions/partition-changer.js'

/**
 * Moves the leaderships of a demoted broker to other ISR members, and removes it from the ISRs that can spare it. A
 * partition that has no other in-sync replica stays as it is, so a wrong verdict takes nothing offline.
 * `brokersMinIsr` is the brokers' default of `min.insync.replicas`.
 */
export function demoteInPartitions(
  context: ControllerContext,
  { brokerId, evidence }: Demotion,
  brokersMinIsr: number,
): MetadataRecord[] {
  const { cluster, topics, configs } = context.image
  const change = partitionChanger(context)
  const affected = new Set(evidence.flatMap(({ from, to }) => [from, to]))
  const records: MetadataRecord[] = []

  for (const topic of topics.all()) {
    const hasOwnMinIsr = configs.of(ResourceType.TOPIC, topic.name).has('min.insync.replicas')
    const minIsr = Math.max(effectiveMinIsr(context, topic.name), hasOwnMinIsr ? 1 : brokersMinIsr)
    for (const [partitionId, partition] of topic.partitions.entries()) {
      if (partition.leader === NO_LEADER || !partition.isr.includes(brokerId)) continue
      const others = partition.isr.filter(id => id !== brokerId)
      const fit = others.filter(id => isActiveBroker(cluster, id) && hasOnlineReplica(cluster, partition, id))
      if (fit.length === 0) continue

      // Prefer a successor that could still reach the leader, because it also has the latest acks=1 records.
      const unaffected = fit.filter(id => !affected.has(id))
      const leaders = partition.leader === brokerId && unaffected.length > 0 ? unaffected : fit
      const record = change(topic, partitionId, {
        target: canSpareReplica(fit.length, minIsr) ? { isr: others } : {},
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
