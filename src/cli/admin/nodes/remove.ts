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
import { type Layout, minIsrWith } from '../../../planner/layout.js'
import type { Address } from '../../../runtime/host-addresses.js'
import { abridged, counted, nodesText } from '../../../runtime/text.js'
import { type CarryOptions, carryOut } from '../../../tools/balance/carry-out.js'
import { type DrainChoices, drain, drainPlan, expectAllVisible, findOversized } from '../../../tools/balance/drain.js'
import { readLayout } from '../../../tools/balance/read-layout.js'
import type { MoveFlags } from '../moves/flags.js'
import { runPlan } from '../moves/run-plan.js'
import type { AdminSession } from '../session.js'
import { closingLines, countWarnings, idsOf, rejoinText, removalLine, upgradeLines } from './voters.js'

const POLL_MS = 100
/** How long to watch whether an unregistered controller registers again, as a running Kafka controller does. */
const REGISTER_AGAIN_MS = 1000
const KEEP_VOTER_HINT = 'To remove only the broker of a node that remains a controller, add --keep-voter.'

interface RemoveFlags extends MoveFlags, DrainChoices {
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
  const { keepVoter = false } = flags
  const ids = ascending(unique(given))
  const quorum = await currentQuorum(client)
  const inspected = await inspectNodes(client, quorum, ids)
  const leavers = keepVoter ? inspected.map(asBrokerOnly) : inspected
  expectRemovable(quorum, leavers, (await client.metadata([])).brokers)
  const steps = stepsOf(quorum, leavers, keepVoter)
  const advice: string[] = []
  const subject = `${keepVoter ? 'broker on ' : ''}${nodesText(ids)}`
  await runPlan(session, flags, {
    action: `remove ${keepVoter ? 'the ' : ''}${subject}`,
    done: `The cluster has no ${subject}${steps.length > 0 ? ' any more' : ''}.`,
    planOf: layout => drainPlan(placesIn(layout, ids), flags)(layout),
    review: layout => reviewFactors(layout, ids, flags),
    stepsOf: async layout => {
      await expectAllVisible(client, layout, placesIn(layout, ids))
      return steps
    },
    carry: async options => {
      const places = placesIn(await readLayout(client), ids)
      const carried = await (places.length > 0
        ? drain(client, places, options, flags)
        : carryOut(client, drainPlan([]), options))
      if (!keepVoter) await removeVoters(client, quorum, ids, options.signal)
      for (const leaver of leavers.filter(isKnown)) {
        options.signal?.throwIfAborted()
        if (keepVoter) await unregisterAndWait(client, leaver.id)
        else advice.push(...(await unregister(client, leaver)))
      }
      await moveLateReplicas(client, ids, options, flags)
      return carried
    },
  })
  if (flags.dryRun) return
  if (!keepVoter) for (const leaver of leavers) advice.push(...(await forgetController(client, leaver)))
  const voters = idsOf(votersOf(quorum)).filter(id => !ids.includes(id))
  if (leavers.some(({ isVoter }) => isVoter)) advice.push(...closingLines(voters, true))
  for (const line of [...advice, ...stopLines(leavers, keepVoter)]) terminal.note(line)
}

/** Leaves out the controller of a node, which --keep-voter does not touch. */
function asBrokerOnly(node: LeavingNode): LeavingNode {
  return { ...node, isVoter: false, isRunning: node.address !== undefined, hasTraces: false, options: null }
}

function isKnown({ isBroker, isVoter, hasTraces }: LeavingNode): boolean {
  return isBroker || isVoter || hasTraces
}

/** Warns of the topics that will have fewer replicas. Throws if the user has not allowed that. */
function reviewFactors({ nodes, partitions }: Layout, ids: readonly number[], choices: DrainChoices): string[] {
  const brokers = nodes.map(({ id }) => id)
  const oversized = findOversized(partitions, brokers, ids)
  if (oversized.length === 0) return []
  const factor = brokers.filter(id => !ids.includes(id)).length
  const topicsOf = (some: typeof oversized) => abridged(unique(some.map(({ topic }) => topic)))
  if (!choices.lowerReplicationFactor) {
    throw new Failure(
      `nothing was changed. ${counted(factor, 'broker')} would remain, too few for the replicas of ` +
        `${topicsOf(oversized)}. Add a broker first, or keep fewer replicas with --lower-replication-factor.`,
    )
  }

  const lowered = `Warning: the replication factor of ${topicsOf(oversized)} falls to ${factor}.`
  const strict = oversized.filter(one => minIsrWith(one, factor) > factor)
  if (strict.length === 0) return [lowered]
  return [
    lowered,
    `Warning: writes will then need fewer replicas than min.insync.replicas of ${topicsOf(strict)} says.`,
  ]
}

async function inspectNodes(client: Client, quorum: WatchedQuorum, ids: readonly number[]): Promise<LeavingNode[]> {
  const registered = await registeredBrokers(client)
  const leavers: LeavingNode[] = []
  for (const id of ids) {
    const broker = registered.find(({ brokerId }) => brokerId === id)
    const members = quorum.members.filter(({ node }) => node === id)
    const [isVoter, isRunning] = [members.some(one => one.isVoter), members.some(one => one.isRunning)]
    const isMember = broker !== undefined || isVoter
    const hasTraces =
      !isMember &&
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

function expectRemovable(
  quorum: WatchedQuorum,
  leavers: readonly LeavingNode[],
  brokers: readonly { nodeId: number }[],
) {
  const ids = leavers.map(({ id }) => id)
  if (brokers.every(({ nodeId }) => ids.includes(nodeId))) throw new Failure('no running broker would be left')
  const joining = leavers.find(({ options }) => options?.isController && options.joinsByItself)
  if (joining && (joining.isVoter || !quorum.isStatic)) {
    throw new Failure(`${rejoinText(joining.id)}. Before a stop, run \`ottla cluster drain ${joining.id}\``)
  }
  if (!leavers.some(({ isVoter }) => isVoter)) return
  const staying = votersOf(quorum).filter(({ node }) => !ids.includes(node))
  if (staying.length === 0) throw new Failure(`the quorum needs a voter; add another one first. ${KEEP_VOTER_HINT}`)
  expectMajority(staying)
  expectUpgradable(quorum, ids)
}

function stepsOf(quorum: WatchedQuorum, leavers: readonly LeavingNode[], keepVoter: boolean): string[] {
  const idsWith = (isWanted: (leaver: LeavingNode) => boolean) => leavers.filter(isWanted).map(({ id }) => id)
  const voters = idsWith(({ isVoter }) => isVoter)
  const known = idsWith(isKnown)
  const rest = keepVoter ? 'keep the votes and the dynamic configs' : 'delete the dynamic configs'
  const left = idsOf(votersOf(quorum)).filter(id => !voters.includes(id))
  const removals = voters.map(id => removalLine(quorum, id))
  return [
    ...(voters.length > 0 ? [...upgradeLines(quorum), ...removals, ...countWarnings(left)] : []),
    ...(known.length > 0 ? [`Unregister ${nodesText(known)}, and ${rest}.`] : []),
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
async function moveLateReplicas(
  client: Client,
  ids: readonly number[],
  options: CarryOptions,
  choices: DrainChoices,
): Promise<void> {
  const layout = await readLayout(client)
  const holders = ids.filter(id => layout.partitions.some(({ replicas }) => replicas.includes(id)))
  if (holders.length === 0) return
  const planOf = drainPlan(
    holders.map(node => ({ node })),
    choices,
  )
  if (planOf(layout).blockers.some(({ reason }) => reason !== 'moving')) {
    throw new Failure(`a new topic has replicas on ${nodesText(holders)}. Restart that, and run this command again`)
  }
  await carryOut(client, current => drainPlan(placesIn(current, holders), choices)(current), {
    ...options,
    agreed: undefined,
  })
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

function stopLines(leavers: readonly LeavingNode[], keepVoter: boolean): string[] {
  const running = leavers.filter(({ isRunning }) => isRunning).map(({ id }) => id)
  if (running.length === 0) return []
  if (keepVoter)
    return [`Restart ${nodesText(running)} with process.roles=controller and only controller listeners, one at a time.`]
  return [`Stop ${nodesText(running)} now, for good: a node that starts again joins the cluster again.`]
}
