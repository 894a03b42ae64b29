import type { LogDirectory } from '#storage/directory/log-directory.js'
import { directoryOfReplica, isDirectoryGone } from '../controller/cluster-view.js'
import { DirectoryId } from '../metadata/directory-id.js'
import type { MetadataImage, PartitionImage } from '../metadata/image.js'
import { metadataAllows } from '../metadata/metadata-version.js'
import type { ControllerChannel } from '../peers/controller-channel.js'
import type { Clock, Millis, Network } from '../runtime/ports.js'
import type { FetcherParts } from './follower/fetcher.js'
import { FetcherManager } from './follower/fetcher-manager.js'
import type { Hooks } from './hooks.js'
import type { Partition } from './partition/partition.js'
import { ReplicationQuota } from './replication-quota.js'
import { DirectoryReporter } from './reports/directory-reporter.js'
import { IsrManager } from './reports/isr-manager.js'

export interface ClusterReplicationParts extends Omit<FetcherParts, 'network' | 'quota' | 'brokerEpoch' | 'versions'> {
  readonly cluster: ClusterLink
  readonly image: () => MetadataImage | null
}

/** The target directory of a moving replica, kept so that it can be reported to the controller again. */
interface Announcement {
  readonly directory: LogDirectory
  done: (() => void) | undefined
  /** The number of its reports that have no outcome yet. */
  reports: number
}

/** The pause before the target of a move is reported again, if the report was refused or replaced. */
const REPEAT_MS: Millis = 1000

/** Replication with other brokers: fetching as a follower, ISR changes as a leader, and directory assignments. */
export class ClusterReplication {
  readonly fetchers: FetcherManager
  readonly isrManager: IsrManager
  readonly #hooks: Hooks
  readonly #reporter: DirectoryReporter
  readonly #announcements = new WeakMap<Partition, Announcement>()
  readonly #nodeId: number
  readonly #clock: Clock
  readonly #image: () => MetadataImage | null
  #isClosed = false

  constructor(parts: ClusterReplicationParts) {
    const { cluster, config, image } = parts
    this.#image = image
    this.#hooks = parts.hooks
    const { nodeId, clock, logger, turn } = parts
    this.#nodeId = nodeId
    this.#clock = clock
    const { controller, brokerEpoch, network, interBrokerListener } = cluster
    const quota = new ReplicationQuota({
      bytesPerSecondMax: () => config.followerBytesPerSecondMax,
      windowCount: config.quotaWindowCount,
      windowMs: config.quotaWindowMs,
    })
    const byLevel: ReturnType<typeof fetchVersionsOf>[] = []
    const versions = (level = image()?.features.metadataVersion ?? 0) => (byLevel[level] ??= fetchVersionsOf(level))
    this.fetchers = new FetcherManager({ ...parts, network, quota, brokerEpoch, interBrokerListener, versions })
    const onSettled = (): void => turn.request()
    this.isrManager = new IsrManager({ nodeId, brokerEpoch, controller, clock, logger, onSettled })
    this.#reporter = new DirectoryReporter({ nodeId, brokerEpoch, controller, clock, logger })
  }

  /** Makes replicas fetch from their current leader, except those that are paused because their disk is stalled. */
  follow(partitions: readonly Partition[], image: MetadataImage): void {
    // Skip a resigned leader that the metadata still lists as leader, or it would fetch from itself.
    const waits = (partition: Partition): boolean =>
      this.#hooks.health.isPaused(partition) || (partition.leaderId === this.#nodeId && !partition.isLeader)
    this.fetchers.update(
      partitions.filter(partition => !waits(partition)),
      image,
    )
  }

  /**
   * Reports a replica's log directory to the controller. Calls `done` when the controller confirms, or at once if the
   * metadata version has no directory assignments. While the replica is handed over to other brokers because of a
   * stalled disk, the report is postponed: it would undo the hand-over.
   */
  reportDirectory(partition: Partition, directory: LogDirectory, done?: () => void): void {
    const announcement = { directory, done, reports: 0 }
    if (done !== undefined) this.#announcements.set(partition, announcement)
    if (!this.#hooks.health.isAway(partition)) this.#report(partition, announcement)
  }

  /** Assigns a replica to the LOST directory, which takes it out of the ISR. Tells `done` whether that was accepted. */
  reportLost({ topic, index }: Partition, done: (isAccepted: boolean) => void): void {
    this.#reporter.report({ topicId: topic.id, partition: index, directoryId: DirectoryId.LOST }, done)
  }

  /** Undoes `reportLost`: assigns a replica to its directory, or to the target of its move. */
  reportFound(partition: Partition, done: () => void): void {
    const announced = this.#announcements.get(partition)
    const isMoving = announced !== undefined && announced.directory === partition.future?.directory
    const current = { directory: partition.directory, done: undefined, reports: 0 }
    this.#report(partition, isMoving ? announced : current, done)
    partition.onConfirmed()
  }

  /** Sends a replica's directory to the controller. Calls `onEnd` when the report is accepted, refused or replaced. */
  #report(partition: Partition, announcement: Announcement, onEnd?: () => void): void {
    const { topic, index } = partition
    announcement.reports++
    const end = (isKnown: boolean): void => {
      const { done } = announcement
      announcement.reports--
      onEnd?.()
      if (!isKnown) {
        if (done !== undefined) this.#repeatLater(partition, announcement)
        return
      }
      announcement.done = undefined
      done?.()
    }
    const directoryId = announcement.directory.metaProperties?.directoryId ?? null
    const isTold = metadataAllows(this.#image()?.features.metadataVersion ?? 0, 'directoryAssignment')
    if (directoryId === null || !isTold) end(true)
    else this.#reporter.report({ topicId: topic.id, partition: index, directoryId }, end)
  }

  /** Repeats the report of a move's target, because the move cannot finish before the controller has accepted it. */
  #repeatLater(partition: Partition, announcement: Announcement): void {
    this.#clock.at(this.#clock.now() + REPEAT_MS, () => {
      if (this.#isClosed || partition.isRemoved || partition.isOffline) return
      const isCurrent =
        this.#announcements.get(partition) === announcement && partition.future?.directory === announcement.directory
      if (!isCurrent || announcement.done === undefined || announcement.reports > 0) return
      if (this.#hooks.health.isAway(partition)) this.#repeatLater(partition, announcement)
      else this.#report(partition, announcement)
    })
  }

  /**
   * Reports a replica's log directory to the controller if the metadata lists a different directory. That happens when
   * the replica was removed and added again, or when an earlier report was refused because the partition had no leader.
   */
  expectDirectory(partition: Partition, image: PartitionImage): void {
    const { directory, future, isOffline } = partition
    if (isOffline) return
    const assigned = directoryOfReplica(image, this.#nodeId)
    if (directory.metaProperties?.directoryId === assigned) return
    // Skip a replica that is being moved, because FutureReplicas reports it. But do report it if its assigned directory
    // is gone, because the controller may then have refused the report from FutureReplicas.
    if (future !== null && !isDirectoryGone(this.#image()!.cluster, image, this.#nodeId)) return
    const announced = this.#announcements.get(partition)
    if (announced === undefined || announced.directory !== future?.directory) this.reportDirectory(partition, directory)
    else this.reportDirectory(partition, announced.directory, announced.done)
  }

  close(): void {
    this.#isClosed = true
    this.fetchers.close()
    this.isrManager.close()
    this.#reporter.close()
  }
}

/** Pairs of a metadata.version level and the API version that all brokers at that level support. */
const FETCH_VERSIONS: readonly (readonly [number, number])[] = [
  [27, 18],
  [21, 17],
  [19, 16],
  [10, 15],
  [9, 14],
  [0, 13],
]
const LIST_OFFSETS_VERSIONS: readonly (readonly [number, number])[] = [
  [29, 11],
  [25, 10],
  [21, 9],
  [9, 8],
  [0, 7],
]

/** The versions of Fetch and ListOffsets that Kafka uses between brokers at a metadata.version. */
export function fetchVersionsOf(metadataVersion: number): { readonly fetch: number; readonly listOffsets: number } {
  const from = (table: readonly (readonly [number, number])[]): number =>
    table.find(([level]) => level <= metadataVersion)![1]
  return { fetch: from(FETCH_VERSIONS), listOffsets: from(LIST_OFFSETS_VERSIONS) }
}

/**
 * What replication needs to reach other brokers and the controller. The addresses of the brokers come with the metadata
 * (`onMetadata`).
 */
export interface ClusterLink {
  /** Opens the connections to leaders: one for each leader and fetcher. */
  readonly network: Network
  /** Sends AlterPartition and AssignReplicasToDirs to the controller. */
  readonly controller: ControllerChannel
  /** The epoch of this broker's registration. It is -1 before the registration, and then nothing is fetched. */
  readonly brokerEpoch: () => number
  /** The name of the inter-broker listener (`inter.broker.listener.name`), in upper case. */
  readonly interBrokerListener: string
}
