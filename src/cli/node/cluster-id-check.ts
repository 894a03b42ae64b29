/** Asks the controllers whether their cluster id matches the cluster id of this node. */

import { ErrorCode } from '#protocol/errors.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { Vote } from '#protocol/messages/vote.js'
import type { NodeConfig } from '../../config/broker-config.js'
import { UnsupportedVersionError, VersionedPeer } from '../../peers/versioned-peer.js'
import type { Address } from '../../runtime/host-addresses.js'
import type { Clock, Network } from '../../runtime/ports.js'
import { printable } from '../../runtime/text.js'

/** The timeout for connecting and for each request. */
const TIMEOUT_MS = 3000
/** The DescribeCluster timeout. It is long because a controller without a leader delays its response up to 10 s. */
const DESCRIBE_TIMEOUT_MS = 15_000
const CONTROLLER_ENDPOINTS = 2

/** A controller that belongs to another cluster. */
export interface Refusal {
  readonly address: string
  /** The controller's cluster id; null if the controller does not reveal it to this node. */
  readonly clusterId: string | null
}

export interface Answers {
  /** How many other controllers have the same cluster id as this node. */
  readonly accepting: number
  readonly refusals: readonly Refusal[]
}

/** Returns the static voters other than this node or, for a dynamic quorum, all quorum bootstrap servers. */
export function otherControllers({ nodeId, quorumVoters, quorumBootstrapServers }: NodeConfig): readonly Address[] {
  return quorumVoters.length > 0 ? quorumVoters.filter(voter => voter.nodeId !== nodeId) : quorumBootstrapServers
}

/**
 * Decides whether a majority of the controllers has accepted or refused this node's cluster id. If exactly half refuse,
 * only a node with empty directories (`isNew`) counts as refused. Otherwise, in a quorum of two, the voter that has the
 * data would exit just because the other came back with an empty disk and a different id.
 */
export function judgeAnswers(node: NodeConfig, answers: Answers, isNew: boolean): 'accepted' | 'refused' | 'open' {
  const { accepting, refusals } = answers
  const all = node.quorumVoters.length || node.quorumBootstrapServers.length
  const own = all - otherControllers(node).length
  if (accepting + own > all / 2) return 'accepted'
  return refusals.length > all / 2 || (isNew && refusals.length === all / 2) ? 'refused' : 'open'
}

/** Returns the most common cluster id among the refusing controllers; null if there is none, or a tie. */
export function prevailingId(refusals: readonly Refusal[]): string | null {
  const countOf = (id: string | null | undefined): number => refusals.filter(({ clusterId }) => clusterId === id).length
  const ids = [...new Set(refusals.flatMap(({ clusterId }) => clusterId ?? []))]
  const [first, second] = ids.sort((left, right) => countOf(right) - countOf(left))
  return first !== undefined && countOf(first) > countOf(second) ? first : null
}

export function describeRefusals(refusals: readonly Refusal[]): string {
  const unknown = 'another cluster (it tells its id only to a principal with ALTER on the cluster)'
  const clusterOf = (id: string | null): string => (id === null ? unknown : `cluster ${printable(id)}`)
  return refusals.map(one => `the controller at ${one.address} belongs to ${clusterOf(one.clusterId)}`).join(', and ')
}

export interface Question {
  /** The network for connecting to controllers. It applies this node's TLS settings and login. */
  readonly network: Network
  readonly clock: Clock
  readonly clusterId: string
  /** Aborting this signal closes the connections. */
  readonly signal: AbortSignal
}

/** Asks each of the other controllers once. One that cannot be reached is left out. */
export async function askControllers(node: NodeConfig, question: Question): Promise<Answers> {
  const answers = await Promise.all(otherControllers(node).map(address => ask(address, question).catch(() => null)))
  return {
    accepting: answers.filter(answer => answer === 'accepts').length,
    refusals: answers.filter(answer => answer !== 'accepts' && answer !== null),
  }
}

/**
 * Asks one controller whether it accepts our cluster id. Returns null if the answer is inconclusive.
 *
 * The probe is a Vote request without partitions, which every node may send and which changes nothing. A controller
 * checks the cluster id first, so INVALID_REQUEST means that the ids match. After a mismatch, we ask for the
 * controller's id with DescribeCluster, which needs an extra permission.
 */
async function ask(address: Address, question: Question): Promise<'accepts' | Refusal | null> {
  const { clusterId } = question
  const vote = await withPeer(address, question, TIMEOUT_MS, peer => peer.send(Vote, 0, { clusterId, topics: [] }))
  if (vote.errorCode === ErrorCode.INVALID_REQUEST) return 'accepts'
  if (vote.errorCode !== ErrorCode.INCONSISTENT_CLUSTER_ID) return null
  return withPeer(address, question, DESCRIBE_TIMEOUT_MS, async peer => {
    try {
      const request = { includeClusterAuthorizedOperations: false, endpointType: CONTROLLER_ENDPOINTS }
      const response = await peer.send(DescribeCluster, 1, request)
      const told = response.errorCode === ErrorCode.NONE ? response.clusterId : null
      // The controller refused our cluster id a moment ago. If it now reports that same id, it is a new node too, and
      // switched ids between the two requests. Treat that as no answer.
      return told === clusterId ? null : { address: peer.address, clusterId: told }
    } catch (error) {
      if (error instanceof UnsupportedVersionError) return { address: peer.address, clusterId: null }
      throw error
    }
  })
}

async function withPeer<T>(
  { host, port }: Address,
  { network, clock, signal }: Question,
  requestTimeoutMs: number,
  use: (peer: VersionedPeer) => Promise<T>,
): Promise<T> {
  // On abort, destroy the raw connection, so that even a hanging ApiVersions handshake ends.
  let close = (): void => {}
  const closing: Network = {
    ...network,
    connect: async options => {
      const connection = await network.connect(options)
      close = () => connection.destroy()
      if (signal.aborted) close()
      signal.throwIfAborted()
      return connection
    },
  }
  const onAbort = (): void => close()
  signal.addEventListener('abort', onAbort)
  try {
    const options = { host, port, clientId: 'cluster-id-check', connectTimeoutMs: TIMEOUT_MS, requestTimeoutMs }
    const peer = await VersionedPeer.connect(closing, clock, options)
    return await use(peer).finally(() => peer.close())
  } finally {
    signal.removeEventListener('abort', onAbort)
  }
}
