import { demotionIn } from '../../metadata/demotion.js'
import { NO_LEADER, type PartitionImage, type TopicImage } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { handsOver } from '../../metadata/registration/hand-over-feature.js'
import { changedPartition, NO_LEADER_CHANGE } from '../../metadata/state/partition-state.js'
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
import {
  changePartition,
  type ElectionType,
  type PartitionChangeInput,
  type PartitionTarget,
} from './partition-change.js'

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
 * because it caches the options of the last topic. The record leaves out a move that needs a hand-over first.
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
    return changeOrPlan(context, {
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

/**
 * Builds the record of a change, unless it replaces a leader that could stay and has not handed over. Then the move is
 * planned (see PlannedMoves), and the record has only the part of the change that keeps the leader.
 */
function changeOrPlan(context: ControllerContext, input: PartitionChangeInput): MetadataRecord | null {
  const { topicId, partitionId, partition, target, election } = input
  const { leader } = partition
  const record = changePartition(input)
  const successorId = leaderIn(record, partition)
  if (successorId === leader || !input.isAcceptableLeader(leader)) return record
  if (!handsOver(context.image.cluster.broker(leader))) return record

  // A cancellation has no such part, because it removes the leader's replica itself.
  const keeping = changePartition({ ...input, election: 'online', keepsReassignment: true })
  const isDivisible = leaderIn(keeping, partition) === leader
  // A replica outside the ISR is elected only if the user has accepted the loss.
  if (!(isDivisible ? (target.isr ?? partition.isr) : partition.isr).includes(successorId)) return record

  const move = { topicId, partition: partitionId, successorId }
  if (context.moves.admit(context, move, partition, { target: isDivisible ? {} : target, election })) return record
  return isDivisible ? keeping : null
}

function leaderIn(record: MetadataRecord | null, { leader }: PartitionImage): number {
  const changed = record?.type === 'PartitionChangeRecord' ? record.value.leader : NO_LEADER_CHANGE
  return changed === NO_LEADER_CHANGE ? leader : changed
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
