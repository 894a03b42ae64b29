import { HttpError } from '../../../http/route.js'
import type { Client } from '../../../kafka-client/client.js'
import { withCopiedBytes } from '../../../kafka-client/copied-bytes.js'
import { getPartitions, nameOf, type Partition } from '../../../kafka-client/partitions.js'
import { moving } from '../../../kafka-client/reassignments.js'
import { spreadReplicas } from '../../../kafka-client/replica-plan.js'
import { Survey } from '../../../kafka-client/survey.js'
import { promptly } from '../waiting.js'
import { partitionsOf } from './brokers.js'
import type { MoveListing, MovePlan } from './types.js'

/** The most partitions that a controller changes in one request. */
export const MOVES_MAX = 10_000
export const NO_CONTROLLER = 'No active controller responds. More than half of the voters must run.'

interface MoveQuestion {
  readonly topic: string
  readonly partitions: readonly number[] | undefined
  readonly brokers: readonly number[]
  /** By default the highest replication factor among the partitions. */
  readonly replicationFactor: number | undefined
}

export async function moveListing(client: Client): Promise<MoveListing> {
  const survey = new Survey(client)
  const rows = await promptly(client, moving(client), NO_CONTROLLER)
  return { moves: await withCopiedBytes(survey, rows), gaps: survey.gaps }
}

export async function previewMoves(client: Client, question: MoveQuestion): Promise<MovePlan> {
  const { topic, brokers } = question
  const partitions = await getPartitions(client, [topic], question.partitions)
  if (partitions.length > MOVES_MAX) throw new HttpError(400, `Choose at most ${MOVES_MAX} partitions.`)
  // A moving partition lists its old and new replicas, which would look like a higher replication factor.
  const inProgress = new Set((await moving(client)).map(nameOf))
  const busy = partitions.map(nameOf).find(name => inProgress.has(name))
  if (busy !== undefined) throw new HttpError(409, `${busy} is moving already. Wait for it, or cancel it.`)
  const running = new Map((await client.metadata([])).brokers.map(({ nodeId, rack }) => [nodeId, rack]))
  const absent = brokers.find(id => !running.has(id))
  if (absent !== undefined) throw new HttpError(409, `Broker ${absent} is not running.`)
  const current = partitions.map(({ replicas }) => replicas)
  const factor = question.replicationFactor ?? Math.max(...current.map(({ length }) => length))
  if (factor > brokers.length) throw new HttpError(400, `A replication factor of ${factor} needs ${factor} brokers.`)
  const plan = spreadReplicas(current, new Map(brokers.map(id => [id, running.get(id) ?? null])), factor)
  return {
    partitions: partitions.map(({ partition, replicas }, at) => ({
      topic,
      partition,
      previous: replicas,
      replicas: plan[at]!,
    })),
  }
}

export async function expectUpToDate(client: Client, { partitions }: MovePlan): Promise<void> {
  const topics = partitions.map(({ topic }) => topic)
  const current = byName(await partitionsOf(client, topics))
  const changed = partitions.find(one => current.get(nameOf(one))?.replicas.join() !== one.previous.join())
  if (changed === undefined) return
  throw new HttpError(409, `The replicas of ${nameOf(changed)} have changed. Nothing was started. Preview again.`)
}

function byName(partitions: readonly Partition[]): Map<string, Partition> {
  return new Map(partitions.map(partition => [nameOf(partition), partition]))
}
