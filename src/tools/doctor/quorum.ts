/** Checks the controller quorum, and compares this machine's clock with that of the active controller. */

import { ErrorCode, errorName } from '#protocol/errors.js'
import { DescribeQuorum, type DescribeQuorumResponse } from '#protocol/messages/describe-quorum.js'
import { FOREIGN_NODES_TAG } from '#protocol/ottla/history-tag.js'
import type { LinkReport } from '#protocol/ottla/voter-links-tag.js'
import type { ConfigMap } from '../../config/layers.js'
import { LINKS_REQUEST, majorityOf, QUORUM_REQUEST, votersOf, watchQuorum } from '../../kafka-client/admin/quorum.js'
import { isTemporary } from '../../kafka-client/failure.js'
import { brokenLinks, describeLink, readLinkReport } from '../../metadata/voter-links.js'
import { PeerError } from '../../peers/peer.js'
import type { Address } from '../../runtime/host-addresses.js'
import type { Millis } from '../../runtime/ports.js'
import { abridged, nodesText } from '../../runtime/text.js'
import type { ExaminedClient } from './client.js'
import type { BrokerLink } from './connect.js'
import { CheckSkipped, type Finding, firstFew, newError, newWarning, sentenceStart, subjectsOfNode } from './finding.js'

type Replicas = DescribeQuorumResponse['topics'][number]['partitions'][number]['currentVoters']

export interface ExaminedQuorum {
  readonly leaderId: number
  readonly voters: Replicas
  readonly observers: Replicas
  /** The address of each voter's first controller listener. */
  readonly addresses?: readonly (Address & { readonly nodeId: number })[]
  /** The quorum leader's wall-clock time when it responded. */
  readonly leaderTime: Millis
  /** How far this machine's clock is ahead of the quorum leader's, excluding latency. Negative if behind. */
  readonly aheadMs: Millis
  /** The nodes whose metadata history differs from the quorum's. */
  readonly foreignNodes?: readonly number[]
}

const VOTER_LAG_MS_MAX = 10_000
const CLOCK_DIFFERENCE_MS_MAX = 5000

export async function readQuorum({ peer }: BrokerLink, client: ExaminedClient): Promise<ExaminedQuorum | Finding> {
  const sentAt = client.wallTime()
  let response: DescribeQuorumResponse
  try {
    response = await peer.send(DescribeQuorum, 1, { ...QUORUM_REQUEST, ...FOREIGN_NODES_TAG.write({ nodeIds: [] }) })
  } catch (error) {
    // Do not blame the broker: it has answered the earlier checks, and only forwards this request to the controller.
    if (error instanceof PeerError) return noController(`asked through ${peer.address}`)
    throw error
  }
  const receivedAt = client.wallTime()
  const partition = response.topics[0]?.partitions[0]
  const errorCode = response.errorCode || (partition?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR)
  if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) {
    throw new CheckSkipped('needs the permission Describe on the cluster')
  }
  if (errorCode !== ErrorCode.NONE) return noController(errorName(errorCode))
  const { leaderId, currentVoters: voters, observers } = partition!
  const leaderTime = voters.find(({ replicaId }) => replicaId === leaderId)?.lastFetchTimestamp ?? -1
  if (leaderTime < 0) throw new CheckSkipped('the active controller does not report times')
  // If the clocks agree, the leader's time lies between `sentAt` and `receivedAt`. Count only its distance from that
  // interval, so that latency is not mistaken for clock skew.
  const aheadMs = Math.min(Math.max(leaderTime, sentAt), receivedAt) - leaderTime
  return {
    leaderId,
    voters,
    observers,
    addresses: (response.nodes ?? []).flatMap(({ nodeId, listeners: [first] }) =>
      first ? { nodeId, host: first.host, port: first.port } : [],
    ),
    leaderTime,
    aheadMs,
    foreignNodes: FOREIGN_NODES_TAG.read(response)?.nodeIds ?? [],
  }
}

/** Asks the voters to test their connections to each other, which can take seconds. */
export async function examineLinks({ peer }: BrokerLink): Promise<Finding[]> {
  try {
    const report = readLinkReport(await peer.send(DescribeQuorum, 1, LINKS_REQUEST))
    if (report.refused.length === 0 && report.links.every(({ problem }) => problem === null)) return []
    // Report only links between running voters, because `voterFindings` reports those that are down.
    const quorum = await watchQuorum(() => peer.send(DescribeQuorum, 1, QUORUM_REQUEST))
    const running = votersOf(quorum).flatMap(({ node, isRunning }) => (isRunning ? node : []))
    return [...linkFindings(report, quorum.leader, running)]
  } catch (error) {
    if (!(error instanceof PeerError) && !isTemporary(error)) throw error
    throw new CheckSkipped(`cannot check the links between the voters: ${(error as Error).message}`)
  }
}

export function noController(reason: string): Finding {
  const effect = 'Failed leaders are not replaced, and topics and configs cannot change.'
  return newError('no-controller', {
    problem: `The controllers have no quorum. No active controller responds (${reason}). ${effect} The metadata may be stale, so more nodes and partitions may be down than it shows.`,
    fix:
      'More than half of the voters must run. If they do, check the network and firewalls: ' +
      'all nodes must reach them at the addresses in controller.quorum.voters or controller.quorum.bootstrap.servers.',
    alternative: {
      text: 'Only if the disks of most voters are gone for good, recover the quorum as the runbook says. That can lose data.',
    },
    explains: ['quorum'],
    dependsOn: ['quorum'],
    asConsequence: `The controllers have no quorum. ${effect}`,
  })
}

/** Adds the addresses of the controllers to the finding about a lost quorum, if a broker's configs have them. */
export function withVoters(finding: Finding, broker: ConfigMap): Finding {
  const voters = broker.get('controller.quorum.voters') || broker.get('controller.quorum.bootstrap.servers')
  if (!voters) return finding
  return {
    ...finding,
    fix: `Start the controllers that are down: check ${abridged(voters.split(','), 9)}. ${finding.fix}`,
  }
}

/** Guesses from a broker's configs whether a node is a voter, for the case that no controller can tell. */
export function mayBeVoter(id: number, broker: ConfigMap): boolean {
  const voters = broker.get('controller.quorum.voters') ?? ''
  if (voters !== '') return voters.split(',').some(entry => Number.parseInt(entry, 10) === id)
  return broker.get('process.roles')?.includes('controller') === true
}

/** Sorts out the voters that cannot vote. The `absent` nodes are known not to follow the active controller. */
export function classifyVoters({ voters, observers, leaderTime }: ExaminedQuorum, absent: readonly number[] = []) {
  // A voter with a replaced disk appears as an observer with the same node id and another directory id.
  const replaced = voters.filter(voter =>
    observers.some(
      ({ replicaId, replicaDirectoryId, lastFetchTimestamp: fetched = -1 }) =>
        replicaId === voter.replicaId &&
        replicaDirectoryId !== voter.replicaDirectoryId &&
        fetched > Math.max(voter.lastFetchTimestamp ?? -1, leaderTime - VOTER_LAG_MS_MAX),
    ),
  )
  // Fall back to the last fetch time if a voter has no caught-up time yet, as after a leader change.
  const behind = voters
    .filter(voter => !replaced.includes(voter))
    .filter(
      ({ replicaId, lastCaughtUpTimestamp: caughtUp = -1, lastFetchTimestamp: fetched = -1 }) =>
        absent.includes(replicaId) || leaderTime - (caughtUp < 0 ? fetched : caughtUp) > VOTER_LAG_MS_MAX,
    )
  const idsOf = (some: Replicas) => some.map(({ replicaId }) => replicaId)
  const working = voters.filter(voter => !replaced.includes(voter) && !behind.includes(voter))
  return { replaced: idsOf(replaced), behind: idsOf(behind), working: idsOf(working) }
}

/** Reports voters that cannot vote or lag. */
export function* voterFindings(quorum: ExaminedQuorum, absent: readonly number[] = []): Generator<Finding> {
  const { replaced, behind, working } = classifyVoters(quorum, absent)
  const spare = working.length > majorityOf(quorum.voters.length) ? '' : ', but cannot spare another one'
  const rest = `${working.length} of the ${quorum.voters.length} controllers still have a quorum${spare}.`
  if (replaced.length > 0) {
    const [names, isOne] = [nodesText(replaced), replaced.length === 1]
    yield newWarning('voter-replaced', {
      problem:
        `${sentenceStart(names)} ${isOne ? 'runs with a new disk instead of its old one' : 'run with new disks'}. ` +
        `A new disk has no vote. ${rest}`,
      fix: 'If the old volume is only not mounted, mount it and restart the node. Otherwise give its vote to the new disk:',
      commands: firstFew(replaced).map(id => `ottla cluster add-voter ${id}`),
      explains: replaced.map(id => `replicas on ${id}` as const),
    })
  }
  if (behind.length === 0) return
  const names = nodesText(behind)
  yield newWarning('voter-behind', {
    problem: `${sentenceStart(names)} ${behind.length === 1 ? 'is down or does' : 'are down or do'} not follow the active controller. ${rest}`,
    fix: `Start ${names}. If a node runs, check its controller.quorum.voters or controller.quorum.bootstrap.servers.`,
    // The finding about an absent broker has its own advice.
    ...(!behind.some(id => absent.includes(id)) && {
      alternative: {
        text: `To go on without ${names} for good:`,
        commands: [`ottla cluster remove ${behind.join(' ')}`],
        needs: { drain: behind.map(node => ({ node })) },
      },
    }),
    dependsOn: behind.map(id => `vote of ${id}` as const),
    asConsequence: rest,
  })
}

export function* linkFindings(report: LinkReport, leaderId: number, running: readonly number[]): Generator<Finding> {
  const broken = brokenLinks(report, leaderId, running)
  if (broken.length > 0) {
    yield newWarning('voter-unreachable', {
      problem: `The next election may fail. ${firstFew(broken).map(describeLink).join(' ')}`,
      fix:
        'Check the firewall, the controller listeners, and controller.quorum.voters or ' +
        `controller.quorum.bootstrap.servers. Restart the nodes whose files you correct, node ${leaderId} last.`,
    })
  }
  const bypassed = report.links.filter(({ detour }) => detour !== null).map(link => ({ ...link, voter: link.to }))
  const wrong = new Map(
    [...bypassed, ...report.refused]
      .filter(({ voter }) => running.includes(voter))
      .map(({ voter, address, problem }) => [voter, `Voter ${voter} does not answer at ${address}: ${problem}.`]),
  )
  if (wrong.size === 0) return
  yield newWarning('voter-address', {
    problem: firstFew([...wrong.values()]).join(' '),
    fix: 'Correct the controller listener in listeners and advertised.listeners of each such node, and restart it.',
  })
}

export function* clockFindings({ leaderId, aheadMs }: ExaminedQuorum, broker: ConfigMap): Generator<Finding> {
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

/** Reports the nodes that the active controller has recently rejected for having another metadata history. */
export function* historyFindings(foreignNodes: readonly number[]): Generator<Finding> {
  if (foreignNodes.length === 0) return
  yield newError('other-history', {
    problem:
      `These nodes have another history of the metadata than the active controller: ${abridged(foreignNodes)}. ` +
      'They may have topics and records that the running cluster lacks.',
    fix:
      'Delete no data yet. Check that each voter runs with its own, current volume, and read the logs of these ' +
      'nodes.',
    explains: foreignNodes.flatMap(subjectsOfNode),
  })
}
