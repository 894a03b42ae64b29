/*
 * A checkpoint is taken like the snapshot of a backup, and the order matters:
 *
 *   1. start offsets   before the groups, because a pipeline deletes records only after it has committed their offsets
 *   2. groups          before the samples, so that no group points beyond the records
 *   3. samples, cut    the pumps store all batches up to the last sample
 *   4. topics          a partition that has appeared meanwhile may have a part of a transaction, and spoils the attempt
 *   5. schemas         after the samples, so that each record has its schema
 */
import { groupBy, sum } from '../../base/lists.js'
import { OFFSETS_TOPIC } from '../../controller/internal-topics.js'
import { EARLIEST } from '../../kafka-client/leader-requests.js'
import { nameOf } from '../../kafka-client/partitions.js'
import { now, wallTime } from '../../runtime/node/real-time.js'
import type { SavedGroup } from '../transfer/saved.js'
import type { MirrorSession } from './session.js'
import type { SettingsFollower } from './settings-follower.js'
import { CutSearch, spoiled } from './source/cut-search.js'
import { GroupReading } from './source/group-reading.js'
import { listAll } from './source/requests.js'
import type { SourceLog } from './source/source-log.js'
import { release } from './target/staging.js'
import { type CutRow, type MirrorState, type OffsetRow, offsetKey, type TopicRow } from './target/state.js'
import type { TopicFollower } from './topic-follower.js'

/** The pause between checkpoints while batches are staged, and while none are. */
const BUSY_PAUSE_MS = 100
const IDLE_PAUSE_MS = 800
/** Each checkpoint lists all partitions and all offsets of groups, so a large source is asked less often. */
const PAUSE_MS_PER_ROW = 0.1
/** The shortest time without a new record after which the source counts as quiet. */
const QUIET_MS = 750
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
  #changedAt = now()
  #takenAt = -Infinity

  constructor(session: MirrorSession, topics: TopicFollower, settings: SettingsFollower, schemas: SchemaSync) {
    this.#session = session
    this.#topics = topics
    this.#settings = settings
    this.#schemas = schemas
  }

  /** Takes a checkpoint, and releases its batches. */
  async step(): Promise<void> {
    const session = this.#session
    const logs = this.#chooseLogs()
    if (logs === null) return session.pause(BUSY_PAUSE_MS)
    const groups = new GroupReading(session.job.source.client)
    const search = new CutSearch(session, logs, groups)
    await this.#take(logs, search, groups).finally(() => search.close())
    this.#takenAt = now()
    await session.vital(release(session.target, 'wait'))
    session.hasCheckpoint = true
  }

  /** Waits until the next checkpoint is due. */
  async rest(): Promise<void> {
    const session = this.#session
    const { staging, state } = session.target
    const takenAt = this.#takenAt
    const rows = sum([...this.#topics.listed.values()].map(({ partitions }) => partitions.length)) + state.offsets.size
    await session.pause(takenAt + Math.max(BUSY_PAUSE_MS, rows * PAUSE_MS_PER_ROW) - now())
    const isIdle = () => staging.neededOffset === staging.endOffset && !session.signal.aborted
    while (isIdle() && now() - takenAt < IDLE_PAUSE_MS) await session.pause(BUSY_PAUSE_MS)
  }

  /** Topics join when their first copy has caught up. Returns null while the first checkpoint must wait for that. */
  #chooseLogs(): SourceLog[] | null {
    const { topics, values } = this.#session.target.state
    const running = this.#session.logs.filter(log => log.stopped === null)
    const isUnfinished = (log: SourceLog) => topics.get(log.topic)!.isUnfinished
    if (running.every(log => log.hasCaughtUp || !isUnfinished(log))) return running
    return values.checkpoint === undefined ? null : running.filter(log => !isUnfinished(log))
  }

  async #take(logs: readonly SourceLog[], search: CutSearch, groups: GroupReading): Promise<void> {
    const session = this.#session
    const { job, target } = session
    const { state } = target
    const [timeMs, startedAt] = [wallTime(), now()]
    const covered = new Set(logs)
    const leftOut = session.logs.filter(log => !covered.has(log))
    // The markers that were fetched before the first sample are in every cut, also those of a partition left out.
    const otherCuts = leftOut.map(log => cutRow(log, state.cuts.get(log.name)?.startOffset ?? 0, log.storedOffset, []))
    const offsetsTopic = this.#topics.listed.get(OFFSETS_TOPIC)
    const starts = await listAll(job.source.client, logs, EARLIEST)
    if (job.settings.copiesGroups) await groups.begin(offsetsTopic)
    const cut = await search.run()
    await this.#topics.sync()
    search.expectUndisturbed()
    const hasNewOffsets = offsetsTopic === undefined && this.#topics.listed.has(OFFSETS_TOPIC)
    if (hasNewOffsets || session.logs.length > logs.length + leftOut.length) throw spoiled('partitions were added')
    const absentTopics = this.#topics.listAbsent()
    await this.#schemas.sync()

    const late = groupBy(cut.late, ({ partition }) => partition)
    const cuts = logs.map((log, at) => {
      const lateCommits = (late.get(log.name) ?? []).map(({ marker }) => marker!.offset)
      return cutRow(log, starts[at]!, search.samples[at]!.at(-1)!, lateCommits)
    })
    const isMoving = cuts.some(([name, { endOffset }]) => endOffset !== state.cuts.get(name)?.endOffset)
    const isUnchecked = (log: SourceLog) =>
      log.history.mayLackTombstones && !log.hasDeletedKeys && log.transactions.open.size === 0
    const isBusy = logs.some(isUnchecked) || leftOut.some(log => log.stopped === null)
    if (isMoving || isBusy || cut.late.size > 0) this.#changedAt = now()
    const isStill = startedAt - this.#changedAt >= QUIET_MS
    const isQuiet = isStill && this.#schemas.catchUp(this.#changedAt) && (await this.#settings.syncWhileQuiet())
    const checkpoint = {
      number: (state.values.checkpoint?.number ?? 0) + 1,
      timeMs,
      isQuiet,
      hasExactOffsets: job.settings.copiesGroups && (groups.isExact || isStill) && cut.isCausal,
      unprovenProducers: [...cut.guessed, ...cut.assumed],
      selection: job.settings.selection,
      absentTopics,
    }
    const offsets = offsetRows(state, groups.groups(cut.late), new Map(cuts), timeMs)
    const change = () => ({
      checkpoint,
      cuts: [...cuts, ...otherCuts],
      offsets,
      topics: topicRows(state, logs, leftOut),
    })
    await session.vital(target.update(change))
    session.problems.set('groups', groups.report.problems)
  }
}

function cutRow(log: SourceLog, startOffset: number, endOffset: number, lateCommits: number[]): [string, CutRow] {
  return [log.name, { topic: log.topic, partition: log.partition, startOffset, endOffset, lateCommits }]
}

function topicRows(state: MirrorState, covered: readonly SourceLog[], leftOut: readonly SourceLog[]) {
  const rows = new Map<string, TopicRow>()
  for (const { topic } of covered) {
    if (!rows.has(topic)) rows.set(topic, { ...state.topics.get(topic)!, isUnfinished: false, leftOutSinceMs: null })
  }
  for (const { topic } of leftOut) {
    const old = state.topics.get(topic)!
    rows.set(topic, {
      ...(rows.get(topic) ?? old),
      leftOutSinceMs: old.leftOutSinceMs ?? state.values.checkpoint!.timeMs,
    })
  }
  return [...rows]
}

/** The offsets of groups in the covered partitions. Those in other partitions stay as they are. */
function offsetRows(state: MirrorState, groups: readonly SavedGroup[], cuts: Map<string, CutRow>, timeMs: number) {
  const rows = new Map<string, OffsetRow | null>()
  for (const { id: group, type, offsets } of groups) {
    for (const { topic, partition, offset: committed, metadata } of offsets) {
      const cut = cuts.get(nameOf({ topic, partition }))
      if (cut === undefined || committed < 0) continue
      const key = offsetKey({ group, topic, partition })
      const offset = Math.min(committed, cut.endOffset)
      const highest = Math.max(offset, state.offsets.get(key)?.highest ?? 0)
      rows.set(key, { group, type, topic, partition, offset, metadata, highest, goneSinceMs: null })
    }
  }
  for (const [key, row] of state.offsets) {
    if (rows.has(key) || !cuts.has(nameOf(row))) continue
    if (row.goneSinceMs === null) rows.set(key, { ...row, goneSinceMs: timeMs })
    else if (timeMs - row.goneSinceMs > GONE_OFFSET_MS) rows.set(key, null)
  }
  return [...rows]
}
