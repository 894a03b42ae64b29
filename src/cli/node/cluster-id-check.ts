/** Asks the controllers whether a node has the id of their cluster. */
import { ErrorCode } from '#protocol/errors.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { Vote } from '#protocol/messages/vote.js'
import type { NodeConfig } from '../../config/broker-config.js'
import { UnsupportedVersionError, VersionedPeer } from '../../peers/versioned-peer.js'
import type { Clock, Network } from '../../runtime/ports.js'
import { printable } from '../../runtime/text.js'

/** The time for connecting and for each request, ms. */
const TIMEOUT_MS = 3000
/** A controller delays its response to DescribeCluster for up to ten seconds while the quorum has no leader. */
const DESCRIBE_TIMEOUT_MS = 15_000
const CONTROLLER_ENDPOINTS = 2

interface Address {
  readonly host: string
  readonly port: number
}

/** A controller that belongs to another cluster. */
export interface Refusal {
  readonly address: string
  /** The id of its cluster; null if the controller does not tell it to this node. */
  readonly clusterId: string | null
}

export interface Answers {
  /** How many other controllers have the id of this node. */
  readonly accepting: number
  readonly refusals: readonly Refusal[]
}

/** The controllers that the options name, without this node if it is a static voter. */
export function otherControllers({ nodeId, quorumVoters, quorumBootstrapServers }: NodeConfig): readonly Address[] {
  return quorumVoters.length > 0 ? quorumVoters.filter(voter => voter.nodeId !== nodeId) : quorumBootstrapServers
}

/**
 * Whether a majority of the controllers has the id of this node, has another one, or has not answered yet. If exactly
 * half of them have another id, only a node with empty directories (`isNew`) gives way. Otherwise one of two voters
 * would exit because the other has a new disk.
 */
export function verdictOf(node: NodeConfig, answers: Answers, isNew: boolean): 'accepted' | 'refused' | 'open' {
  const { accepting, refusals } = answers
  const all = node.quorumVoters.length || node.quorumBootstrapServers.length
  const own = all - otherControllers(node).length
  if (accepting + own > all / 2) return 'accepted'
  return refusals.length > all / 2 || (isNew && refusals.length === all / 2) ? 'refused' : 'open'
}

/** The cluster id that more of the refusing controllers have than any other; null if there is none. */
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
  /** The network of the node for connections to controllers, with its TLS settings and its login. */
  readonly network: Network
  readonly clock: Clock
  readonly clusterId: string
  /** Closes the connections. */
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
 * A Vote request without a partition changes nothing, and a controller compares the cluster id before it rejects the
 * request as invalid. That needs only the permission that every node has. DescribeCluster, which tells the id, needs a
 * further one.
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
      // The controller may have been new as well, and may have changed its id between the two requests.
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
  // Closing the connection itself also ends the wait for the API versions of a peer that hangs.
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
