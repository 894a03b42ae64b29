/** `ottla cluster add-voter` and `remove-voter`. */

import { ascending } from '../../../base/lists.js'
import { poll } from '../../../base/retry.js'
import { endpointText, readVoterOptions, registeredControllers } from '../../../kafka-client/admin/controllers.js'
import { currentQuorum, votersOf, type WatchedMember, type WatchedQuorum } from '../../../kafka-client/admin/quorum.js'
import {
  addVoter,
  expectMajority,
  expectUpgradable,
  makeDynamic,
  removeVoter,
} from '../../../kafka-client/admin/voters.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure } from '../../../kafka-client/failure.js'
import type { RaftEndpoint } from '../../../metadata/voters.js'
import { nodesText } from '../../../runtime/text.js'
import type { AdminSession } from '../session.js'

const POLL_MS = 200

interface AddOptions {
  readonly endpoint?: readonly RaftEndpoint[]
  readonly directoryId?: string
}

export async function add(session: AdminSession, options: AddOptions, node: number): Promise<void> {
  const { client } = session
  const { quorum, member } = await untilCaughtUp(session, node, options.directoryId)
  const own = await readVoterOptions(client, quorum, node)
  if (own?.isController === false) {
    throw new Failure(`node ${node} is only a broker. A voter needs 'controller' in process.roles`)
  }
  const before = votersOf(quorum)
  const voters = idsOf([...before.filter(one => one.node !== node), member])
  if (member.isVoter) {
    return session.show({ node, voters, changed: false }, [`Node ${node} is a voter already.`])
  }
  const old = before.find(one => one.node === node)
  const others = before.filter(one => one !== old)
  if (old !== undefined) expectMajority(others)
  expectMajority([...others, member])
  expectUpgradable(quorum, [])
  const endpoints = options.endpoint ?? (await findEndpoints(client, quorum, node, own?.endpoints ?? []))
  const directoryId = member.directoryId!
  const data = {
    node,
    voters,
    changed: true,
    directoryId,
    endpoints: endpoints.map(endpointText),
    replaces: old?.directoryId ?? null,
    makesDynamic: quorum.isStatic,
  }
  const lines = [
    ...upgradeLines(quorum),
    ...(old === undefined
      ? []
      : [`Remove the vote of the previous disk of node ${node} (directory ${old.directoryId}).`]),
    `Add node ${node} (directory ${directoryId}, ${data.endpoints.join(', ')}) to the voters.`,
    ...countWarnings(voters),
  ]
  if (!(await session.confirm(`make node ${node} a voter`, data, lines))) return
  if (quorum.isStatic) await makeDynamic(client, [])
  if (old !== undefined) await removeVoter(client, node, old.directoryId)
  await addVoter(client, node, directoryId, endpoints)
  await session.show(data, [`Node ${node} is a voter.`, ...closingLines(voters, old === undefined)])
}

export async function remove(session: AdminSession, _options: unknown, node: number): Promise<void> {
  const { client } = session
  const quorum = await currentQuorum(client)
  const others = votersOf(quorum).filter(one => one.node !== node)
  const voters = idsOf(others)
  if (others.length === votersOf(quorum).length) {
    return session.show({ node, voters, changed: false }, [`Node ${node} is not a voter. ${votersText(voters)}`])
  }
  expectMajority(others)
  expectUpgradable(quorum, [node])
  if ((await readVoterOptions(client, quorum, node))?.joinsByItself) throw new Failure(rejoinText(node))
  const data = { node, voters, changed: true, makesDynamic: quorum.isStatic }
  const lines = [...upgradeLines(quorum), removalLine(quorum, node), ...countWarnings(voters)]
  if (!(await session.confirm(`remove node ${node} from the voters`, data, lines))) return
  if (quorum.isStatic) await makeDynamic(client, [node])
  await removeVoter(client, node)
  await session.show(data, [`Node ${node} is no longer a voter.`, ...closingLines(voters, true)])
}

/** Waits until the node has caught up with the metadata log, whether it is a voter or an observer. */
async function untilCaughtUp(session: AdminSession, node: number, directoryId: string | undefined) {
  const { client, terminal } = session
  for (let progress = -1; ;) {
    let quorum!: WatchedQuorum
    let running: WatchedMember[] = []
    await poll(client.timeoutMs, POLL_MS, async () => {
      quorum = await currentQuorum(client)
      const isWanted = (one: WatchedMember) =>
        directoryId === undefined || [directoryId, null].includes(one.directoryId)
      running = quorum.members.filter(one => one.node === node && one.isRunning && isWanted(one))
      terminal.progress(`Waiting for node ${node} to ${running.length === 0 ? 'fetch the metadata' : 'catch up'}`)
      return running.some(({ isCaughtUp }) => isCaughtUp)
    })
    const [member, twin] = running
    if (member === undefined) throw new Failure(silenceText(quorum, node))
    if (twin !== undefined) {
      const ids = running.map(one => one.directoryId).join(', ')
      throw new Failure(`several processes run as node ${node}, with the directories ${ids}. Stop all but one`)
    }
    if (member.isCaughtUp) return { quorum, member }
    // Fetching a long log may take longer than the timeout, so keep waiting as long as the node makes progress.
    if (member.end <= progress) throw new Failure(`node ${node} does not catch up with the metadata log`)
    progress = member.end
  }
}

function silenceText(quorum: WatchedQuorum, node: number): string {
  const isVoter = votersOf(quorum).some(one => one.node === node)
  return isVoter
    ? `node ${node} is a voter, but does not fetch the metadata. Start it`
    : `node ${node} does not fetch the metadata. Start it as a controller of this cluster first`
}

/** Returns a new voter's endpoints: the `configured` ones, else its registered one, else those it had as a voter. */
async function findEndpoints(client: Client, quorum: WatchedQuorum, node: number, configured: readonly RaftEndpoint[]) {
  if (configured.length > 0) return configured
  const controllers = await registeredControllers(client, quorum)
  const registered = controllers?.get(node)
  if (registered !== undefined) return [registered]
  const previous = votersOf(quorum).find(one => one.node === node)?.endpoints ?? []
  if (previous.length > 0) return previous
  const name = votersOf(quorum)[0]!.endpoints[0]?.name ?? 'CONTROLLER'
  const cause = controllers === null ? 'the controllers do not tell this client' : 'it is not a registered controller'
  throw new Failure(`the address of node ${node} is unknown: ${cause}. Add --endpoint ${name}://HOST:PORT`)
}

export function idsOf(members: readonly WatchedMember[]): number[] {
  return ascending(members.map(({ node }) => node))
}

export function upgradeLines({ isStatic }: WatchedQuorum): string[] {
  if (!isStatic) return []
  return [
    'Make the static quorum dynamic (kraft.version 1), without a restart. This cannot be undone.',
    '  From then on, a voter whose disk is replaced votes again only after `ottla cluster add-voter`.',
  ]
}

export function removalLine({ leader }: WatchedQuorum, node: number): string {
  const election = node === leader ? ' It is the leader, so the others elect a new one.' : ''
  return `Remove node ${node} from the voters.${election}`
}

export function rejoinText(node: number): string {
  return (
    `node ${node} has controller.quorum.auto.join.enable=true, and would make itself a voter again. ` +
    'Stop it, or restart it without that config, and run this command again'
  )
}

export function countWarnings(voters: readonly number[]): string[] {
  const { length } = voters
  if (length <= 2) return [`Warning: with ${nodesText(voters)} as voters, the quorum survives no failure. Three do.`]
  return length % 2 === 1 ? [] : [`Warning: ${length} voters survive no more failures than ${length - 1}.`]
}

function votersText(voters: readonly number[]): string {
  return `The voters are: ${voters.join(', ')}.`
}

export function closingLines(voters: readonly number[], isOtherSet: boolean): string[] {
  if (!isOtherSet) return [votersText(voters)]
  return [
    votersText(voters),
    ...countWarnings(voters),
    'Nodes find the quorum through the addresses in their files. List these voters in',
    'controller.quorum.bootstrap.servers, in place of controller.quorum.voters; that can wait for the next restart.',
  ]
}
