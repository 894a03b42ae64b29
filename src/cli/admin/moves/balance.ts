/** `ottla cluster balance`, `drain`, `uncordon` and `cancel`. */

import { groupBy, unique } from '../../../base/lists.js'
import { isElectable } from '../../../kafka-client/admin/elections.js'
import { Failure } from '../../../kafka-client/failure.js'
import { getTopics } from '../../../kafka-client/partitions.js'
import type { Location } from '../../../planner/goal.js'
import { balancing } from '../../../tools/balance/balance.js'
import { cancelAll, needsItsMove } from '../../../tools/balance/cancel.js'
import { carryOut } from '../../../tools/balance/carry-out.js'
import { isClaimed, removeThrottles, unlessDenied } from '../../../tools/balance/claim.js'
import { knownPlaces, placeText, uncordon as uncordonPlace } from '../../../tools/balance/cordon.js'
import { drain as drainPlaces, drainPlan, expectAllVisible, placesToCordon } from '../../../tools/balance/drain.js'
import { readLayout } from '../../../tools/balance/read-layout.js'
import { partitionsText } from '../../../tools/balance/texts.js'
import type { AdminSession } from '../session.js'
import { counted } from '../table.js'
import type { MoveFlags } from './flags.js'
import { runPlan } from './run-plan.js'

interface BalanceFlags extends MoveFlags {
  readonly leaders?: boolean
  readonly fullPercent?: number
}

interface PlaceFlags extends MoveFlags {
  readonly dir?: string
}

export async function balance(session: AdminSession, flags: BalanceFlags, names: readonly string[]): Promise<void> {
  const { client } = session
  await getTopics(client, names)
  const { leaders, fullPercent } = flags
  const topics = names.length > 0 ? names : undefined
  const { planOf, explainImbalance, options } = balancing({ topics, leaders, fullPercent })
  const subject = names.length > 0 ? names.join(', ') : 'the cluster'
  await runPlan(session, flags, {
    action: `balance ${leaders ? 'the leaders of ' : ''}${subject}`,
    done: `The ${leaders ? 'leaders' : 'replicas'} of ${subject} are balanced.`,
    planOf,
    explainImbalance: (layout, plan) => explainImbalance(client, layout, plan),
    review: ({ nodes }) =>
      nodes.flatMap(({ id, directories }) => {
        const paths = directories.filter(({ isCordoned }) => isCordoned).map(({ path }) => path)
        const place = paths.length === directories.length ? `Node ${id}` : `${paths.join(', ')} on node ${id}`
        return paths.length > 0 ? [`${place} is cordoned, and gets no replicas until \`ottla cluster uncordon\`.`] : []
      }),
    stepsOf: ({ partitions }) => {
      const { length } = partitions.filter(one => isElectable(one) && options.elects(one))
      return length > 0 ? [`Returns ${counted(length, 'partition')} to the preferred leader.`] : []
    },
    carry: given => carryOut(client, planOf, { ...given, ...options }),
  })
}

export async function drain(session: AdminSession, flags: PlaceFlags, nodes: readonly number[]): Promise<void> {
  const { client } = session
  const places = placesOf(nodes, flags)
  const subject = places.map(placeText).join(', ')
  await runPlan(session, flags, {
    action: `drain ${subject}`,
    done: `No replica is left on ${subject}.`,
    planOf: drainPlan(places),
    stepsOf: async layout => {
      await expectAllVisible(client, layout, knownPlaces(layout, places))
      return placesToCordon(layout, places).map(
        place => `Cordons ${placeText(place)}, until \`ottla cluster uncordon\`.`,
      )
    },
    carry: options => drainPlaces(client, places, options),
  })
}

export async function uncordon(session: AdminSession, flags: PlaceFlags, nodes: readonly number[]): Promise<void> {
  const { client } = session
  const layout = await readLayout(client, [])
  const cordoned = []
  for (const place of knownPlaces(layout, placesOf(nodes, flags))) {
    const node = layout.nodes.find(({ id }) => id === place.node)!
    if (!node.isUp) throw new Failure(`node ${node.id} is down. Only a running node can change its configs.`)
    if (await uncordonPlace(client, node, place, true)) cordoned.push({ node, place })
  }
  const places = cordoned.map(({ place }) => place)
  const subject = places.map(placeText).join(', ')
  if (places.length === 0) return session.show([], ['Nothing is cordoned there.'])
  if (!(await session.confirm(`uncordon ${subject}`, places, []))) return
  for (const { node, place } of cordoned) await uncordonPlace(client, node, place, false)
  await session.show(places, [`Uncordoned ${subject}. To move replicas there, run \`ottla cluster balance\`.`])
}

export async function cancel(session: AdminSession, flags: MoveFlags): Promise<void> {
  const { client } = session
  const moving = (await readLayout(client)).partitions.filter(({ isMoving }) => isMoving)
  const isTaken = await isClaimed(client)
  if (moving.length > 0 || isTaken || flags.dryRun) {
    const kept = moving.filter(needsItsMove)
    const lines = [
      moving.length > 0 ? `Moving: ${partitionsText(moving)}.` : 'No partition is moving.',
      ...(kept.length > 0 ? [`These need their new replicas, and continue: ${partitionsText(kept)}.`] : []),
      ...(isTaken ? ['The command that has started moves stops if it still runs.'] : []),
    ]
    const action = `cancel ${counted(moving.length - kept.length, 'move')} and remove the throttles of commands`
    const data = moving.map(({ topic, partition }) => ({ topic, partition }))
    if (!(await session.confirm(action, data, lines))) return
  }
  if (moving.length === 0 && !isTaken) {
    // Remove throttles although nothing is moving: a node that was down when earlier moves ended may still have one.
    await removeThrottles(client).catch(unlessDenied)
    return session.show([], ['No partition is moving.'])
  }
  const notes: string[] = []
  const cancellations = await cancelAll(client, note => isTaken && notes.push(note))
  const byError = groupBy(cancellations, ({ error }) => error)
  const count = byError.get(null)?.length ?? 0
  const line = cancellations.length > 0 ? `Cancelled ${counted(count, 'move')}.` : 'No partition is moving.'
  await session.show(cancellations, [line, ...notes])
  byError.delete(null)
  const failures = [...byError].map(([error, some]) => `the moves of ${partitionsText(some)} continue: ${error}`)
  if (failures.length > 0) throw new Failure(failures.join('; '))
}

function placesOf(nodes: readonly number[], { dir }: PlaceFlags): Location[] {
  return unique(nodes).map(node => ({ node, directory: dir }))
}
