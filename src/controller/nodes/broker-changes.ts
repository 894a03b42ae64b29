import type { BrokerRegistrationRequest } from '#protocol/messages/broker-registration.js'
import { DirectoryId } from '../../metadata/directory-id.js'
import { type BrokerRegistration, NO_LEADER, type PartitionImage } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { reportsLogEnds } from '../../metadata/registration/recovery-features.js'
import { directoryOfReplica, isActiveBroker, isDirectoryGone } from '../cluster-view.js'
import type { ControllerContext } from '../command.js'
import { partitionChanger } from '../partitions/partition-changer.js'

/** A change of a broker's state that affects leaders and ISRs. */
export interface BrokerEvent {
  /** This broker leaves all ISRs and loses its leaderships. */
  readonly removed?: number
  /** This broker may become a leader, although the image does not show it as active yet. */
  readonly added?: number
  /** Selects the partitions where the removed broker may lack committed records. It must also leave their ELRs. */
  readonly mayLackRecords?: PartitionFilter
  /** Selects which of the `mayLackRecords` partitions may end up with an empty ISR, even without the ELR feature. */
  readonly mayEmptyIsr?: PartitionFilter
  /** Returns the new directory id of the removed broker's replica, if it has one. */
  readonly newDirectoryOf?: (partition: PartitionImage) => string | undefined
}

/** Selects the partitions that an event affects. */
export type PartitionFilter = (partition: PartitionImage) => boolean

function inIsr(brokerId: number): PartitionFilter {
  return partition => partition.isr.includes(brokerId)
}

const isLeaderless: PartitionFilter = partition => partition.leader === NO_LEADER

export function hasLeaderships({ image }: ControllerContext, brokerId: number): boolean {
  for (const topic of image.topics.all()) {
    for (const partition of topic.partitions) if (partition.leader === brokerId) return true
  }
  return false
}

/** Builds the leader and ISR change records for a broker event, in topic order. */
export function leaderAndIsrChanges(
  context: ControllerContext,
  event: BrokerEvent,
  concerns: PartitionFilter,
): readonly MetadataRecord[] {
  const { image } = context
  const { removed, added, mayLackRecords, mayEmptyIsr, newDirectoryOf } = event
  const isActive = (replica: number): boolean =>
    replica !== removed && (replica === added || isActiveBroker(image.cluster, replica))
  const change = partitionChanger(context)
  const records: MetadataRecord[] = []
  for (const topic of image.topics.all()) {
    for (const [partitionId, partition] of topic.partitions.entries()) {
      if (!concerns(partition)) continue
      const isDistrusted = removed !== undefined && mayLackRecords?.(partition) === true
      const isr = partition.isr.filter(replica => replica !== removed)
      const directory = newDirectoryOf?.(partition)
      const record = change(topic, partitionId, {
        target: directory === undefined ? { isr } : { isr, directories: new Map([[removed!, directory]]) },
        isActive,
        ...(isDistrusted ? { uncleanShutdownReplicas: [removed], mayEmptyIsr: mayEmptyIsr?.(partition) === true } : {}),
      })
      if (record !== null) records.push(record)
    }
  }
  return records
}

/** Fences a broker: first removes it from its partitions, then marks it as fenced. */
export function fenceBroker(context: ControllerContext, brokerId: number, brokerEpoch: number): MetadataRecord[] {
  return [
    ...leaderAndIsrChanges(context, { removed: brokerId }, inIsr(brokerId)),
    registrationChange(0, { brokerId, brokerEpoch, fenced: 1 }),
  ]
}

/** Unfences a broker: first marks it as unfenced, then makes it leader of partitions that have none. */
export function unfenceBroker(context: ControllerContext, brokerId: number, brokerEpoch: number): MetadataRecord[] {
  return [
    registrationChange(0, { brokerId, brokerEpoch, fenced: -1 }),
    ...leaderAndIsrChanges(context, { added: brokerId }, isLeaderless),
  ]
}

/** Starts a controlled shutdown: moves the broker's leaderships away and bars it from joining any ISR. */
export function enterControlledShutdown(
  context: ControllerContext,
  brokerId: number,
  brokerEpoch: number,
): MetadataRecord[] {
  const entered = context.image.cluster.broker(brokerId)?.inControlledShutdown ?? false
  return [
    ...(entered ? [] : [registrationChange(1, { brokerId, brokerEpoch, inControlledShutdown: 1 })]),
    ...leaderAndIsrChanges(context, { removed: brokerId }, inIsr(brokerId)),
  ]
}

/**
 * Removes a restarted broker from its ISRs, and from the ELR of each partition in which it may lack committed records.
 * `isComplete` selects the partitions in which the restart lost no acknowledged write, unless their log directory is
 * gone.
 */
export function brokerStopped(
  context: ControllerContext,
  next: BrokerRegistrationRequest,
  isComplete: PartitionFilter,
): readonly MetadataRecord[] {
  const { brokerId, logDirs } = next
  const isReporting = reportsLogEnds(next)
  const newIds = findNewDirectoryIds(context.image.cluster.broker(brokerId), next)
  const newDirectoryOf = (partition: PartitionImage) => newIds.get(directoryOfReplica(partition, brokerId))
  const hasNewId: PartitionFilter = partition => newDirectoryOf(partition) !== undefined
  const isGone: PartitionFilter = partition =>
    !hasNewId(partition) && isDirectoryGone(context.image.cluster, partition, brokerId, logDirs)
  const mayLackRecords: PartitionFilter = partition => !isComplete(partition) || isGone(partition)
  const mayEmptyIsr: PartitionFilter = partition => isReporting && (partition.replicas.length > 1 || isGone(partition))
  const concerns: PartitionFilter = partition =>
    partition.isr.includes(brokerId) ||
    (partition.elr.includes(brokerId) && mayLackRecords(partition)) ||
    hasNewId(partition)
  return leaderAndIsrChanges(context, { removed: brokerId, mayLackRecords, mayEmptyIsr, newDirectoryOf }, concerns)
}

/**
 * Finds the directories that have only changed their id, because somebody has written their meta.properties again.
 * Returns the new ids by the old ones.
 *
 * A broker sends its previous epoch only if each of its directories has the clean-shutdown marker of that epoch. If it
 * also has as many directories as before, they are the same ones. If several ids are new, we cannot tell which is
 * which, so the replicas are UNASSIGNED until the broker reports where they are.
 */
export function findNewDirectoryIds(
  previous: BrokerRegistration | undefined,
  next: BrokerRegistrationRequest,
): ReadonlyMap<string, string> {
  // Kafka's brokers are left out: they would not report that the logs beside the marker are gone.
  if (previous?.epoch !== next.previousBrokerEpoch || !reportsLogEnds(next)) return new Map()
  const gone = previous.directories.filter(id => !next.logDirs.includes(id))
  const added = next.logDirs.filter(id => !previous.directories.includes(id))
  if (gone.length !== added.length) return new Map()
  return new Map(gone.map(id => [id, added.length === 1 ? added[0]! : DirectoryId.UNASSIGNED]))
}

/**
 * Builds the records that unregister a broker. The broker can safely stay in ELRs: if it registers again, it is treated
 * as having shut down uncleanly.
 */
export function unregisterRecords(context: ControllerContext, brokerId: number, brokerEpoch: number): MetadataRecord[] {
  return [
    ...leaderAndIsrChanges(context, { removed: brokerId }, inIsr(brokerId)),
    { type: 'UnregisterBrokerRecord', version: 0, value: { brokerId, brokerEpoch } },
  ]
}

interface RegistrationChange {
  readonly brokerId: number
  readonly brokerEpoch: number
  readonly fenced?: -1 | 1
  readonly inControlledShutdown?: 1
  readonly logDirs?: string[]
  readonly cordonedLogDirs?: string[]
}

/** Builds a BrokerRegistrationChangeRecord. `version` is the lowest record version that has the changed field. */
export function registrationChange(version: number, change: RegistrationChange): MetadataRecord {
  const { brokerId, brokerEpoch, fenced = 0, inControlledShutdown = 0, logDirs = [], cordonedLogDirs = null } = change
  const value = { brokerId, brokerEpoch, fenced, inControlledShutdown, logDirs, cordonedLogDirs }
  return { type: 'BrokerRegistrationChangeRecord', version, value }
}
