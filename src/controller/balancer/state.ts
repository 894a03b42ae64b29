/**
 * The balancer's persistent state, from which the next controller resumes. It is stored as a dynamic cluster option, so
 * that Kafka nodes can replay it. It is written in the same batch as the related reassignments and throttles.
 */
import { type MetadataImage, type PartitionImage, ResourceType } from '../../metadata/image.js'
import type { Move } from '../../planner/goal.js'

export const STATE_OPTION = 'auto.balance.state'

/** The reasons to move replicas, most urgent first: a lost node, a full disk, a new node. */
export const REASONS = ['repair', 'relief', 'fill'] as const
export type MoveReason = (typeof REASONS)[number]

/** A replica move started by the balancer. It adds at most one node to the partition. */
export interface OwnMove extends Move {
  readonly topicId: string
  readonly reason: MoveReason
}

export interface BalanceState {
  /** The established nodes. Every other node counts as new, and the balancer moves replicas onto it. */
  readonly settled: readonly number[]
  readonly moves: readonly OwnMove[]
}

type StoredMove = [string, number, MoveReason, number, number[], number[], (string | null)[]]

export function stateText({ settled, moves }: BalanceState): string {
  const rows = moves.map(one => [one.topicId, one.partition, one.reason, one.bytes, one.from, one.to, one.directories])
  return JSON.stringify({ settled, moves: rows })
}

export function storedStateText({ configs }: MetadataImage): string | null {
  return configs.of(ResourceType.BROKER, '').get(STATE_OPTION) ?? null
}

/** Parses the stored state; null if it is missing or invalid. Omits moves whose partition now has another target. */
export function storedState(image: MetadataImage): BalanceState | null {
  let parsed: { settled?: unknown; moves?: unknown } | null
  try {
    parsed = JSON.parse(storedStateText(image) ?? 'null')
  } catch {
    return null
  }
  if (!isIds(parsed?.settled) || !Array.isArray(parsed.moves) || !parsed.moves.every(isStoredMove)) return null
  const moves = parsed.moves.flatMap(([topicId, partition, reason, bytes, from, to, directories]) => {
    const topic = image.topics.byId(topicId)
    if (topic === undefined || !isHeadingFor(topic.partitions[partition], to)) return []
    return { topicId, topic: topic.name, partition, reason, bytes, from, to, directories }
  })
  return { settled: parsed.settled, moves }
}

function isIds(value: unknown): value is number[] {
  return Array.isArray(value) && value.every(Number.isInteger)
}

function isStoredMove(row: unknown): row is StoredMove {
  if (!Array.isArray(row)) return false
  const [topicId, partition, reason, bytes, from, to, directories] = row
  const arePaths = Array.isArray(directories) && directories.every(path => path === null || typeof path === 'string')
  const isNamed = typeof topicId === 'string' && REASONS.includes(reason)
  return isNamed && isIds([partition, bytes]) && isIds(from) && isIds(to) && arePaths
}

export function partitionKey({ topic, partition }: Pick<Move, 'topic' | 'partition'>): string {
  return `${topic}-${partition}`
}

/** Returns the replicas that the partition will have once its reassignment completes. */
export function targetOf({ replicas, removingReplicas }: PartitionImage): readonly number[] {
  return removingReplicas.length === 0 ? replicas : replicas.filter(id => !removingReplicas.includes(id))
}

export function isHeadingFor(partition: PartitionImage | undefined, replicas: readonly number[]): boolean {
  return partition !== undefined && targetOf(partition).join() === replicas.join()
}
