/** Processes a heartbeat's report on the broker's replicas: where their logs end, and which of them are damaged. */

import type { LogEnd, LogEnds } from '#protocol/ottla/log-ends-tag.js'
import type { BrokerRegistration } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { named } from '../../runtime/text.js'
import { isDirectoryGone } from '../cluster-view.js'
import type { ControllerContext } from '../command.js'
import { leaderAndIsrChanges } from '../nodes/broker-changes.js'
import type { Notable } from '../notable-records.js'
import { sequentialChanges } from '../partitions/partition-changer.js'
import { isOverdue } from './unclean-recovery.js'
import { recoverFromWipe } from './wipe.js'

/** Removes the damaged replicas of a fenced broker from the ISRs and ELRs. */
export function distrustDamaged(
  context: ControllerContext,
  brokerId: number,
  damaged: LogEnds['damaged'],
): readonly MetadataRecord[] {
  if (damaged.length === 0) return []
  const partitions = new Set(damaged.map(one => context.image.topics.partitionById(one.topicId, one.partition)))
  const event = { removed: brokerId, mayLackRecords: () => true, mayEmptyIsr: () => true }
  return leaderAndIsrChanges(context, event, partition => partitions.has(partition))
}

/** Stores the reported log ends and elects leaders where possible. Warns once for each partition that must wait. */
export function electByLogEnds(
  context: ControllerContext,
  broker: BrokerRegistration,
  ends: readonly LogEnd[],
): { readonly records: readonly MetadataRecord[]; readonly notes: readonly Notable[] } {
  // The brokers report again when they see their new assignments.
  const wipe = recoverFromWipe(context)
  if (wipe !== null) return wipe

  const { image, reports, now } = context
  const { change } = sequentialChanges(context)
  const records: MetadataRecord[] = []
  const waiting: string[] = []
  const awaited = new Set<number>()
  for (const log of ends) {
    const { topicId, partition: partitionId, directoryId } = log
    if (!reports.add(topicId, partitionId, broker.id, { brokerEpoch: broker.epoch, directoryId, log }, now)) continue
    const topic = image.topics.byId(topicId)!
    const record = change(topic, partitionId, { target: {} })
    if (record !== null) records.push(record)
    const known = reports.get(topicId, partitionId)!
    if (record !== null || known.isLogged || !isOverdue(context, known)) continue
    known.isLogged = true
    waiting.push(`${topic.name}-${partitionId}`)
    const partition = topic.partitions[partitionId]!
    for (const replica of partition.replicas) {
      if (!known.byBroker.has(replica) || isDirectoryGone(image.cluster, partition, replica)) awaited.add(replica)
    }
  }
  return { records, notes: waiting.length === 0 ? [] : [describeWait(waiting, awaited)] }
}

function describeWait(names: readonly string[], awaited: ReadonlySet<number>): Notable {
  const ids = [...awaited].sort((left, right) => left - right).join(' or ')
  const cause = awaited.size > 0 ? `a disk of node ${ids} may have more records` : 'no running replica has all records'
  const message =
    `partitions stay without a leader, because ${cause}. Start all their nodes with their previous disks, ` +
    'or decide with `ottla cluster elect-leaders --unclean`'
  return { level: 'warn', message, partitions: names.length, names: named(names) }
}
