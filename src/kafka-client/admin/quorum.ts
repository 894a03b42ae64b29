import { ErrorCode } from '#protocol/errors.js'
import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { LINK_SCOPE_TAG, type LinkReport } from '#protocol/ottla/voter-links-tag.js'
import { type ResponseOutputOf, ZERO_UUID } from '#protocol/schema.js'
import { sortedBy } from '../../base/lists.js'
import { poll } from '../../base/retry.js'
import { readLinkReport } from '../../metadata/voter-links.js'
import type { RaftEndpoint } from '../../metadata/voters.js'
import type { Client } from '../client.js'
import { checked, refusal } from '../failure.js'

/** A voter or an observer. A node whose disk was replaced can be both, with different directory ids. */
export interface QuorumMember {
  readonly node: number
  /** The id of the node's metadata directory. Null for the voters of a static quorum. */
  readonly directoryId: string | null
  readonly isVoter: boolean
  /** The controller endpoints of a voter. Empty for an observer. */
  readonly endpoints: readonly RaftEndpoint[]
}

export interface WatchedMember extends QuorumMember {
  /** Whether the node has caught up with the leader since `watchQuorum` began. */
  readonly isCaughtUp: boolean
  /** Whether the node has fetched from the leader since `watchQuorum` began. */
  readonly isRunning: boolean
  /** The member's log end offset, or -1 if the leader does not know it. */
  readonly end: number
}

export interface WatchedQuorum {
  readonly leader: number
  readonly epoch: number
  /** Whether the voters are those of controller.quorum.voters (kraft.version 0). */
  readonly isStatic: boolean
  readonly members: readonly WatchedMember[]
}

type Response = ResponseOutputOf<typeof DescribeQuorum>

export const QUORUM_REQUEST = { topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }] }
export const LINKS_REQUEST = { ...QUORUM_REQUEST, ...LINK_SCOPE_TAG.write('all') }

/** A node counts as down after this time without a fetch. A running node fetches at least every 500 ms. */
const SILENCE_MS = 2500
const WATCH_PAUSE_MS = 50

/** Describes the quorum, with the voters before the observers. A value that the leader does not know is null. */
export async function describeQuorum(client: Client) {
  const { leader, epoch, highWatermark, isStatic, time, end, replicas } = await client.retrying(async () =>
    parseQuorum(await client.toAny(DescribeQuorum, QUORUM_REQUEST)),
  )
  const nodes = replicas.map(({ member, isLeader, logEndOffset, lastFetchTimestamp }) => ({
    node: member.node,
    role: isLeader ? 'leader' : member.isVoter ? 'follower' : 'observer',
    lag: logEndOffset < 0 ? null : end - logEndOffset,
    end: logEndOffset < 0 ? null : logEndOffset,
    sinceFetchMs: lastFetchTimestamp < 0 ? null : Math.max(time - lastFetchTimestamp, 0),
    directoryId: member.directoryId,
    endpoints: member.endpoints,
  }))
  return { leader, epoch, highWatermark, isStatic, nodes }
}

/**
 * Finds out which nodes follow the leader now. One description cannot tell: a node that has just died has no lag and a
 * recent fetch. So this function waits for the next fetch of each node, which usually takes up to half a second.
 */
export async function watchQuorum(ask: () => Promise<Response>): Promise<WatchedQuorum> {
  const first = parseQuorum(await ask())
  let last = first
  await poll(SILENCE_MS, WATCH_PAUSE_MS, async () => {
    last = parseQuorum(await ask())
    if (last.epoch !== first.epoch) throw refusal({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }, 'the quorum')
    return last.replicas.every(({ isLeader, lastFetchTimestamp, lastCaughtUpTimestamp }) => {
      // Keep waiting for a voter that has never fetched (-1), because the leader may have just been elected.
      const isSilent = lastFetchTimestamp >= 0 && last.time - lastFetchTimestamp > SILENCE_MS
      return isLeader || isSilent || lastCaughtUpTimestamp > first.time
    })
  })
  const members = last.replicas.map(
    ({ member, isLeader, logEndOffset, lastFetchTimestamp, lastCaughtUpTimestamp }) => ({
      ...member,
      end: logEndOffset,
      isCaughtUp: isLeader || lastCaughtUpTimestamp > first.time,
      isRunning: isLeader || lastFetchTimestamp > first.time,
    }),
  )
  return { leader: last.leader, epoch: last.epoch, isStatic: last.isStatic, members }
}

/** Like `watchQuorum`, through any broker, with retries. */
export function currentQuorum(client: Client): Promise<WatchedQuorum> {
  return client.retrying(() => watchQuorum(() => client.toAny(DescribeQuorum, QUORUM_REQUEST)))
}

/** Parses the report on which voters can reach each other. Throws a retriable error if the leader changed. */
export function readLinks(response: Response, { epoch }: WatchedQuorum): LinkReport {
  if (parseQuorum(response).epoch !== epoch)
    throw refusal({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }, 'the quorum')
  return readLinkReport(response)
}

export function votersOf({ members }: WatchedQuorum): WatchedMember[] {
  return members.filter(({ isVoter }) => isVoter)
}

export function majorityOf(voterCount: number): number {
  return Math.floor(voterCount / 2) + 1
}

export function parseQuorum(response: Response) {
  const partition = checked(checked(response, 'the quorum').topics[0]!.partitions[0]!, 'the quorum')
  const { leaderId: leader, leaderEpoch: epoch, highWatermark, currentVoters, observers } = partition
  const replicas = [currentVoters, observers].flatMap(some =>
    sortedBy(some, ({ replicaId }) => replicaId).map(replica => {
      const { replicaId: node, replicaDirectoryId } = replica
      const isVoter = some === currentVoters
      const endpoints = (isVoter && response.nodes.find(({ nodeId }) => nodeId === node)?.listeners) || []
      const directoryId = replicaDirectoryId === ZERO_UUID ? null : replicaDirectoryId
      const member: QuorumMember = { node, directoryId, isVoter, endpoints }
      return { ...replica, member, isLeader: isVoter && node === leader }
    }),
  )
  const own = replicas.find(({ isLeader }) => isLeader)
  // A leader that has removed itself from the voters is about to resign.
  if (own === undefined) throw refusal({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }, 'the quorum')
  // In the leader's own entry, `lastFetchTimestamp` is the leader's current time.
  const { logEndOffset: end, lastFetchTimestamp: time, member } = own
  return { leader, epoch, highWatermark, isStatic: member.directoryId === null, time, end, replicas }
}
