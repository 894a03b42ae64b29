/** `ottla cluster assignment`, `reassign` and `move`, and `ottla topics alter --replication-factor`. */

import { createReadStream } from 'node:fs'
import { ErrorCode } from '#protocol/errors.js'
import { unique } from '../../../base/lists.js'
import { Failure, Status } from '../../../kafka-client/failure.js'
import { getPartitions, getTopics, nameOf } from '../../../kafka-client/partitions.js'
import type { Plan } from '../../../planner/goal.js'
import type { Layout } from '../../../planner/layout.js'
import { minIsrWith } from '../../../planner/layout.js'
import { plan } from '../../../planner/plan.js'
import { type AssignmentFile, assignmentText, parseAssignmentFile } from '../../../tools/balance/assignment-file.js'
import { planAssignments, sharingRacks, type WantedReplicas } from '../../../tools/balance/assignments.js'
import { knownPlaces } from '../../../tools/balance/cordon.js'
import { readLayout, UNKNOWN_MIN_ISR, withDemotedDown } from '../../../tools/balance/read-layout.js'
import { partitionsText } from '../../../tools/balance/texts.js'
import type { AdminSession } from '../session.js'
import { counted } from '../table.js'
import { readAll } from '../terminal.js'
import type { MoveFlags } from './flags.js'
import { runPlan } from './run-plan.js'

/** The size limit of a reassignment file. It is enough for half a million partitions. */
const FILE_BYTES_MAX = 64 * 1024 * 1024
/** The number of mistakes that are shown. It is small because locating each mistake parses the file again. */
const SHOWN_REFUSALS_MAX = 5

export async function assignment(session: AdminSession, _flags: unknown, names: readonly string[]): Promise<void> {
  const { client, terminal } = session
  const { nodes, partitions } = await readLayout(
    client,
    names.length > 0 ? await getPartitions(client, names) : undefined,
  )
  // On a node with a single log directory, write "any" instead of its path, so that the file survives a path change.
  const haveChoice = new Set(nodes.filter(({ directories }) => directories.length > 1).map(({ id }) => id))
  const assignments = partitions.map(one => ({
    ...one,
    directories: one.directories.map((path, at) => (haveChoice.has(one.replicas[at]!) ? path : null)),
  }))
  const moving = partitions.filter(({ isMoving }) => isMoving)
  if (moving.length > 0) terminal.note(`Moving, and listed with their new replicas: ${partitionsText(moving)}.`)
  await terminal.write(assignmentText(assignments))
}

export async function reassign(session: AdminSession, flags: MoveFlags, path: string): Promise<void> {
  const name = path === '-' ? 'standard input' : path
  const { assignments, place } = await readAssignments(session, path, name)
  await runPlan(session, flags, {
    action: `reassign the partitions of ${name}`,
    done: `The replicas are where ${name} puts them.`,
    planOf: layout => planAssignments(layout, assignments),
    review: layout => {
      const { refusals, moves } = planAssignments(layout, assignments)
      const texts = refusals
        .slice(0, SHOWN_REFUSALS_MAX)
        .map(({ path: steps, message }) => steps.reduce((outer, step) => outer.at(step), place).describe(message))
      for (const text of texts) session.terminal.note(text)
      if (refusals.length > 0) {
        throw new Failure(`nothing was changed: ${counted(refusals.length, 'partition')} cannot be reassigned`)
      }
      const sharing = sharingRacks(layout, moves)
      const racks = `Warning: replicas of ${partitionsText(sharing)} will share a rack, although there are more racks.`
      return [...(sharing.length > 0 ? [racks] : []), ...fewerReplicas(moves)]
    },
  })
}

async function readAssignments({ terminal }: AdminSession, path: string, name: string): Promise<AssignmentFile> {
  const input = path === '-' ? terminal.stdio.stdin : createReadStream(path)
  const bytes = await readAll(input, FILE_BYTES_MAX).catch(error => {
    throw new Failure(`cannot read ${name}: ${error.message}`)
  })
  return parseAssignmentFile(name, bytes)
}

function fewerReplicas(moves: Plan['moves']): string[] {
  const shrinking = moves.filter(({ from, to }) => to.length < from.length)
  if (shrinking.length === 0) return []
  return [`Warning: ${partitionsText(shrinking)} will have fewer replicas, and survive fewer failures.`]
}

interface DiskFlags extends MoveFlags {
  readonly node: number
  readonly toDir: string
  readonly fromDir?: string
  readonly partition?: readonly number[]
}

export async function move(session: AdminSession, flags: DiskFlags, names: readonly string[]): Promise<void> {
  const { node, toDir, fromDir, partition: numbers } = flags
  const chosen = await getPartitions(session.client, names, numbers)
  const wanted = new Set(chosen.map(nameOf))
  const planOf = (layout: Layout) => planAssignments(layout, diskAssignments(layout, wanted, flags))
  const subject = numbers ? partitionsText(chosen) : unique(names).join(', ')
  const outcome = fromDir ? `no replica of ${subject} in ${fromDir}` : `its replicas of ${subject} in ${toDir}`
  await runPlan(session, flags, {
    action: `move the replicas of ${subject} on node ${node} to ${toDir}`,
    done: `Node ${node} has ${outcome}.`,
    planOf,
    review: layout => {
      const elsewhere = chosen.filter(({ replicas }) => !replicas.includes(node))
      if (elsewhere.length === chosen.length || (numbers && elsewhere.length > 0)) {
        throw new Failure(`node ${node} has no replica of ${partitionsText(elsewhere)}`)
      }
      const [refusal] = planOf(layout).refusals
      if (refusal !== undefined) throw new Failure(`nothing was changed: ${refusal.message}`)
      return []
    },
  })
}

function diskAssignments(
  layout: Layout,
  wanted: ReadonlySet<string>,
  { node, toDir, fromDir }: DiskFlags,
): WantedReplicas[] {
  if (layout.nodes.some(({ id, isUp }) => id === node && !isUp)) {
    throw new Failure(`node ${node} is down`, Status.FAILED, ErrorCode.BROKER_NOT_AVAILABLE)
  }
  const places = [toDir, fromDir].map(directory => ({ node, directory }))
  const [to, from] = knownPlaces(layout, places).map(({ directory }) => directory)
  if (to === from) throw new Failure('--from-dir and --to-dir are the same directory', Status.USAGE)
  return layout.partitions.flatMap(one => {
    const at = one.replicas.indexOf(node)
    if (at < 0 || !wanted.has(nameOf(one)) || (from !== undefined && one.directories[at] !== from)) return []
    return { ...one, directories: one.replicas.map(id => (id === node ? to! : null)) }
  })
}

/** Changes a topic's replication factor. This is safe for internal topics too, as no key changes its partition. */
export async function changeFactor(
  session: AdminSession,
  flags: MoveFlags & { readonly replicationFactor: number },
  topic: string,
) {
  const factor = flags.replicationFactor
  await getTopics(session.client, [topic])
  await runPlan(session, flags, {
    action: `change the replication factor of ${topic} to ${factor}`,
    done: `Topic ${topic} has a replication factor of ${factor}.`,
    planOf: layout => plan(withDemotedDown(layout), { factors: new Map([[topic, factor]]) }),
    review: ({ nodes, partitions }, { moves }) => {
      const changing = partitions.filter(one => one.topic === topic && one.replicas.length !== factor)
      if (changing.length === 0) return []
      if (factor > nodes.length) {
        throw new Failure(`a replication factor of ${factor} needs ${factor} brokers, and there are ${nodes.length}`)
      }
      const minIsr = minIsrWith(changing[0]!, factor)
      if (minIsr !== UNKNOWN_MIN_ISR && factor < minIsr) {
        const remedy = `ottla configs set --topic ${topic} min.insync.replicas=${factor}`
        throw new Failure(
          `topic '${topic}' has min.insync.replicas=${minIsr}. For fewer replicas, first run: ${remedy}`,
        )
      }
      if (minIsr === UNKNOWN_MIN_ISR && changing.some(({ replicas }) => replicas.length > factor)) {
        throw new Failure(`to check min.insync.replicas, this user needs DescribeConfigs on topic '${topic}'`)
      }
      return fewerReplicas(moves)
    },
  })
}
