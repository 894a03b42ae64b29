/** Finds the brokers that belong to the cluster but serve no clients, and tells a dead one from one that runs. */

import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { groupBy, sortedBy, unique } from '../../base/lists.js'
import { QUORUM_REQUEST, watchQuorum } from '../../kafka-client/admin/quorum.js'
import { isTemporary } from '../../kafka-client/failure.js'
import { PeerError } from '../../peers/peer.js'
import type { Address } from '../../runtime/host-addresses.js'
import { withTimeout } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { durationText, nodesText } from '../../runtime/text.js'
import { findOversized } from '../balance/drain.js'
import type { VisitedBroker } from './advertised.js'
import type { Visit } from './client.js'
import type { BrokerLink } from './connect.js'
import { type Finding, newWarning, type Subject, sentenceStart, subjectsOfNode } from './finding.js'
import type { ReplicaOverview } from './partitions.js'
import { probe } from './probe.js'
import type { ExaminedQuorum } from './quorum.js'
import { runbookOf } from './runbooks.js'

export interface AbsentNode {
  readonly id: number
  /** A node is 'cut-off' if it answers only the doctor, and 'starting' if it follows the active controller. */
  readonly state: 'down' | 'cut-off' | 'starting'
  /** How long ago the active controller last heard from the node, if it knows. */
  readonly silentMs?: Millis | undefined
  /** True if the controller has not noticed the absence yet. */
  readonly isListed?: boolean
  /** True for a voter that runs while its broker address does not answer, as it does without the broker role. */
  readonly mayBeControllerOnly?: boolean
}

export interface NodeEvidence {
  readonly overview: ReplicaOverview
  readonly brokers: readonly VisitedBroker[]
  /** 'lost' if no controller responds, and null if the user may not describe the quorum. */
  readonly quorum: ExaminedQuorum | 'lost' | null
  /** The nodes that fetch the metadata log now, or null if that is not known. */
  readonly following: readonly number[] | null
}

/** How long to wait for a fenced broker, which probably does not answer. */
const PROBE_MS: Millis = 1000
const PROBES_MAX = 64

/**
 * Finds the brokers that the metadata omits, and those that it lists although they are gone. It lists a dead broker
 * until that broker's session expires, and for ever if no controller is left. But an unreachable broker that follows
 * the controller is not absent: its advertised address is wrong.
 */
export async function findAbsentNodes(evidence: NodeEvidence, visit: Visit): Promise<AbsentNode[]> {
  const { overview, brokers, quorum, following } = evidence
  const unreached = brokers.filter(({ isSilent }) => isSilent).map(({ nodeId }) => nodeId)
  const fenced = overview.down.slice(0, PROBES_MAX).map(async id => {
    const address = overview.addresses?.get(id)
    return address !== undefined && (await answers(address, visit)) ? [id] : []
  })
  const answering = (await Promise.all(fenced)).flat()

  const gone = following === null ? [] : unreached.filter(id => !following.includes(id))
  return sortedBy(unique([...overview.down, ...gone]), id => id).map((id): AbsentNode => {
    if (following?.includes(id)) {
      const isVoter = quorum !== 'lost' && quorum?.voters.some(({ replicaId }) => replicaId === id) === true
      return { id, state: 'starting', mayBeControllerOnly: isVoter && !answering.includes(id) }
    }
    if (answering.includes(id)) return { id, state: following === null ? 'starting' : 'cut-off' }
    const silentMs = quorum === 'lost' || quorum === null ? undefined : silenceOf(quorum, id)
    return { id, state: 'down', silentMs, isListed: gone.includes(id) }
  })
}

/** Lists the nodes that fetch the metadata log now. Returns null if the active controller changes meanwhile. */
export async function followersOf({ peer }: BrokerLink): Promise<number[] | null> {
  try {
    const { members } = await watchQuorum(() => peer.send(DescribeQuorum, 1, QUORUM_REQUEST))
    return members.filter(({ isRunning }) => isRunning).map(({ node }) => node)
  } catch (error) {
    if (error instanceof PeerError || isTemporary(error)) return null
    throw error
  }
}

/** Sends no credentials, because the address of a dead broker may belong to another machine by now. */
async function answers(address: Address, visit: Visit): Promise<boolean> {
  const [ip] = await withTimeout(PROBE_MS, visit.resolve(address.host)).catch(() => [])
  if (ip === undefined) return false
  const { isTls, reply } = await probe({ ...address, ip }, { ...visit, stepMs: PROBE_MS })
  return isTls || reply.kind === 'kafka'
}

function silenceOf({ voters, observers, leaderTime }: ExaminedQuorum, id: number): Millis | undefined {
  const own = [...voters, ...observers].filter(({ replicaId }) => replicaId === id)
  const last = Math.max(-1, ...own.map(({ lastFetchTimestamp = -1 }) => lastFetchTimestamp))
  return last < 0 ? undefined : Math.max(0, leaderTime - last)
}

/** Reports the absent nodes. `isVoter` tells whether a node's absence can explain a lost quorum. */
export function absenceFindings(
  absent: readonly AbsentNode[],
  overview: ReplicaOverview,
  isVoter: (id: number) => boolean,
): Finding[] {
  return [...groupBy(absent, ({ state }) => state)].map(([state, nodes]) => {
    const ids = nodes.map(({ id }) => id)
    const quorum: Subject[] = ids.some(isVoter) ? ['quorum'] : []
    return newWarning('broker-down', {
      ...explain(state, nodes, overview),
      explains: [...ids.flatMap(subjectsOfNode), ...quorum],
      runbook: runbookOf(state === 'starting' || state === 'cut-off' ? 'node-absent' : 'broker-down'),
    })
  })
}

/** Advises `ottla cluster remove`, with a lower replication factor if too few brokers would remain. */
function adviseRemoval(text: string, ids: readonly number[], overview: ReplicaOverview, ...flags: string[]) {
  const brokers = unique([...overview.brokers.map(({ nodeId }) => nodeId), ...(overview.addresses?.keys() ?? [])])
  const lowers = findOversized(overview.partitions, brokers, ids).length > 0
  return {
    text: `${text} ${lowers ? 'Topics will have fewer replicas. ' : ''}The command asks first:`,
    commands: [['ottla cluster remove', ...ids, ...flags, ...(lowers ? ['--lower-replication-factor'] : [])].join(' ')],
    needs: { drain: ids.map(node => ({ node })), lowerReplicationFactor: lowers },
  }
}

function explain(state: AbsentNode['state'], nodes: readonly AbsentNode[], overview: ReplicaOverview) {
  const ids = nodes.map(({ id }) => id)
  const [names, subject] = [nodesText(ids), sentenceStart(nodesText(ids))]
  const isOne = ids.length === 1
  const [runs, does, its] = isOne ? ['runs', 'does', 'its'] : ['run', 'do', 'their']
  if (state === 'starting') {
    const controllers = nodes.filter(({ mayBeControllerOnly }) => mayBeControllerOnly).map(({ id }) => id)
    const ifChanged = `Only if process.roles of ${nodesText(controllers)} is now just controller, remove the broker.`
    return {
      problem: `${subject} ${runs}, but ${does} not serve clients.`,
      fix:
        `Wait: a node first recovers its logs when it starts. If this lasts, read the log of ${names}, and check ` +
        `that ${its} advertised.listeners include the listener of this client.`,
      ...(controllers.length > 0 && { alternative: adviseRemoval(ifChanged, controllers, overview, '--keep-voter') }),
    }
  }
  if (state === 'cut-off') {
    return {
      problem: `${subject} ${runs}, but ${does} not reach the active controller.`,
      fix:
        `Check the network and the firewalls between ${names} and the controllers, and the addresses in ${its} ` +
        'controller.quorum.voters or controller.quorum.bootstrap.servers.',
    }
  }
  const { silentMs } = nodes[0]!
  const since = !isOne ? 'are down' : silentMs === undefined ? 'is down' : `has been down for ${durationText(silentMs)}`
  const forGood = `Only to go on without ${names} for good, move ${its} replicas away and give up any vote.`
  return {
    problem: `${subject} ${since}.`,
    fix:
      `Start ${names} with ${its} ${isOne ? 'disk' : 'disks'}. If a process is still there but hangs, kill it first. ` +
      'If it exits again, its log has the cause, such as a full disk.',
    ...(!nodes.some(({ isListed }) => isListed) && { alternative: adviseRemoval(forGood, ids, overview) }),
  }
}
