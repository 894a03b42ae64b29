import { groupBy, sum, unique } from '../../base/lists.js'
import { applyIncremental, type ConfigOperation } from '../../config/alter.js'
import type { ConfigMap } from '../../config/layers.js'
import { type MetadataImage, NO_LEADER, ResourceType, type TopicImage } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { HEADROOM_PERCENT, type Move } from '../../planner/goal.js'
import { expectIsrKept, expectSafeMove } from '../../planner/invariants.js'
import type { DirectoryLayout, NodeLayout } from '../../planner/layout.js'
import { copiesOf, kindOfMove, schedule } from '../../planner/schedule.js'
import { listChanges, rateChanges } from '../../planner/throttles.js'
import type { ControllerContext, Outcome } from '../command.js'
import type { PartitionTarget } from '../partitions/partition-change.js'
import { partitionChanger } from '../partitions/partition-changer.js'
import type { BalanceSettings } from './settings.js'
import { isReassigning, type OwnMove, type Reason, STATE_OPTION, stateText, storedStateText } from './state.js'
import { draftOf, isAbove, minIsrOf, nodesOf, type Survey } from './survey.js'

/** No further move starts if the state has this many bytes. The value of an option is limited to 32,767. */
const STATE_BYTES_MAX = 24_000
/** File systems of one size whose free space differs by less than this part of it may be the same. */
const LOOKALIKE_SHARE = 0.001

export interface MoveChanges {
  readonly survey: Survey
  readonly settings: BalanceSettings
  /** Null if automatic balancing is off, or has not yet found out. */
  readonly settled: readonly number[] | null
  readonly running: readonly OwnMove[]
  /** Running moves to cancel. */
  readonly unwanted: readonly OwnMove[]
  /** Planned moves that may start. */
  readonly candidates: readonly Move[]
  readonly reason: Reason
  /** The topics that may have throttles of earlier moves. */
  readonly throttled: Iterable<string>
}

export interface Written {
  readonly started: readonly OwnMove[]
  readonly cancelled: readonly OwnMove[]
  /** The candidates that have started, or that no longer can. */
  readonly used: ReadonlySet<Move>
  readonly running: readonly OwnMove[]
  readonly settled: readonly number[] | null
}

/**
 * Cancels and starts moves, and brings throttles and the stored state in line with those that run afterwards. All
 * records are in one batch, so no controller ever sees a move without its throttle and its entry in the state. The
 * plan may be old, so each move is checked against the state of this moment.
 */
export function writeMoves(context: ControllerContext, changes: MoveChanges): Outcome<Written> {
  const records: MetadataRecord[] = []
  const cancelled = changes.unwanted.filter(move => cancel(context, move, records))
  const kept = changes.running.filter(move => !cancelled.includes(move))
  const { started, used } = start(context, { ...changes, running: kept }, records)
  const running = [...kept, ...started.filter(move => kindOfMove(move) !== 'instant')]
  // A node that has lost replicas to a repair is filled again if it returns.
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

/** Returns to the old replicas in their old order. That must wait while it would take a replica out of the ISR. */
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
  const { survey, settings, running, candidates, reason } = changes
  const started: OwnMove[] = []
  const used = new Set<Move>()
  if (candidates.length === 0) return { started, used }
  const { topics } = context.image
  const nodes = nodesOf(survey)
  const partitions = [...candidates, ...running].flatMap(move => {
    const image = topics.partition(move.topic, move.partition)
    if (image === undefined) return []
    const draft = draftOf(move.topic, move.partition, image, minIsrOf(survey, move.topic))
    const isRunning = running.some(({ topic, partition }) => topic === move.topic && partition === move.partition)
    // A size of 0 may only be unknown, so such moves count towards the limit too.
    return { ...draft, bytes: Math.max(move.bytes, 1), isMoving: draft.isMoving || isRunning }
  })
  const scheduled = schedule({ nodes, partitions }, candidates, running, settings.parallelMoves)
  // The moves in progress may make room. Without any, waiting is of no use.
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
 * Whether the copies of a move keep their file systems below `percent`. Several directories or nodes may share a file
 * system, which no response tells. So all that is on its way to a file system that looks the same counts too.
 */
function fits(move: Move, others: readonly Move[], nodes: readonly NodeLayout[], percent: number): boolean {
  const targetsOf = (one: Move) =>
    copiesOf(one).flatMap(({ node, directory }) => {
      const all = nodes.find(({ id }) => id === node)?.directories ?? []
      return all.filter(({ path }) => directory === null || path === directory)
    })
  return targetsOf(move).every(target => {
    const sharing = others.filter(other => targetsOf(other).some(directory => looksAlike(directory, target)))
    return !isAbove(target, percent, move.bytes + sum(sharing.map(({ bytes }) => bytes)))
  })
}

function looksAlike({ space: one }: DirectoryLayout, { space: other }: DirectoryLayout): boolean {
  if (one === null || other === null || one.totalBytes !== other.totalBytes) return false
  return Math.abs(one.freeBytes - other.freeBytes) <= LOOKALIKE_SHARE * one.totalBytes
}

/** Unlike AlterPartitionReassignments, this lets a replica stay on a node that is no longer registered. */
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

/** A node keeps its rates until no move is left, because each change makes all brokers apply their options again. */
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

/** The records that apply `changesOf` to a resource until it asks for nothing more. */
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
    // A list that a user wrote in another notation may have entries that cannot be subtracted.
    if (!altered.ok || altered.changes.length === 0) break
    options = altered.config
    for (const { name, value } of altered.changes) values.set(name, value)
  }
  return Array.from(values, ([name, value]) => configRecord(type, resource, name, value))
}

function configRecord(resourceType: number, resourceName: string, name: string, value: string | null): MetadataRecord {
  return { type: 'ConfigRecord', version: 0, value: { resourceType, resourceName, name, value } }
}
