import { HttpError } from '../../../../base/http.js'
import { unique } from '../../../../base/lists.js'
import { moving, withCopiedBytes } from '../../../../kafka-client/admin/reassignments.js'
import { Survey } from '../../../../kafka-client/admin/survey.js'
import type { Client } from '../../../../kafka-client/client.js'
import { getPartitions, nameOf, type TopicPartition } from '../../../../kafka-client/partitions.js'
import { endsBelowMinIsr } from '../../../../planner/layout.js'
import { belowMinIsrText } from '../../../../tools/balance/assignments.js'
import { planInSlices } from '../../../../tools/balance/carry-out.js'
import { readLayout } from '../../../../tools/balance/read-layout.js'
import { describeBlockers } from '../../../../tools/balance/texts.js'
import { awaitBriefly } from '../waiting.js'
import { readPartitions } from './brokers.js'
import type { MoveListing, MovePlan } from './types.js'

/** The maximum number of partitions that the controller reassigns in one request. */
export const MOVES_MAX = 10_000
export const NO_CONTROLLER = 'No active controller responds. More than half of the voters must run.'

interface MoveRequest {
  readonly topic: string
  readonly partitions: readonly number[] | undefined
  readonly brokers: readonly number[]
  /** The new replication factor. Defaults to the highest one among the chosen partitions. */
  readonly replicationFactor: number | undefined
}

export async function moveListing(client: Client): Promise<MoveListing> {
  const survey = new Survey(client)
  const rows = await awaitBriefly(client, moving(client), NO_CONTROLLER)
  return { moves: await withCopiedBytes(survey, rows), gaps: survey.gaps }
}

/** Plans an even spread of the chosen partitions over the chosen brokers, ignoring the brokers' other load. */
export async function previewMoves(client: Client, question: MoveRequest, signal: AbortSignal): Promise<MovePlan> {
  const { topic, brokers } = question
  const chosen = await getPartitions(client, [topic], question.partitions)
  if (chosen.length > MOVES_MAX) throw new HttpError(400, `Choose at most ${MOVES_MAX} partitions.`)
  const layout = await readLayout(client, chosen)
  const { nodes, partitions } = layout
  const busy = partitions.find(({ isMoving }) => isMoving)
  if (busy !== undefined) throw new HttpError(409, `${nameOf(busy)} is moving already. Wait for it, or cancel it.`)
  const absent = brokers.find(broker => !nodes.some(({ id, isUp }) => id === broker && isUp))
  if (absent !== undefined) throw new HttpError(409, `Broker ${absent} is not running.`)
  const demoted = nodes.find(({ id, isDemoted }) => isDemoted && brokers.includes(id))
  if (demoted !== undefined) throw new HttpError(409, `Broker ${demoted.id} is demoted as sick.`)
  const factor = question.replicationFactor ?? Math.max(...partitions.map(({ replicas }) => replicas.length))
  if (factor > brokers.length) throw new HttpError(400, `A replication factor of ${factor} needs ${factor} brokers.`)
  const known = unique([...nodes.map(({ id }) => id), ...partitions.flatMap(({ replicas }) => replicas)])
  const leaving = known.filter(id => !brokers.includes(id)).map(node => ({ node }))
  const plan = await planInSlices(layout, { evens: 'all', leaving, factors: new Map([[topic, factor]]) }, signal)
  if (plan.blockers.length > 0) throw new HttpError(409, describeBlockers(plan.blockers).join(' '))
  const targets = new Map(plan.moves.map(({ partition, to }) => [partition, to]))
  return {
    partitions: partitions.map(({ partition, replicas }) => ({
      topic,
      partition,
      previous: replicas,
      replicas: targets.get(partition) ?? replicas,
    })),
  }
}

/** Throws if the replicas have changed since the preview, or if the plan would violate min.insync.replicas. */
export async function expectStartable(client: Client, { partitions }: MovePlan): Promise<void> {
  const topics = partitions.map(({ topic }) => topic)
  const current = byName(await readPartitions(client, topics))
  const changed = partitions.find(one => current.get(nameOf(one))?.replicas.join() !== one.previous.join())
  if (changed !== undefined) {
    throw new HttpError(409, `The replicas of ${nameOf(changed)} have changed. Nothing was started. Preview again.`)
  }
  const states = byName((await readLayout(client, partitions)).partitions)
  for (const { replicas, ...one } of partitions) {
    const state = states.get(nameOf(one))
    const isReordered = replicas.length === one.previous.length && replicas.every(id => one.previous.includes(id))
    if (state === undefined || isReordered || !endsBelowMinIsr(state, replicas)) continue
    throw new HttpError(409, `Nothing was started: ${belowMinIsrText(state, replicas)}.`)
  }
}

function byName<T extends TopicPartition>(partitions: readonly T[]): Map<string, T> {
  return new Map(partitions.map(partition => [nameOf(partition), partition]))
}
