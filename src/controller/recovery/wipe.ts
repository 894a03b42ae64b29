/*
 * A wipe: every broker has come back with none of its log directories, while the controllers have kept their data. That
 * is ordinary for containers without volumes. The partitions then go on, instead of waiting for their disks.
 *
 * 1. A broker registers without any directory that the cluster knows. Its registration lists the old ones as `missing`.
 *    That survives restarts of the broker and the controller, and topics that are created until the others start.
 * 2. When all registered brokers run, and each is still without its data, the controller assigns the replicas to the
 *    new directories. Unclean recovery then compares the logs as usual. A broker that is down may have its disk, so it
 *    prevents a wipe.
 * 3. The registrations now list the old directories as `wiped`. If one returns, its broker keeps the logs as strays
 *    instead of truncating them (`repair/set-aside/wiped-logs.ts`). If all return, that is another wipe, after
 *    which their logs lead again.
 * 4. A cluster config records the loss for the doctor. The return of all old directories removes it.
 */
import type { BrokerRegistrationRequest } from '#protocol/messages/broker-registration.js'
import { isReservedDirectoryId } from '../../metadata/directory-id.js'
import {
  type BrokerRegistration,
  type MetadataImage,
  NO_LEADER,
  type PartitionImage,
  ResourceType,
} from '../../metadata/image.js'
import { brokerRecord, configRecord } from '../../metadata/image-to-records.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { reportsLogEnds } from '../../metadata/registration/recovery-features.js'
import {
  type EarlierDirectories,
  earlierDirectoriesOf,
  WIPED_OPTION,
  withEarlierDirectories,
} from '../../metadata/registration/wipe-features.js'
import { named } from '../../runtime/text.js'
import { defaultDirectory, directoryOfReplica, isActiveBroker, isDirectoryGone } from '../cluster-view.js'
import type { ControllerContext } from '../command.js'
import { findNewDirectoryIds } from '../nodes/broker-changes.js'
import type { Notable } from '../notable-records.js'
import { partitionChanger } from '../partitions/partition-changer.js'

/** A registration lists at most this many wiped directories: the latest ones. */
const WIPED_MAX = 100

/** Finds the earlier directories to list in a broker's next registration. */
export function findEarlierDirectories(image: MetadataImage, next: BrokerRegistrationRequest): EarlierDirectories {
  const previous = image.cluster.broker(next.brokerId)
  const before = earlierDirectoriesOf(previous)
  if (previous === undefined || previous.incarnationId === next.incarnationId) return before
  // Kafka's brokers take no part in a wipe, because they would truncate the logs of a directory that returns.
  if (!reportsLogEnds(next)) return { ...before, missing: [] }

  const assigned = [...assignedDirectories(image, next.brokerId)]
  const known = [...new Set([...assigned, ...previous.directories])]
  const isPresent = (id: string): boolean => next.logDirs.includes(id)
  // A wiped directory is an ordinary one again once it has been in use, and no replica was left in another.
  const isSettled = assigned.every(id => previous.directories.includes(id))
  const wiped = before.wiped.filter(id => !(isSettled && assigned.includes(id)))

  // Directories that only have new ids are still the same.
  if (!known.some(isPresent) && findNewDirectoryIds(previous, next).size === 0) return { missing: known, wiped }
  return { missing: before.missing.some(isPresent) ? [] : before.missing, wiped }
}

/** Returns the records with which the cluster goes on after a wipe, or null if there was none. */
export function recoverFromWipe(
  context: ControllerContext,
): { readonly records: readonly MetadataRecord[]; readonly notes: readonly Notable[] } | null {
  const { image } = context
  const { cluster } = image
  const brokers = [...cluster.brokers.values()]
  const hasReturned = (broker: BrokerRegistration): boolean =>
    isActiveBroker(cluster, broker.id) && earlierDirectoriesOf(broker).missing.length > 0
  if (!brokers.every(hasReturned) || !brokers.every(broker => isWithoutData(image, broker))) return null

  const change = partitionChanger(context)
  const changes: MetadataRecord[] = []
  const names: string[] = []
  for (const topic of image.topics.all()) {
    for (const [partitionId, partition] of topic.partitions.entries()) {
      if (partition.leader !== NO_LEADER || !isOrphaned(image, partition)) continue
      const directories = new Map(partition.replicas.map(id => [id, defaultDirectory(cluster, id)]))
      const record = change(topic, partitionId, { target: { directories }, election: 'online' })
      if (record === null) continue
      changes.push(record)
      names.push(`${topic.name}-${partitionId}`)
    }
  }
  if (changes.length === 0) return null

  // The registrations come first. Even if only a part of the records is committed, no returning log is then truncated.
  const registrations = brokers.map(broker => {
    const { missing, wiped } = earlierDirectoriesOf(broker)
    const earlier = { missing: [], wiped: [...new Set([...wiped, ...missing])].slice(-WIPED_MAX) }
    return brokerRecord(
      { ...broker, features: withEarlierDirectories(broker, earlier) },
      image.features.metadataVersion,
    )
  })
  const isBack = (broker: BrokerRegistration) =>
    broker.directories.some(id => earlierDirectoriesOf(broker).wiped.includes(id))
  const time = brokers.every(isBack) ? null : String(context.clock.wallTime())
  const mark = configRecord(ResourceType.BROKER, '', WIPED_OPTION, time)
  const message =
    'no broker has a log directory that the cluster knows, so the brokers were wiped: their partitions go on without ' +
    'the earlier records. If volumes are only not mounted, stop all brokers, and start them with those volumes'
  const note: Notable = { level: 'warn', message, partitions: names.length, names: named(names) }
  return { records: [...registrations, mark, ...changes], notes: [note] }
}

/**
 * Whether a broker that has lost its directories still lacks their data. It does not if it has since copied all its
 * replicas from other brokers: then its disk was simply replaced.
 */
function isWithoutData(image: MetadataImage, broker: BrokerRegistration): boolean {
  const assigned = assignedDirectories(image, broker.id)
  return assigned.size === 0 || earlierDirectoriesOf(broker).missing.some(id => assigned.has(id))
}

/** Whether all replicas of a partition are on registered brokers, but none is in one of their directories. */
function isOrphaned({ cluster }: MetadataImage, partition: PartitionImage): boolean {
  const isElsewhere = (id: number): boolean =>
    cluster.broker(id)?.directories.includes(directoryOfReplica(partition, id)) === false
  return partition.replicas.every(isElsewhere) && partition.replicas.some(id => isDirectoryGone(cluster, partition, id))
}

/** The directories to which the metadata assigns the replicas of a broker. */
function assignedDirectories({ topics }: MetadataImage, brokerId: number): ReadonlySet<string> {
  const ids = new Set<string>()
  for (const topic of topics.all()) {
    for (const partition of topic.partitions) ids.add(directoryOfReplica(partition, brokerId))
  }
  return new Set([...ids].filter(id => !isReservedDirectoryId(id)))
}
