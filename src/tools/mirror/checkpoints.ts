/*
 * A checkpoint records a consistent state of the source that the target has in full. If the source is lost, the
 * mirrored topics fail over to that state. The order of the steps matters:
 *
 *   1. Read the log start offsets. An application such as Kafka Streams commits its offsets and then deletes the
 *      records that it has read. If step 2 came first, a group's offset could point at deleted records.
 *   2. Read the consumer group offsets. If step 3 came first, a group's offset could point beyond the stored records.
 *   3. Sample the high watermarks, and wait until the target has stored all batches below them.
 *   4. List the topics again. Abandon the checkpoint if there is a new partition, which may hold part of a transaction.
 *   5. Sync the schemas. This comes after step 3, so that the target has the schema of every stored record.
 */

import { groupBy, sum, unique } from '../../base/lists.js'
import { OFFSETS_TOPIC } from '../../controller/internal-topics.js'
import { EARLIEST } from '../../kafka-client/leader-requests.js'
import { nameOf, type TopicPartition } from '../../kafka-client/partitions.js'
import { type Problem, type ProblemKind, partitionOf } from '../transfer/report.js'
import type { GroupName, SavedGroup } from '../transfer/saved.js'
import { listProblems } from './reporter.js'
import type { MirrorSession } from './session.js'
import type { SettingsFollower } from './settings-follower.js'
import { CutSearch, checkpointAbandoned } from './source/cut-search.js'
import { GroupReading } from './source/group-reading.js'
import { listAll } from './source/requests.js'
import type { SourceLog } from './source/source-log.js'
import { release } from './target/staging.js'
import {
  type CutRow,
  isSameCut,
  type MirrorState,
  type OffsetRow,
  offsetKey,
  paddedEndOf,
  type TopicRow,
} from './target/state.js'
import type { TopicFollower } from './topic-follower.js'

/** The pause between checkpoints while batches are staged, and while none are. */
const BUSY_PAUSE_MS = 100
const IDLE_PAUSE_MS = 800
/** Each checkpoint lists all partitions and all offsets of groups, so a large source is asked less often. */
const PAUSE_MS_PER_ROW = 0.1
/** An idle partition adds less to the pause, because its high watermark is sampled only once. */
const PAUSE_MS_PER_IDLE_ROW = 0.03
/** The shortest time without a new record after which the source counts as quiet. */
const QUIET_MS = 750
/** If the last checkpoint is older than this, the status lists what the next one is waiting for. */
const OVERDUE_MS = 2000
/**
 * If compaction may have removed records during a checkpoint, we retry the checkpoint at most this many times in a row.
 * See `#judgeGaps`.
 */
const GAP_ATTEMPTS_MAX = 3
/**
 * A checkpoint lists at most this many producers with open transactions, or share groups. A list need not be complete,
 * because one entry is enough to make `ottla mirror promote --strict` fail.
 */
const LISTED_MAX = 10
/** How long the offset of a deleted group is remembered. By then it has expired in the target too. */
const GONE_OFFSET_MS = 8 * 86_400_000

interface SchemaSync {
  sync(): Promise<unknown>
  /** Whether the schemas were read after this monotonic time. If not, they soon will be. */
  catchUp(since: number): boolean
}

export class Checkpointer {
  readonly #session: MirrorSession
  readonly #topics: TopicFollower
  readonly #settings: SettingsFollower
  readonly #schemas: SchemaSync
  /** The monotonic time at which a checkpoint last had new records. */
  #changedAt: number
  #takenAt = -Infinity
  /** The partitions that had new records in the last checkpoint. */
  #receiving: readonly SourceLog[] = []
  /** Why the last attempt has failed, or null. */
  #failure: string | null = null
  #attemptsWithGaps = 0

  constructor(session: MirrorSession, topics: TopicFollower, settings: SettingsFollower, schemas: SchemaSync) {
    this.#session = session
    this.#topics = topics
    this.#settings = settings
    this.#schemas = schemas
    this.#changedAt = session.job.clock.now()
  }

  /**
   * Lists what delays the next checkpoint. It also lists the partitions that still receive records, because a failover
   * to the target (a promotion) waits until the source is idle.
   */
  listWaits(): Problem[] {
    const { logs, job, target } = this.#session
    const running = logs.filter(log => log.stopped === null)
    const isOverdue = job.clock.now() - this.#takenAt > OVERDUE_MS
    const isAwaited = (log: SourceLog) =>
      (target.state.topics.get(log.topic)!.isUnfinished && !log.hasCaughtUp) ||
      (isOverdue && (log.stage.name !== 'copying' || log.withEmptyTail(log.storedOffset) < log.neededOffset))
    const name = (some: readonly SourceLog[], kind: ProblemKind, text: string) =>
      some.map(log => ({ kind, ...partitionOf(log), text: `${log.name} ${text}.` }))
    return [
      ...(isOverdue && this.#failure !== null ? [{ kind: 'task-failing', text: this.#failure } as const] : []),
      ...name(running.filter(isAwaited), 'partition-behind', 'has not caught up'),
      ...name(
        running.filter(log => this.#isUnchecked(log)),
        'unproven-tombstones',
        'is checked for missed tombstones',
      ),
      ...name(this.#receiving, 'partition-receiving', 'still gets records'),
    ]
  }

  /** Takes a checkpoint, and releases its batches. */
  async step(): Promise<void> {
    const session = this.#session
    const logs = this.#chooseLogs()
    if (logs === null) return session.pause(BUSY_PAUSE_MS)
    const groups = new GroupReading(session.job.source.client)
    const search = new CutSearch(session, logs, groups)
    try {
      await this.#take(logs, search, groups)
    } catch (error) {
      this.#failure = `The last attempt at a checkpoint has failed: ${(error as Error).message}`
      throw error
    } finally {
      search.close()
    }
    this.#failure = null
    this.#takenAt = session.job.clock.now()
    await session.endOnFailure(release(session.target, 'wait'))
    session.hasCheckpoint = true
  }

  /** Waits until the next checkpoint is due. */
  async rest(): Promise<void> {
    const session = this.#session
    const { staging, state } = session.target
    const { clock } = session.job
    const takenAt = this.#takenAt
    const rows = sum([...this.#topics.listed.values()].map(({ partitions }) => partitions.length)) + state.offsets.size
    const idleRows = session.logs.filter(log => log.stopped === null && log.transactions.isIdle).length
    const pauseMs = (rows - idleRows) * PAUSE_MS_PER_ROW + idleRows * PAUSE_MS_PER_IDLE_ROW
    await session.pause(takenAt + Math.max(BUSY_PAUSE_MS, pauseMs) - clock.now())
    const isIdle = () => staging.neededOffset === staging.endOffset && !session.signal.aborted
    while (isIdle() && clock.now() - takenAt < IDLE_PAUSE_MS) await session.pause(BUSY_PAUSE_MS)
  }

  /** Topics join when their first copy has caught up. Returns null while the first checkpoint must wait for that. */
  #chooseLogs(): SourceLog[] | null {
    const { topics, values } = this.#session.target.state
    const running = this.#session.logs.filter(log => log.stopped === null)
    const isUnfinished = (log: SourceLog) => topics.get(log.topic)!.isUnfinished
    if (running.every(log => log.hasCaughtUp || !isUnfinished(log))) return running
    return values.checkpoint === undefined ? null : running.filter(log => !isUnfinished(log))
  }

  #isUnchecked(log: SourceLog): boolean {
    return log.history.mayLackTombstones && !this.#session.withDeletedKeys.has(log) && log.transactions.open.size === 0
  }

  async #take(logs: readonly SourceLog[], search: CutSearch, groups: GroupReading): Promise<void> {
    const session = this.#session
    const { job, target } = session
    const { state } = target
    const [timeMs, startedAt] = [job.clock.wallTime(), job.clock.now()]
    const leftOut = listLeftOut(session.logs, logs)
    // The markers that were fetched before the first sample are in every cut, also those of a partition left out.
    const otherCuts = leftOut.map(log => cutRow(log, state.cuts.get(log.name)?.startOffset ?? 0, log.storedOffset, []))
    const gapCounts = logs.map(log => log.gapCounts.ofTransactions)

    const offsetsTopic = this.#topics.listed.get(OFFSETS_TOPIC)
    const starts = await listAll(job.source.client, logs, EARLIEST)
    const ends = new Map(logs.map(log => [log.name, log.reachedOffset]))
    if (job.settings.copiesGroups) await groups.begin(offsetsTopic, listKnownGroups(state), ends)
    const cut = await search.run()
    await this.#topics.sync()
    search.expectValid()
    const hasNewOffsets = offsetsTopic === undefined && this.#topics.listed.has(OFFSETS_TOPIC)
    if (hasNewOffsets || session.logs.length > logs.length + leftOut.length)
      throw checkpointAbandoned('partitions were added')
    const unprovenTables = this.#judgeGaps(logs.filter((log, at) => log.gapCounts.ofTransactions > gapCounts[at]!))
    // We may have assumed that the last offsets of a source log hold no batches, and then fetched batches at those
    // offsets after all. Abandon the checkpoint if the target has not stored these batches yet.
    const unstored = logs.find((log, at) => log.withEmptyTail(log.storedOffset) < search.samples[at]!.at(-1)!)
    if (unstored !== undefined) throw checkpointAbandoned(`${unstored.name} has new records after a gap`)
    const late = groupBy(cut.late, ({ partition }) => partition)
    const cuts = logs.map((log, at) => {
      const lateCommits = (late.get(log.name) ?? []).map(({ marker }) => marker!.offset)
      return cutRow(log, starts[at]!, search.samples[at]!.at(-1)!, lateCommits)
    })
    const absentTopics = this.#topics.listAbsent()
    await this.#schemas.sync()

    const before = logs.map(log => state.cuts.get(log.name))
    this.#receiving = logs.filter((_, at) => paddedEndOf(cuts[at]![1]) !== paddedEndOf(before[at]))
    const isBusy = logs.some(log => this.#isUnchecked(log)) || leftOut.some(log => log.stopped === null)
    if (this.#receiving.length > 0 || isBusy || cut.late.size > 0) this.#changedAt = job.clock.now()
    const isStill = startedAt - this.#changedAt >= QUIET_MS
    const isQuiet = isStill && this.#schemas.catchUp(this.#changedAt) && (await this.#settings.syncWhileQuiet())

    session.problems.set('groups', groups.report.problems)
    const hasAllGroups = job.settings.copiesGroups && groups.report.problems.length === 0 && !this.#topics.mayHideGroups
    const [saved, rows] = [groups.groups(cut.late), new Map(cuts)]
    const mayRedeliver = ({ type, offsets }: SavedGroup) =>
      type === 'share' && offsets.some(one => !one.deliveries && rows.has(nameOf(one)))
    const checkpoint = {
      number: (state.values.checkpoint?.number ?? 0) + 1,
      timeMs,
      isQuiet,
      hasExactOffsets: hasAllGroups && (groups.isExact || isStill) && cut.isCausal,
      unprovenShareGroups: saved.flatMap(one => (mayRedeliver(one) ? one.id : [])).slice(0, LISTED_MAX),
      unprovenProducers: [...cut.guessed, ...cut.assumed],
      openProducers: listOpenProducers(logs),
      unprovenTables,
      selection: job.settings.selection,
      absentTopics,
    }
    const offsets = offsetRows(state, saved, id => groups.isUnread(id), rows, timeMs)
    // Store the current problems in the same write as the checkpoint. A failover may use the checkpoint immediately,
    // and must be able to report what is missing from it.
    const change = () => ({
      checkpoint,
      cuts: [...cuts.filter((entry, at) => !isSameCut(entry[1], before[at])), ...otherCuts],
      offsets,
      topics: topicRows(state, logs, leftOut),
      problems: listProblems(session),
    })
    await session.storeHistories(logs)
    await session.update(change)
  }

  /**
   * Abandons the checkpoint if we found a new offset gap in a compacted log while taking the checkpoint. The gap may be
   * harmless, because some brokers skip an offset for each transaction. But compaction may also have removed a key's
   * value there, and the checkpoint may be too early to include the key's newer value.
   *
   * After GAP_ATTEMPTS_MAX abandoned attempts in a row, we accept the gaps and return the affected partitions.
   */
  #judgeGaps(withGaps: readonly SourceLog[]): TopicPartition[] {
    const tables = withGaps.filter(log => log.compaction.isOn)
    this.#attemptsWithGaps = tables.length === 0 ? 0 : this.#attemptsWithGaps + 1
    const mayRetry = tables.length > 0 && this.#attemptsWithGaps <= GAP_ATTEMPTS_MAX
    if (mayRetry) throw checkpointAbandoned(`records were removed from ${tables[0]!.name}`)
    return tables.map(partitionOf)
  }
}

function listLeftOut(all: readonly SourceLog[], chosen: readonly SourceLog[]): SourceLog[] {
  if (chosen.length === all.length) return []
  const covered = new Set(chosen)
  return all.filter(log => !covered.has(log))
}

function cutRow(log: SourceLog, startOffset: number, sample: number, lateCommits: number[]): [string, CutRow] {
  const endOffset = Math.min(sample, log.storedOffset)
  const row = { topic: log.topic, partition: log.partition, startOffset, endOffset, lateCommits }
  return [log.name, endOffset < sample ? { ...row, paddedEndOffset: sample } : row]
}

function listOpenProducers(logs: readonly SourceLog[]): number[] {
  const withOpen = logs.filter(log => log.transactions.open.size > 0)
  return unique(withOpen.flatMap(log => [...log.transactions.open.keys()])).slice(0, LISTED_MAX)
}

function topicRows(state: MirrorState, covered: readonly SourceLog[], leftOut: readonly SourceLog[]) {
  const rows = new Map<string, TopicRow>()
  for (const topic of unique(covered.map(log => log.topic))) {
    const old = state.topics.get(topic)!
    if (old.isUnfinished || old.leftOutSinceMs !== null)
      rows.set(topic, { ...old, isUnfinished: false, leftOutSinceMs: null })
  }
  for (const { topic } of leftOut) {
    const old = state.topics.get(topic)!
    const leftOutSinceMs = old.leftOutSinceMs ?? state.values.checkpoint!.timeMs
    rows.set(topic, { ...(rows.get(topic) ?? old), leftOutSinceMs })
  }
  return [...rows]
}

function listKnownGroups({ offsets }: MirrorState): GroupName[] {
  const types = new Map<string, string>()
  for (const { group, type, goneSinceMs } of offsets.values()) if (goneSinceMs === null) types.set(group, type)
  return [...types].map(([id, type]) => ({ id, type }))
}

/**
 * Builds the rows in which the checkpoint stores the consumer group offsets. An existing row stays unchanged if the
 * checkpoint does not cover its partition, or if we could not read its group.
 */
function offsetRows(
  state: MirrorState,
  groups: readonly SavedGroup[],
  isUnread: (group: string) => boolean,
  cuts: Map<string, CutRow>,
  timeMs: number,
) {
  const rows = new Map<string, OffsetRow | null>()
  for (const { id: group, type, offsets } of groups) {
    for (const { topic, partition, offset: committed, metadata } of offsets) {
      const cut = cuts.get(nameOf({ topic, partition }))
      if (cut === undefined || committed < 0) continue
      const key = offsetKey({ group, topic, partition })
      const offset = Math.min(committed, paddedEndOf(cut))
      const highest = Math.max(offset, state.offsets.get(key)?.highest ?? 0)
      rows.set(key, { group, type, topic, partition, offset, metadata, highest, goneSinceMs: null })
    }
  }
  for (const [key, row] of state.offsets) {
    if (rows.has(key) || !cuts.has(nameOf(row)) || isUnread(row.group)) continue
    if (row.goneSinceMs === null) rows.set(key, { ...row, goneSinceMs: timeMs })
    else if (timeMs - row.goneSinceMs > GONE_OFFSET_MS) rows.set(key, null)
  }
  return [...rows]
}
