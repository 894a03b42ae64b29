import type { LogEnd } from '#protocol/ottla/log-ends-tag.js'
import { type MetadataImage, NO_LEADER } from '../../metadata/image.js'
import type { Millis } from '../../runtime/ports.js'

/** A broker's report on its replica of a partition that has no leader. */
export interface ReplicaReport {
  readonly brokerEpoch: number
  /** The directory that holds the replica now. The metadata may still name another directory. */
  readonly directoryId: string
  /** Where the replica's log ends. Null if the broker cannot report this, as with Apache Kafka. */
  readonly log: LogEnd | null
}

export interface ReportedLog extends LogEnd {
  readonly replica: number
}

/** The replica reports for one leaderless partition in one leader epoch. */
export interface PartitionReports {
  readonly topicId: string
  readonly partitionId: number
  readonly leaderEpoch: number
  /** When the last new report arrived, or a replica's broker was unfenced. Repeated reports do not count. */
  changedAt: Millis
  /** The epoch with which each broker has restarted the wait. A process counts once, however often it is unfenced. */
  readonly awaited: Map<number, number>
  /** The controller has logged that it cannot elect a leader. */
  isLogged: boolean
  readonly byBroker: Map<number, ReplicaReport>
}

/** Holds the latest report on each replica, in memory. Brokers send their reports again to a new controller. */
export class ReplicaReports {
  readonly #image: MetadataImage
  readonly #partitions = new Map<string, PartitionReports>()

  constructor(image: MetadataImage) {
    this.#image = image
  }

  /** Returns a partition's replica reports for its current leader epoch. */
  get(topicId: string, partitionId: number): PartitionReports | undefined {
    const reports = this.#partitions.get(`${topicId}:${partitionId}`)
    return reports !== undefined && this.#isCurrent(reports) ? reports : undefined
  }

  /** Stores a report. Returns false if it is outdated, or the broker has no such replica. */
  add(topicId: string, partitionId: number, brokerId: number, report: ReplicaReport, now: Millis): boolean {
    const partition = this.#image.topics.partitionById(topicId, partitionId)
    if (partition?.leader !== NO_LEADER || !partition.replicas.includes(brokerId)) return false
    const { leaderEpoch } = partition
    if (report.log !== null && report.log.leaderEpoch !== leaderEpoch) return false
    let reports = this.get(topicId, partitionId)
    if (reports === undefined) {
      reports = {
        topicId,
        partitionId,
        leaderEpoch,
        changedAt: now,
        isLogged: false,
        awaited: new Map(),
        byBroker: new Map(),
      }
      this.#partitions.set(`${topicId}:${partitionId}`, reports)
    }
    if (reports.byBroker.get(brokerId)?.brokerEpoch !== report.brokerEpoch) reports.changedAt = now
    reports.byBroker.set(brokerId, report)
    return true
  }

  /** Restarts the wait for reports when a broker is unfenced, because it can report its logs only from then on. */
  awaitBroker(brokerId: number, epoch: number, now: Millis): void {
    for (const reports of this.#partitions.values()) {
      const partition = this.#image.topics.partitionById(reports.topicId, reports.partitionId)
      if (!partition?.replicas.includes(brokerId) || reports.awaited.get(brokerId) === epoch) continue
      reports.awaited.set(brokerId, epoch)
      reports.changedAt = now
    }
  }

  /** Forgets the partitions that have got a leader or were deleted. */
  sweep(): void {
    for (const [key, reports] of this.#partitions) if (!this.#isCurrent(reports)) this.#partitions.delete(key)
  }

  #isCurrent({ topicId, partitionId, leaderEpoch }: PartitionReports): boolean {
    return this.#image.topics.partitionById(topicId, partitionId)?.leaderEpoch === leaderEpoch
  }
}
