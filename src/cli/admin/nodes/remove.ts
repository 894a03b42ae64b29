/**
 * `ottla cluster remove`. Each step skips work that is already done, so an interrupted run can simply be repeated:
 *
 *   cordon and drain -> remove as voter -> unregister the broker -> delete its options -> unregister the controller
 *
 * With --keep-voter it only drains and unregisters the broker. The options stay, because the controller uses them too.
 */

import { ascending, sortedBy, unique } from '../../../base/lists.js'
import { poll } from '../../../base/retry.js'
import { clearOptions, clearThroughOther } from '../../../kafka-client/admin/clear-options.js'
import { readVoterOptions, registeredControllers, type VoterOptions } from '../../../kafka-client/admin/controllers.js'
import { currentQuorum, votersOf, type WatchedQuorum } from '../../../kafka-client/admin/quorum.js'
import { registeredBrokers, unregisterBroker, unregisterController } from '../../../kafka-client/admin/registrations.js'
import { expectMajority, expectUpgradable, makeDynamic, removeVoter } from '../../../kafka-client/admin/voters.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure } from '../../../kafka-client/failure.js'
import type { Location } from '../../../planner/goal.js'
import type { Layout } from '../../../planner/layout.js'
import type { Address } from '../../../runtime/host-addresses.js'
import { nodesText } from '../../../runtime/text.js'
import { type CarryOptions, carryOut } from '../../../tools/balance/carry-out.js'
import { drain, drainPlan, expectAllVisible } from '../../../tools/balance/drain.js'
import { readLayout } from '../../../tools/balance/read-layout.js'
import type { MoveFlags } from '../moves/flags.js'
import { type Job, runPlan } from '../moves/run-plan.js'
import type { AdminSession } from '../session.js'
import { closingLines, countWarnings, idsOf, rejoinText, removalLine, upgradeLines } from './voters.js'

const POLL_MS = 100
/** How long to watch whether an unregistered controller registers again, as a running Kafka controller does. */
const REGISTER_AGAIN_MS = 1000
const KEEP_VOTER_HINT = 'To remove only the broker of a node that remains a controller, add --keep-voter.'

interface RemoveFlags extends MoveFlags {
  readonly keepVoter?: boolean
}

interface LeavingNode {
  readonly id: number
  readonly isBroker: boolean
  readonly isVoter: boolean
  readonly isRunning: boolean
  /** Whether the node is neither a broker nor a voter, but still has dynamic configs or a controller registration. */
  readonly hasTraces: boolean
  /** The node's address, if it is a running, unfenced broker. */
  readonly address: Address | undefined
  readonly options: VoterOptions | null
}

export async function remove(session: AdminSession, flags: RemoveFlags, given: readonly number[]): Promise<void> {
  const { client, terminal } = session
  const ids = ascending(unique(given))
  const { brokers } = await client.metadata([])
  if (brokers.every(({ nodeId }) => ids.includes(nodeId))) throw new Failure('no running broker would be left')
  if (flags.keepVoter) return removeBrokers(session, flags, ids)

  const quorum = await currentQuorum(client)
  const leavers = await inspectNodes(client, quorum, ids)
  expectRemovable(quorum, leavers)
  const steps = stepsOf(quorum, leavers)
  const advice: string[] = []
  await drainAndLeave(session, flags, ids, {
    action: `remove ${nodesText(ids)}`,
    done: `The cluster has no ${nodesText(ids)}${steps.length > 0 ? ' any more' : ''}.`,
    steps,
    leave: async signal => {
      await removeVoters(client, quorum, ids, signal)
      for (const leaver of leavers) {
        signal?.throwIfAborted()
        if (leaver.isBroker || leaver.isVoter || leaver.hasTraces) advice.push(...(await unregister(client, leaver)))
      }
    },
  })
  if (flags.dryRun) return
  for (const leaver of leavers) advice.push(...(await forgetController(client, leaver)))
  const voters = idsOf(votersOf(quorum)).filter(id => !ids.includes(id))
  if (leavers.some(({ isVoter }) => isVoter)) advice.push(...closingLines(voters, true))
  for (const line of [...advice, ...stopLines(leavers)]) terminal.note(line)
}

/** Removes the brokers of nodes that go on as controllers. */
async function removeBrokers(session: AdminSession, flags: RemoveFlags, ids: readonly number[]): Promise<void> {
  const { client, terminal } = session
  const registered = (await registeredBrokers(client)).filter(({ brokerId }) => ids.includes(brokerId))
  const known = ascending(registered.map(({ brokerId }) => brokerId))
  await drainAndLeave(session, flags, ids, {
    action: `remove the broker role of ${nodesText(ids)}`,
    done: `The cluster has no broker on ${nodesText(ids)}. The voters are unchanged.`,
    steps: known.length > 0 ? [`Unregister the broker of ${nodesText(known)}. Votes and dynamic configs stay.`] : [],
    leave: async () => {
      for (const id of known) await unregisterAndWait(client, id)
    },
  })
  const running = ascending(registered.filter(({ isFenced }) => !isFenced).map(({ brokerId }) => brokerId))
  if (flags.dryRun || running.length === 0) return
  terminal.note(`Restart ${nodesText(running)} with process.roles=controller now, one node at a time.`)
  terminal.note('A node that becomes a broker again later needs `ottla cluster uncordon`.')
}

interface Departure extends Pick<Job, 'action' | 'done'> {
  /** Describes what `leave` does. */
  readonly steps: readonly string[]
  /** Takes the drained nodes out of the cluster. */
  readonly leave: (signal: AbortSignal | undefined) => Promise<void>
}

function drainAndLeave(session: AdminSession, flags: RemoveFlags, ids: readonly number[], departure: Departure) {
  const { client } = session
  const { action, done, steps, leave } = departure
  return runPlan(session, flags, {
    action,
    done,
    planOf: layout => drainPlan(placesIn(layout, ids))(layout),
    stepsOf: async layout => {
      await expectAllVisible(client, layout, placesIn(layout, ids))
      return steps
    },
    carry: async options => {
      const places = placesIn(await readLayout(client), ids)
      const carried = await (places.length > 0
        ? drain(client, places, options)
        : carryOut(client, drainPlan([]), options))
      await leave(options.signal)
      await moveLateReplicas(client, ids, options)
      return carried
    },
  })
}

async function inspectNodes(client: Client, quorum: WatchedQuorum, ids: readonly number[]): Promise<LeavingNode[]> {
  const registered = await registeredBrokers(client)
  const leavers: LeavingNode[] = []
  for (const id of ids) {
    const broker = registered.find(({ brokerId }) => brokerId === id)
    const members = quorum.members.filter(({ node }) => node === id)
    const [isVoter, isRunning] = [members.some(one => one.isVoter), members.some(one => one.isRunning)]
    const isKnown = broker !== undefined || isVoter
    const hasTraces =
      !isKnown &&
      ((await clearThroughOther(client, id, true)) || (await registeredControllers(client, quorum))?.has(id) === true)
    const options = isRunning ? await readVoterOptions(client, quorum, id) : null
    const address = isRunning && !broker?.isFenced ? broker : undefined
    leavers.push({ id, isBroker: broker !== undefined, isVoter, isRunning, hasTraces, address, options })
  }
  return leavers
}

/** Keeps those of `ids` that are still listed as brokers or still hold replicas. */
function placesIn({ nodes, partitions }: Layout, ids: readonly number[]): Location[] {
  const isThere = (id: number) =>
    nodes.some(node => node.id === id) || partitions.some(({ replicas }) => replicas.includes(id))
  return ids.filter(isThere).map(node => ({ node }))
}

function expectRemovable(quorum: WatchedQuorum, leavers: readonly LeavingNode[]): void {
  const ids = leavers.map(({ id }) => id)
  const joining = leavers.find(({ options }) => options?.isController && options.joinsByItself)
  if (joining && (joining.isVoter || !quorum.isStatic)) {
    throw new Failure(`${rejoinText(joining.id)}. Before a stop, run \`ottla cluster drain ${joining.id}\``)
  }
  if (!leavers.some(({ isVoter }) => isVoter)) return
  const staying = votersOf(quorum).filter(({ node }) => !ids.includes(node))
  if (staying.length === 0) throw new Failure(`no voter would be left. ${KEEP_VOTER_HINT}`)
  expectMajority(staying)
  expectUpgradable(quorum, ids)
}

function stepsOf(quorum: WatchedQuorum, leavers: readonly LeavingNode[]): string[] {
  const idsWith = (isWanted: (leaver: LeavingNode) => boolean) => leavers.filter(isWanted).map(({ id }) => id)
  const voters = idsWith(({ isVoter }) => isVoter)
  const known = idsWith(({ isBroker, isVoter, hasTraces }) => isBroker || isVoter || hasTraces)
  const left = idsOf(votersOf(quorum)).filter(id => !voters.includes(id))
  const removals = voters.map(id => removalLine(quorum, id))
  return [
    ...(voters.length > 0 ? [...upgradeLines(quorum), ...removals, ...countWarnings(left)] : []),
    ...(known.length > 0 ? [`Unregister ${nodesText(known)}, and delete the dynamic configs.`] : []),
    ...(leavers.some(({ isBroker, isVoter, isRunning }) => isBroker && isVoter && isRunning) ? [KEEP_VOTER_HINT] : []),
  ]
}

/**
 * Removes the leaving nodes from the voters. Voters that are down or behind are removed first, to keep a majority. The
 * leader is removed last, so that only one election is needed.
 */
async function removeVoters(client: Client, quorum: WatchedQuorum, ids: readonly number[], signal?: AbortSignal) {
  const leaving = votersOf(quorum).filter(({ node }) => ids.includes(node))
  if (leaving.length > 0 && quorum.isStatic) await makeDynamic(client, ids)
  for (const { node } of sortedBy(leaving, one => Number(one.isCaughtUp) + Number(one.node === quorum.leader))) {
    signal?.throwIfAborted()
    await removeVoter(client, node)
  }
}

/**
 * Unregisters a broker and deletes its dynamic configs. Returns advice for the user.
 *
 * Deleting the configs uncordons the broker, which could then get new replicas. So we unregister first if possible. On
 * Kafka, we may have to delete the configs first, because Kafka changes the configs of registered nodes only.
 */
async function unregister(client: Client, { id, address, options }: LeavingNode): Promise<string[]> {
  const clearsLast = options?.isController || (await clearThroughOther(client, id, true))
  const isCleared = !clearsLast && (await clearOptions(client, id, address))
  await unregisterAndWait(client, id)
  if (isCleared || (clearsLast && (await clearOptions(client, id, address)))) return []
  return [`If node ${id} had dynamic configs, they remain. A new node ${id} may need \`ottla cluster uncordon ${id}\`.`]
}

async function unregisterAndWait(client: Client, id: number): Promise<void> {
  await unregisterBroker(client, id)
  const isListed = async () => (await registeredBrokers(client)).some(({ brokerId }) => brokerId === id)
  await poll(client.timeoutMs, POLL_MS, async () => !(await isListed()))
}

/**
 * Moves off any replicas that were placed on the removed nodes by topics created during the drain. That can happen if
 * the nodes were not cordoned.
 */
async function moveLateReplicas(client: Client, ids: readonly number[], options: CarryOptions): Promise<void> {
  const layout = await readLayout(client)
  const holders = ids.filter(id => layout.partitions.some(({ replicas }) => replicas.includes(id)))
  if (holders.length === 0) return
  const planOf = drainPlan(holders.map(node => ({ node })))
  if (planOf(layout).blockers.some(({ reason }) => reason !== 'moving')) {
    throw new Failure(`a new topic has replicas on ${nodesText(holders)}. Restart that, and run this command again`)
  }
  await carryOut(client, current => drainPlan(placesIn(current, holders))(current), { ...options, agreed: undefined })
}

/**
 * Removes the node's controller registration, because a stale one blocks feature upgrades. Brokers cannot tell us which
 * controllers are registered, so this is tried for every removed node. Returns advice for the user.
 */
async function forgetController(client: Client, { id, isRunning, isVoter, hasTraces }: LeavingNode): Promise<string[]> {
  const outcome = await unregisterController(client, id)
  const again = `run \`ottla cluster remove ${id}\` again`
  if (outcome === 'unsupported' && (isVoter || hasTraces)) {
    return [`Node ${id} stays registered as a controller. From metadata.version 4.4-IV2 on, ${again} to change that.`]
  }
  if (outcome !== 'done' || !isRunning) return []
  const isBack = await poll(REGISTER_AGAIN_MS, POLL_MS, async () => (await unregisterController(client, id)) === 'done')
  return isBack ? [`Node ${id} registers as a controller as long as it runs. After its stop, ${again}.`] : []
}

function stopLines(leavers: readonly LeavingNode[]): string[] {
  const running = leavers.filter(({ isRunning }) => isRunning).map(({ id }) => id)
  if (running.length === 0) return []
  return [`Stop ${nodesText(running)} now, for good: a node that starts again joins the cluster again.`]
}
