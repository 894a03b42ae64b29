import { groupBy, sum, unique } from '../../base/lists.js'
import { applyIncremental, type ConfigOperation } from '../../config/alter.js'
import type { ConfigMap } from '../../config/layers.js'
import { type MetadataImage, NO_LEADER, ResourceType, type TopicImage } from '../../metadata/image.js'
import { configRecord } from '../../metadata/image-to-records.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { HEADROOM_PERCENT, type Move } from '../../planner/goal.js'
import { expectIsrKept, expectSafeMove } from '../../planner/invariants.js'
import type { DirectoryLayout, NodeLayout } from '../../planner/layout.js'
import { copiesOf, kindOfMove, schedule } from '../../planner/schedule.js'
import { listChanges, rateChanges } from '../../planner/throttles.js'
import { isReassigning } from '../cluster-view.js'
import type { CommandResult, ControllerContext } from '../command.js'
import type { PartitionTarget } from '../partitions/partition-change.js'
import { partitionChanger } from '../partitions/partition-changer.js'
import { buildNodeLayouts, buildPartitionLayout, isAbove, type LayoutInput, minIsrOf } from './layout.js'
import type { BalanceSettings } from './settings.js'
import { type MoveReason, type OwnMove, STATE_OPTION, stateText, storedStateText } from './state.js'

/** No more moves start once the stored state reaches this size. An option value is limited to 32,767 bytes. */
const STATE_BYTES_MAX = 24_000
/** Two directories of equal size may share a file system if their free space differs by at most this fraction. */
const FREE_SPACE_TOLERANCE = 0.001

export interface MoveChanges {
  readonly input: LayoutInput
  readonly settings: BalanceSettings
  /** The established nodes; all others are new and get replicas. Null before the first check or if balancing is off. */
  readonly settled: readonly number[] | null
  readonly running: readonly OwnMove[]
  /** Running moves to cancel. */
  readonly unwanted: readonly OwnMove[]
  /** Planned moves that may start. */
  readonly candidates: readonly Move[]
  readonly reason: MoveReason
  /** The topics that may still have replication throttles from earlier moves. */
  readonly throttled: Iterable<string>
}

export interface WrittenMoves {
  readonly started: readonly OwnMove[]
  readonly cancelled: readonly OwnMove[]
  /** The planned moves to remove from the queue, because they have started or have become impossible. */
  readonly used: ReadonlySet<Move>
  readonly running: readonly OwnMove[]
  readonly settled: readonly number[] | null
}

/**
 * Cancels and starts moves, and updates the throttles and the stored balancer state to match. All records go into one
 * batch, so no controller ever sees a move without its throttle and state entry. The plan may be stale, so each move is
 * checked against the current metadata.
 */
export function writeMoves(context: ControllerContext, changes: MoveChanges): CommandResult<WrittenMoves> {
  const records: MetadataRecord[] = []
  const cancelled = changes.unwanted.filter(move => cancel(context, move, records))
  const kept = changes.running.filter(move => !cancelled.includes(move))
  const { started, used } = start(context, { ...changes, running: kept }, records)
  const running = [...kept, ...started.filter(move => kindOfMove(move) !== 'instant')]
  // A repair moves replicas off a lost node. Mark that node as new, so that it gets replicas again if it returns.
  const emptied = started.flatMap(({ reason, from, to }) => (reason === 'repair' ? without(from, to) : []))
  const settled = changes.settled && without(changes.settled, emptied)
  const text = settled === null && running.length === 0 ? null : stateText({ settled: settled ?? [], moves: running })
  const state =
    text === storedStateText(context.image) ? [] : [configRecord(ResourceType.BROKER, '', STATE_OPTION, text)]
  return {
    records: [...throttleRecords(context.image, changes, running), ...state, ...records],
    response: { started, cancelled, used, running, settled },
  }
}

function without(ids: readonly number[], others: readonly number[]): number[] {
  return ids.filter(id => !others.includes(id))
}

/** Cancels a move by restoring the old replicas. Returns false if it cannot, e.g. if the ISR would shrink. */
function cancel(context: ControllerContext, move: OwnMove, records: MetadataRecord[]): boolean {
  const topic = context.image.topics.byId(move.topicId)
  const partition = topic?.partitions[move.partition]
  if (topic === undefined || partition === undefined || !isReassigning(partition)) return false
  if (partition.leader === NO_LEADER || without(partition.isr, move.from).length > 0) return false
  if (without(move.from, partition.replicas).length > 0) return false
  change(context, topic, move.partition, { replicas: move.from, addingReplicas: [], removingReplicas: [] }, records)
  return true
}

function start(context: ControllerContext, changes: MoveChanges, records: MetadataRecord[]) {
  const { input, settings, running, candidates, reason } = changes
  const started: OwnMove[] = []
  const used = new Set<Move>()
  if (candidates.length === 0) return { started, used }

  const { topics } = context.image
  const nodes = buildNodeLayouts(input)
  const partitions = [...candidates, ...running].flatMap(move => {
    const image = topics.partition(move.topic, move.partition)
    if (image === undefined) return []
    const draft = buildPartitionLayout(move.topic, move.partition, image, minIsrOf(input, move.topic))
    const isRunning = running.some(({ topic, partition }) => topic === move.topic && partition === move.partition)
    // Count at least one byte, so that a move of unknown size also counts towards the limit of parallel moves.
    return { ...draft, bytes: Math.max(move.bytes, 1), isMoving: draft.isMoving || isRunning }
  })

  const scheduled = schedule({ nodes, partitions }, candidates, running, settings.parallelMoves)
  // Drop blocked moves from the queue. Keep a move that only lacks space, if running moves may still free some.
  for (const [move, blockReason] of scheduled.blocked)
    if (blockReason !== 'space' || running.length === 0) used.add(move)

  const percent = settings.fullPercent - (reason === 'repair' ? 0 : HEADROOM_PERCENT)
  for (const move of scheduled.start) {
    const moving = [...running, ...started]
    if (Buffer.byteLength(stateText({ settled: [], moves: moving })) > STATE_BYTES_MAX) break
    const isFitting = fits(move, moving, nodes, percent)
    if (isFitting || moving.length === 0) used.add(move)
    if (!isFitting || !reassign(context, move, records)) continue
    started.push({ ...move, topicId: topics.byName(move.topic)!.id, reason })
  }

  return { started, used }
}

/**
 * Whether disk usage stays below `percent` on the move's target file systems, counting the `others` moves too.
 * DescribeLogDirs does not identify file systems, so directories with the same size and free space are assumed to share
 * one.
 */
function fits(move: Move, others: readonly Move[], nodes: readonly NodeLayout[], percent: number): boolean {
  const targetsOf = (one: Move) =>
    copiesOf(one).flatMap(({ node, directory }) => {
      const all = nodes.find(({ id }) => id === node)?.directories ?? []
      return all.filter(({ path }) => directory === null || path === directory)
    })
  return targetsOf(move).every(target => {
    const sharing = others.filter(other => targetsOf(other).some(directory => mayShareFileSystem(directory, target)))
    return !isAbove(target, percent, move.bytes + sum(sharing.map(({ bytes }) => bytes)))
  })
}

function mayShareFileSystem({ space: one }: DirectoryLayout, { space: other }: DirectoryLayout): boolean {
  if (one === null || other === null || one.totalBytes !== other.totalBytes) return false
  return Math.abs(one.freeBytes - other.freeBytes) <= FREE_SPACE_TOLERANCE * one.totalBytes
}

/** Starts a reassignment. Unlike AlterPartitionReassignments, it lets a replica stay on an unregistered node. */
function reassign(context: ControllerContext, move: Move, records: MetadataRecord[]): boolean {
  const { from, to } = move
  const topic = context.image.topics.byName(move.topic)!
  if (topic.partitions[move.partition]!.leader === NO_LEADER) return false
  expectSafeMove(move, topic.partitions[move.partition]!)
  const [addingReplicas, removingReplicas] = [without(to, from), without(from, to)]
  const target = { replicas: [...to, ...removingReplicas], addingReplicas, removingReplicas }
  change(context, topic, move.partition, target, records)
  return true
}

function change(
  context: ControllerContext,
  topic: TopicImage,
  partition: number,
  target: PartitionTarget,
  records: MetadataRecord[],
): void {
  expectIsrKept(`${topic.name}-${partition}`, topic.partitions[partition]!, target)
  const record = partitionChanger(context)(topic, partition, { target, election: 'online' })
  if (record !== null) records.push(record)
}

/**
 * Builds the throttle config records. Throttle rates are removed only after the last move ends, because each change
 * makes brokers reload their configuration.
 */
function throttleRecords(image: MetadataImage, changes: MoveChanges, running: readonly OwnMove[]): MetadataRecord[] {
  const { configs, cluster } = image
  const byTopic = groupBy(running, ({ topic }) => topic)
  const lists = unique([...changes.throttled, ...byTopic.keys()]).flatMap(topic =>
    optionRecords(image, ResourceType.TOPIC, topic, options => listChanges('auto', options, byTopic.get(topic) ?? [])),
  )
  const involved = unique(running.flatMap(({ from, to }) => [...from, ...to])).filter(id => cluster.brokers.has(id))
  const names = running.length > 0 ? involved.map(String) : configs.resourceNames(ResourceType.BROKER).filter(Boolean)
  const rate = running.length > 0 ? changes.settings.bytesPerSecond : null
  const rates = names.flatMap(name =>
    optionRecords(image, ResourceType.BROKER, name, node =>
      rateChanges('auto', { node, cluster: configs.of(ResourceType.BROKER, '') }, rate),
    ),
  )
  return [...rates, ...lists]
}

/** Builds the ConfigRecords for a resource by applying `changesOf` repeatedly until it returns no changes. */
function optionRecords(
  { configs }: MetadataImage,
  type: number,
  resource: string,
  changesOf: (options: ConfigMap) => readonly ConfigOperation[],
): MetadataRecord[] {
  let options = configs.of(type, resource)
  const values = new Map<string, string | null>()
  for (let operations = changesOf(options); operations.length > 0; operations = changesOf(options)) {
    const altered = applyIncremental(type === ResourceType.TOPIC ? 'topic' : 'broker', options, operations)
    // Stop if nothing changed. SUBTRACT cannot remove a list entry that a user wrote in another notation, so the loop
    // would never end.
    if (!altered.ok || altered.changes.length === 0) break
    options = altered.config
    for (const { name, value } of altered.changes) values.set(name, value)
  }
  return Array.from(values, ([name, value]) => configRecord(type, resource, name, value))
}
