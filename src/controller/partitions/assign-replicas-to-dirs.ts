import { ApiError, ErrorCode } from '#protocol/errors.js'
import type {
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
} from '#protocol/messages/assign-replicas-to-dirs.js'
import { canSpareReplica, demotionIn } from '../../metadata/demotion.js'
import { DirectoryId, isOnlineDirectory } from '../../metadata/directory-id.js'
import { NO_LEADER, type PartitionImage, type TopicImage } from '../../metadata/image.js'
import { metadataAllows } from '../../metadata/metadata-version.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { reportsLogEnds } from '../../metadata/registration/recovery-features.js'
import { directoryOfReplica, hasOnlineReplica, isActiveBroker, isDirectoryGone } from '../cluster-view.js'
import type { Command, ControllerContext } from '../command.js'
import { minIsrOfLeaders } from '../health/demoted-partitions.js'
import { checkBrokerEpoch } from '../nodes/register-broker.js'
import { type SequentialChanges, sequentialChanges } from './partition-changer.js'

/**
 * Records the log directory of each of a broker's replicas. A replica in an offline directory then leaves its ISR.
 *
 * An Ottla broker gives up a replica by assigning it to the LOST directory. Unlike Kafka, this controller refuses that
 * for the last replica that could lead, and for a follower that `min.insync.replicas` needs, because several brokers
 * may give up their replicas at the same time.
 */
export function assignReplicasToDirs(request: AssignReplicasToDirsRequest): Command<AssignReplicasToDirsResponse> {
  return context => {
    const { brokerId, brokerEpoch } = request
    if (!metadataAllows(context.image.features.metadataVersion, 'directoryAssignment')) {
      throw new ApiError(ErrorCode.UNSUPPORTED_VERSION, 'Directory assignment is not supported yet.')
    }
    checkBrokerEpoch(context, brokerId, brokerEpoch)
    const assigner = new Assigner(context, brokerId)
    const directories = request.directories.map(({ id, topics }) => ({
      id,
      topics: topics.map(({ topicId, partitions }) => ({
        topicId,
        partitions: partitions.map(({ partitionIndex }) => ({
          partitionIndex,
          errorCode: assigner.assign(id, topicId, partitionIndex),
        })),
      })),
    }))
    return { records: assigner.finish(), response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, directories } }
  }
}

interface Offline {
  readonly topic: TopicImage
  readonly partitionId: number
}

/** Collects the records of one request. */
class Assigner {
  readonly #context: ControllerContext
  readonly #brokerId: number
  readonly #changes: SequentialChanges
  readonly #records: MetadataRecord[] = []
  /** Replicas in offline directories, by topic and partition. The last assignment of a replica wins. */
  readonly #offline = new Map<string, Offline>()

  constructor(context: ControllerContext, brokerId: number) {
    this.#context = context
    this.#brokerId = brokerId
    this.#changes = sequentialChanges(context)
  }

  assign(directory: string, topicId: string, partitionId: number): ErrorCode {
    const { topics, cluster } = this.#context.image
    const topic = topics.byId(topicId)
    if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID
    const partition = this.#changes.partition(topic, partitionId)
    if (partition === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    if (!partition.replicas.includes(this.#brokerId)) return ErrorCode.NOT_LEADER_OR_FOLLOWER
    if (directory === DirectoryId.LOST && this.#isNeeded(topic, partition))
      return ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE
    const refusal = this.#keepOldDirectory(topicId, partitionId, directory)
    if (refusal !== ErrorCode.NONE) return refusal
    const directories = new Map([[this.#brokerId, directory]])
    const record = this.#changes.change(topic, partitionId, { target: { directories }, election: 'online' })
    if (record !== null) this.#records.push(record)
    const key = `${topicId}:${partitionId}`
    this.#offline.delete(key)
    if (!isOnlineDirectory(directory, cluster.broker(this.#brokerId)!.directories)) {
      this.#offline.set(key, { topic, partitionId })
    }
    return ErrorCode.NONE
  }

  /**
   * Refuses to overwrite the id of a replica's lost directory too early. After losing a disk, the broker re-creates the
   * replica empty in another directory. The old id is then the only evidence that the lost disk may hold committed
   * records, which matters if the partition needs a new leader. So the id may change only once the current leader is
   * known to be alive: it must have replayed the broker's new registration.
   */
  #keepOldDirectory(topicId: string, partitionId: number, directoryId: string): ErrorCode {
    const { image, sessions, reports, now } = this.#context
    const broker = image.cluster.broker(this.#brokerId)!
    const partition = image.topics.partitionById(topicId, partitionId)!
    const { leader, isr, elr } = partition
    const isEligible = isr.includes(broker.id) || elr.includes(broker.id)
    if (isEligible || !isDirectoryGone(image.cluster, partition, broker.id)) return ErrorCode.NONE
    const isReporting = reportsLogEnds(broker)
    if (leader === NO_LEADER) {
      if (!isReporting)
        reports.add(topicId, partitionId, broker.id, { brokerEpoch: broker.epoch, directoryId, log: null }, now)
      // Refuse the assignment while there is no leader. The broker retries when the partition changes.
      return ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE
    }
    const isLeaderAlive = (sessions.get(leader)?.metadataOffset ?? -1) >= broker.epoch
    // Until the leader proves to be alive, refuse the assignment. Make an exception for brokers without unclean
    // recovery, such as Kafka's, which would log an error for each refused replica.
    return isLeaderAlive || !isReporting ? ErrorCode.NONE : ErrorCode.LEADER_NOT_AVAILABLE
  }

  #isNeeded(topic: TopicImage, partition: PartitionImage): boolean {
    const { cluster } = this.#context.image
    const { isr, leader, replicas } = partition
    const brokerId = this.#brokerId
    if (!isr.includes(brokerId)) return false
    const canTakeOver = (id: number): boolean =>
      id !== brokerId && isActiveBroker(cluster, id) && hasOnlineReplica(cluster, partition, id)
    if (!isr.some(canTakeOver)) return true

    // A request that is repeated must succeed again, or its broker would believe that it still leads.
    const isRepeated = directoryOfReplica(partition, brokerId) === DirectoryId.LOST
    if (leader === brokerId || isRepeated || !reportsLogEnds(cluster.broker(brokerId)!)) return false
    return isr.length <= Math.min(minIsrOfLeaders(this.#context, topic.name), replicas.length)
  }

  /** Returns the assignment records, followed by the records that remove offline replicas from their ISRs. */
  finish(): readonly MetadataRecord[] {
    const { cluster } = this.#context.image
    const isActive = (id: number): boolean => id !== this.#brokerId && isActiveBroker(cluster, id)
    const isDemoted = demotionIn(this.#context.image)?.brokerId === this.#brokerId
    for (const { topic, partitionId } of this.#offline.values()) {
      const partition = this.#changes.partition(topic, partitionId)!
      const isr = partition.isr.filter(replica => replica !== this.#brokerId)
      // A demoted leader can still copy records, so it stays in an ISR that needs it.
      const stays =
        isDemoted &&
        partition.leader === this.#brokerId &&
        !canSpareReplica(isr.length, minIsrOfLeaders(this.#context, topic.name))
      const record = this.#changes.change(topic, partitionId, { target: stays ? {} : { isr }, isActive })
      if (record !== null) this.#records.push(record)
    }
    return this.#records
  }
}
