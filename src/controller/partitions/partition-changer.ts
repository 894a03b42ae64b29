import { demotionIn } from '../../metadata/demotion.js'
import { NO_LEADER, type PartitionImage, type TopicImage } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { changedPartition } from '../../metadata/state/partition-state.js'
import {
  allowsUncleanElection,
  defaultDirectory,
  effectiveMinIsr,
  hasOnlineReplica,
  isActiveBroker,
  isElrEnabled,
} from '../cluster-view.js'
import type { ControllerContext } from '../command.js'
import { UncleanRecovery } from '../recovery/unclean-recovery.js'
import { changePartition, type ElectionType, type PartitionTarget } from './partition-change.js'

export interface IntendedChange {
  readonly target: PartitionTarget
  /** The partition after earlier records of the same command; default: the partition in the image. */
  readonly partition?: PartitionImage
  /** Default: `unclean` if the topic allows it, otherwise `online`. */
  readonly election?: ElectionType
  /** Which brokers may lead; default: the active brokers of the image. */
  readonly isActive?: (brokerId: number) => boolean
  readonly uncleanShutdownReplicas?: readonly number[]
  readonly mayEmptyIsr?: boolean
}

export type PartitionChanger = (topic: TopicImage, partitionId: number, change: IntendedChange) => MetadataRecord | null

/**
 * Returns a function that builds the record for a partition change, or null if nothing changes. Call it topic by topic,
 * because it caches the options of the last topic.
 */
export function partitionChanger(context: ControllerContext): PartitionChanger {
  const { image } = context
  const { cluster } = image
  const elrEnabled = isElrEnabled(image)
  const { metadataVersion } = image.features
  const isActiveInImage = (brokerId: number): boolean => isActiveBroker(cluster, brokerId)
  const demotedId = demotionIn(image)?.brokerId

  let last: TopicImage | null = null
  let minIsr = 1
  let allowed: ElectionType = 'online'

  return (topic, partitionId, { target, election, isActive = isActiveInImage, uncleanShutdownReplicas, ...rest }) => {
    if (topic !== last) {
      last = topic
      minIsr = effectiveMinIsr(context, topic.name)
      allowed = allowsUncleanElection(context, topic.name) ? 'unclean' : 'online'
    }

    const partition = rest.partition ?? topic.partitions[partitionId]!
    const reports = partition.leader === NO_LEADER ? context.reports.get(topic.id, partitionId) : undefined
    return changePartition({
      topicId: topic.id,
      partitionId,
      partition,
      target,
      election: election === 'preferred' && partition.replicas[0] === demotedId ? 'online' : (election ?? allowed),
      isAcceptableLeader: replica => isActive(replica) && hasOnlineReplica(cluster, partition, replica),
      defaultDirectory: brokerId => defaultDirectory(cluster, brokerId),
      metadataVersion,
      minIsr,
      elrEnabled,
      mayEmptyIsr: rest.mayEmptyIsr === true,
      recovery: new UncleanRecovery(context, partition, reports, isActive),
      ...(uncleanShutdownReplicas === undefined ? {} : { uncleanShutdownReplicas }),
    })
  }
}

/** Changes partitions one after the other: each change starts from the result of the previous one. */
export interface SequentialChanges {
  /** The partition after all changes so far. */
  partition(topic: TopicImage, partitionId: number): PartitionImage | undefined
  /** Builds the record for an existing partition's next change; null if nothing changes. */
  readonly change: PartitionChanger
}

/** Creates a SequentialChanges, for commands that may change a partition more than once. */
export function sequentialChanges(context: ControllerContext): SequentialChanges {
  const changed = new Map<string, PartitionImage>()
  const change = partitionChanger(context)
  const partitionKey = (topic: TopicImage, partitionId: number): string => `${topic.id}:${partitionId}`
  const current = (topic: TopicImage, partitionId: number): PartitionImage | undefined =>
    changed.get(partitionKey(topic, partitionId)) ?? topic.partitions[partitionId]
  return {
    partition: current,
    change: (topic, partitionId, intended) => {
      const partition = current(topic, partitionId)!
      const record = change(topic, partitionId, { ...intended, partition })
      if (record?.type === 'PartitionChangeRecord') {
        changed.set(partitionKey(topic, partitionId), changedPartition(partition, record.value))
      }
      return record
    },
  }
}
