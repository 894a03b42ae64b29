import { canSpareReplica, type Demotion, peersIn } from '../../metadata/demotion.js'
import { NO_LEADER, ResourceType } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { effectiveMinIsr, hasOnlineReplica, isActiveBroker } from '../cluster-view.js'
import type { ControllerContext } from '../command.js'
import { partitionChanger } from '../partitions/partition-changer.js'

/** The `min.insync.replicas` that the leaders apply to a topic. Their default may be above the controller's. */
export function minIsrOfLeaders(context: ControllerContext, topic: string): number {
  const hasOwn = context.image.configs.of(ResourceType.TOPIC, topic).has('min.insync.replicas')
  return Math.max(effectiveMinIsr(context, topic), hasOwn ? 1 : context.health.minInsyncReplicas)
}

/**
 * Removes a demoted broker from the ISRs that it follows in, and that can spare it.
 *
 * Where it leads, a new verdict on a cut link removes the other end of that link. So each end leaves the ISRs of the
 * other, and no leader has to move. A new verdict passes `isHeard`, because a follower that has not reported may be cut
 * off from the leader too.
 */
export function demoteInPartitions(
  context: ControllerContext,
  demotion: Demotion,
  isHeard = (_brokerId: number) => false,
): MetadataRecord[] {
  const { brokerId, evidence } = demotion
  const { cluster, topics } = context.image
  const change = partitionChanger(context)
  const cutOffIds = evidence.flatMap(({ kind, from, to }) => (kind === 'silence' && to === brokerId ? from : []))
  const isOneLink = peersIn(demotion).length === 1
  const records: MetadataRecord[] = []

  for (const topic of topics.all()) {
    const minIsr = minIsrOfLeaders(context, topic.name)
    for (const [partitionId, partition] of topic.partitions.entries()) {
      if (partition.leader === NO_LEADER) continue
      const leads = partition.leader === brokerId
      if (leads && !(isOneLink && partition.isr.every(id => id === brokerId || isHeard(id)))) continue
      const leavingIds = leads ? cutOffIds : [brokerId]
      const isr = partition.isr.filter(id => !leavingIds.includes(id))
      const fit = isr.filter(id => isActiveBroker(cluster, id) && hasOnlineReplica(cluster, partition, id))
      if (isr.length === partition.isr.length || !canSpareReplica(fit.length, minIsr)) continue

      const record = change(topic, partitionId, {
        target: { isr },
        election: 'online',
        isActive: id => fit.includes(id),
      })
      if (record !== null) records.push(record)
    }
  }
  return records
}
