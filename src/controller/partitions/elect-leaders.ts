import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { ElectLeadersRequest, ElectLeadersResponse } from '#protocol/messages/elect-leaders.js'
import { javaHash, timelineMapOrder } from '../../base/java-order.js'
import { NO_LEADER, type PartitionImage } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { allowsUncleanElection } from '../cluster-view.js'
import { type Command, type ControllerContext, type ItemError, itemError, NO_ERROR } from '../command.js'
import { shownTopicName } from '../topic-name.js'
import type { ElectionType } from './partition-change.js'
import { type PartitionChanger, partitionChanger } from './partition-changer.js'
import { type AwaitedMove, afterMoves } from './planned-moves.js'

/** The most elections in one pass of `balanceLeaders`. If more are needed, the next pass follows at once. */
const BALANCE_ELECTIONS_MAX = 1000

const NOT_AVAILABLE = itemError(ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE, 'The preferred leader was not available.')

/**
 * Elects leaders on demand: preferred leaders (type 0), or unclean leaders for partitions without one (type 1). A
 * request for all partitions omits those that need no election from the response. The response waits for hand-overs.
 */
export function electLeaders(request: ElectLeadersRequest): Command<ElectLeadersResponse> {
  return context => {
    const { electionType, topicPartitions } = request
    // As in Kafka, an empty request succeeds with any election type.
    const election = topicPartitions?.length === 0 ? 'preferred' : parseElectionType(electionType)

    const change = partitionChanger(context)
    const records: MetadataRecord[] = []
    const awaited: AwaitedMove[] = []
    const elect = (topic: string, partitionId: number): { partitionId: number } & ItemError => {
      const error = electOne(context, change, election, topic, partitionId, records)
      const result = { partitionId, ...error }
      const topicId = error === NOT_AVAILABLE ? context.image.topics.byName(topic)!.id : null
      const settle = (partition: PartitionImage | undefined): void => {
        if (partition !== undefined && hasPreferredLeader(partition)) Object.assign(result, NO_ERROR)
      }
      if (topicId !== null && context.moves.isWaiting(topicId, partitionId))
        awaited.push({ topicId, partitionId, settle })
      return result
    }

    let replicaElectionResults: ElectLeadersResponse['replicaElectionResults']
    if (topicPartitions !== null) {
      replicaElectionResults = topicPartitions.map(({ topic, partitions }) => ({
        topic,
        partitionResult: partitions.map(partition => elect(topic, partition)),
      }))
    } else {
      const { topics } = context.image
      const names = [...topics.all()].map(topic => topic.name)
      replicaElectionResults = timelineMapOrder(names, javaHash).map(topic => ({
        topic,
        partitionResult: [...topics.byName(topic)!.partitions.keys()]
          .map(partition => elect(topic, partition))
          .filter(result => result.errorCode !== ErrorCode.ELECTION_NOT_NEEDED),
      }))
    }

    const response = { throttleTimeMs: 0, errorCode: ErrorCode.NONE, replicaElectionResults }
    return afterMoves({ records, response }, awaited)
  }
}

function parseElectionType(type: number): ElectionType {
  if (type === 0) return 'preferred'
  if (type === 1) return 'forced'
  throw new ApiError(ErrorCode.INVALID_REQUEST, `Unknown election type ${type}`)
}

function electOne(
  { image }: ControllerContext,
  change: PartitionChanger,
  election: ElectionType,
  topicName: string,
  partitionId: number,
  records: MetadataRecord[],
): ItemError {
  const topic = image.topics.byName(topicName)
  if (topic === undefined) {
    return itemError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `No such topic as ${shownTopicName(topicName)}`)
  }

  const partition = topic.partitions[partitionId]
  if (partition === undefined) {
    return itemError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `No such partition as ${topicName}-${partitionId}`)
  }

  const needless = election === 'preferred' ? hasPreferredLeader(partition) : partition.leader !== NO_LEADER
  if (needless) {
    return itemError(ErrorCode.ELECTION_NOT_NEEDED, 'Leader election not needed for topic partition.')
  }

  const record = change(topic, partitionId, { target: {}, election })
  if (record !== null) {
    records.push(record)
    return NO_ERROR
  }
  return election === 'preferred'
    ? NOT_AVAILABLE
    : itemError(ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE, 'Eligible topic partition leaders are not available.')
}

function hasPreferredLeader(partition: PartitionImage): boolean {
  return partition.leader === partition.replicas[0]
}

/** Elects the preferred replica as leader wherever it is in sync. The response is true if more elections are needed. */
export const balanceLeaders: Command<boolean> = context => {
  const change = partitionChanger(context)
  const records: MetadataRecord[] = []
  for (const topic of context.image.topics.all()) {
    for (const [partitionId, partition] of topic.partitions.entries()) {
      if (hasPreferredLeader(partition)) continue
      if (records.length === BALANCE_ELECTIONS_MAX) return { records, response: true }
      const record = change(topic, partitionId, { target: {}, election: 'preferred' })
      if (record !== null) records.push(record)
    }
  }
  return { records, response: false }
}

/** Elects unclean leaders for partitions without a leader, if their topic allows that. */
export const electUncleanLeaders: Command<void> = context => {
  const change = partitionChanger(context)
  const records: MetadataRecord[] = []
  for (const topic of context.image.topics.all()) {
    for (const [partitionId, partition] of topic.partitions.entries()) {
      if (partition.leader !== NO_LEADER || !allowsUncleanElection(context, topic.name)) continue
      const record = change(topic, partitionId, { target: {}, election: 'unclean' })
      if (record !== null) records.push(record)
    }
  }
  return { records, response: undefined }
}
