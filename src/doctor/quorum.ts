/** The state of the controllers, and the only clock that a cluster shows without a write: the active controller's. */
import { ErrorCode, errorName } from '#protocol/errors.js'
import { DescribeQuorum, type DescribeQuorumResponse } from '#protocol/messages/describe-quorum.js'
import type { ConfigMap } from '../config/layers.js'
import { PeerError } from '../peers/peer.js'
import type { Millis } from '../runtime/ports.js'
import type { Client } from './client.js'
import type { Link } from './connect.js'
import { type Finding, firstFew, listed, Skipped } from './finding.js'

type Replicas = DescribeQuorumResponse['topics'][number]['partitions'][number]['currentVoters']

export interface Quorum {
  readonly leaderId: number
  readonly voters: Replicas
  readonly observers: Replicas
  /** The leader reports its current time as that of its last fetch. */
  readonly leaderTime: Millis
  /** How far this machine's clock is ahead at least; negative if it is behind. */
  readonly aheadMs: Millis
}

const VOTER_LAG_MS_MAX = 10_000
const CLOCK_DIFFERENCE_MS_MAX = 5000

export async function readQuorum({ peer }: Link, client: Client): Promise<Quorum | Finding> {
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  const sentAt = client.wallTime()
  let response: DescribeQuorumResponse
  try {
    response = await peer.send(DescribeQuorum, 1, { topics })
  } catch (error) {
    if (error instanceof PeerError) return noController(error.message)
    throw error
  }
  const receivedAt = client.wallTime()
  const partition = response.topics[0]?.partitions[0]
  const errorCode = response.errorCode || (partition?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR)
  if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) {
    throw new Skipped('needs the permission Describe on the cluster')
  }
  if (errorCode !== ErrorCode.NONE) return noController(errorName(errorCode))
  const { leaderId, currentVoters: voters, observers } = partition!
  const leaderTime = voters.find(({ replicaId }) => replicaId === leaderId)?.lastFetchTimestamp ?? -1
  if (leaderTime < 0) throw new Skipped('the active controller does not report times')
  // The leader read its clock between the request and the response, so a slow response does not count as clock skew.
  const aheadMs = Math.min(Math.max(leaderTime, sentAt), receivedAt) - leaderTime
  return { leaderId, voters, observers, leaderTime, aheadMs }
}

function noController(reason: string): Finding {
  return {
    id: 'no-controller',
    severity: 'error',
    problem: `No active controller responds (${reason}). Topics cannot be created, and failed leaders are not replaced.`,
    fix:
      'Start more than half of the voters. All nodes must reach them at the addresses in controller.quorum.voters ' +
      'or controller.quorum.bootstrap.servers. If their disks are gone, see "A lost quorum" in docs/operations.md.',
  }
}

export function* voterFindings({ voters, observers, leaderTime }: Quorum): Generator<Finding> {
  // The leader takes a node with a voter's id and another directory for an observer.
  const replaced = voters.filter(voter =>
    observers.some(
      ({ replicaId, replicaDirectoryId, lastFetchTimestamp: fetched = -1 }) =>
        replicaId === voter.replicaId &&
        replicaDirectoryId !== voter.replicaDirectoryId &&
        fetched > Math.max(voter.lastFetchTimestamp ?? -1, leaderTime - VOTER_LAG_MS_MAX),
    ),
  )
  if (replaced.length > 0) {
    const ids = replaced.map(({ replicaId }) => replicaId)
    yield {
      id: 'voter-replaced',
      severity: 'warning',
      problem: `Of ${voters.length} voters, these run with a new disk, which has no vote: ${listed(ids)}.`,
      fix: 'Give the vote of the old disk to the new one:',
      commands: firstFew(ids).map(id => `ottla cluster add-voter ${id}`),
    }
  }
  // Under a new leader, a voter has no caught-up timestamp yet, so the time of its last fetch counts.
  const behind = voters
    .filter(voter => !replaced.includes(voter))
    .filter(
      ({ lastCaughtUpTimestamp: caughtUp = -1, lastFetchTimestamp: fetched = -1 }) =>
        leaderTime - (caughtUp < 0 ? fetched : caughtUp) > VOTER_LAG_MS_MAX,
    )
  if (behind.length === 0) return
  yield {
    id: 'voter-behind',
    severity: 'warning',
    problem: `Of ${voters.length} voters, these do not follow the active controller: ${listed(behind.map(one => one.replicaId))}.`,
    fix:
      'Start them. If they run, check their controller.quorum.voters or controller.quorum.bootstrap.servers. If one ' +
      'is gone for good:',
    commands: firstFew(behind).map(({ replicaId }) => `ottla cluster remove ${replicaId}`),
  }
}

export function* clockFindings({ leaderId, aheadMs }: Quorum, broker: ConfigMap): Generator<Finding> {
  const differenceMs = Math.abs(aheadMs)
  if (differenceMs <= CLOCK_DIFFERENCE_MS_MAX) return
  const limit = `log.message.timestamp.${aheadMs > 0 ? 'after' : 'before'}.max.ms`
  const isRejected =
    differenceMs > Number(broker.get(limit)) && broker.get('log.message.timestamp.type') !== 'LogAppendTime'
  const effect = isRejected
    ? `That exceeds ${limit}, so records are rejected with INVALID_TIMESTAMP.`
    : 'That shifts retention, searches by time and the expiry of tokens.'
  const difference = `${Math.round(differenceMs / 1000)} s ${aheadMs > 0 ? 'ahead of' : 'behind'}`
  yield {
    id: 'clock',
    severity: isRejected ? 'error' : 'warning',
    problem: `The clock of this machine is ${difference} that of node ${leaderId}. ${effect}`,
    fix: "Synchronize both clocks (timedatectl set-ntp true). To use the broker's time instead, set on topics:",
    settings: { 'message.timestamp.type': 'LogAppendTime' },
  }
}
