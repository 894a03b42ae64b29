/*
 * Saves the records and groups of a cluster as of one moment. An attempt reads the groups, samples the high watermarks,
 * copies up to the last sample, and looks for a cut. Another attempt follows if the cut is not proven, or if compaction
 * has been at the copied records: it may have removed a value in favour of one that is after the samples. Each attempt
 * copies only what is new, so later ones are short.
 */
import { ListTransactions } from '#protocol/messages/list-transactions.js'
import { loadCompression } from '#protocol/records/compression.js'
import { allFinished } from '../../base/concurrency.js'
import { unique } from '../../base/lists.js'
import { Failure } from '../../kafka-client/failure.js'
import { EARLIEST, LATEST } from '../../kafka-client/leader-requests.js'
import { SCHEMAS_TOPIC } from '../../kafka-client/topics.js'
import { OPEN_STATES } from '../../kafka-client/transaction-states.js'
import { pause } from '../../runtime/node/pause.js'
import { type Calm, type Cut, cutOf } from '../cut.js'
import type { LogCopy } from '../log-copy.js'
import { Copier, type CopierParts } from './copier.js'
import { type FoundGroups, readGroups } from './groups.js'
import { OffsetCommits } from './offset-commits.js'
import type { SourceTopic } from './partitions.js'

/**
 * The samples of each attempt at a cut. Fast producers need many samples in quick succession. A marker that is delayed
 * needs time, so the last attempts pause after each second sample.
 */
const SERIES = [
  { samples: 2, pauseMs: 0 },
  { samples: 12, pauseMs: 0 },
  { samples: 48, pauseMs: 0 },
  { samples: 96, pauseMs: 10 },
  { samples: 192, pauseMs: 10 },
] as const
/** A series ends early after so long, because samples of large or distant clusters are slow. */
const SERIES_MS_MAX = 10_000
const ATTEMPTS_MAX = 12
/** A hanging transaction holds back the last stable offset of `__consumer_offsets` without limit. */
const COMMITS_MAX = 500_000
const SAMPLES_PER_CALM = 4

type Series = (typeof SERIES)[number]

export interface Snapshot extends FoundGroups {
  readonly timeMs: number
  readonly topics: readonly SourceTopic[]
  readonly cut: Cut
  readonly hasExactOffsets: boolean
}

interface Attempt extends Snapshot {
  /** False if the copies or the set of partitions do not match the samples. */
  readonly isValid: boolean
  readonly hasHoles: boolean
}

export class Snapshotter {
  readonly #parts: CopierParts
  readonly #copier: Copier
  readonly #savesGroups: boolean
  #asksCoordinators = true

  constructor(parts: CopierParts, savesGroups: boolean) {
    this.#parts = parts
    this.#copier = new Copier(parts)
    this.#savesGroups = savesGroups
  }

  async take(): Promise<Snapshot> {
    let level = 0
    let doubtful: readonly number[] = []
    for (let count = 1; ; count++) {
      const attempt = await this.#attempt(SERIES[level]!, doubtful)
      const { cut, isValid, hasHoles } = attempt
      const isLast = count === ATTEMPTS_MAX
      doubtful = [...cut.guessed, ...cut.assumed]
      const wantsMore = (doubtful.length > 0 || !cut.isCausal) && level < SERIES.length - 1
      if (isValid && (isLast || (!wantsMore && !hasHoles))) return this.#reported(attempt)
      if (isLast) throw new Failure(`topics were created, deleted or truncated during each of ${count} attempts`)
      if (wantsMore) level++
    }
  }

  #reported(attempt: Attempt): Snapshot {
    const { report } = this.#parts
    const { guessed, assumed, isCausal } = attempt.cut
    if (attempt.hasHoles) report.problem('Compaction kept overtaking the backup, so keys may lack their last value.')
    for (const id of guessed) {
      report.problem(`The last transaction of producer ${id} is not proven to be whole; it was found by timestamps.`)
    }
    for (const id of assumed) {
      report.note(`Producer ${id} has a silent open transaction that no coordinator tells about. It counts as aborted.`)
    }
    return { ...attempt, hasExactOffsets: attempt.hasExactOffsets && isCausal }
  }

  async #attempt(series: Series, doubtful: readonly number[]): Promise<Attempt> {
    const { partitions, report, wallTime } = this.#parts
    await partitions.discover()
    for (const [log, start] of await partitions.offsets(partitions.logs, EARLIEST)) this.#copier.startAt(log, start)
    const timeMs = wallTime()
    for (const log of partitions.logs) log.attemptMs = timeMs
    const commits = new OffsetCommits()
    const offsetLogs = this.#savesGroups ? await this.#offsetLogs(commits) : null
    const found = this.#savesGroups
      ? await readGroups(partitions.client, report, partitions.signal)
      : { groups: [], isComplete: true }
    const logs = [...(offsetLogs ?? []), ...partitions.logs]
    const open = logs.flatMap(log => log.parts).flatMap(part => (part.marker === null ? part.producerId : []))
    const { calms, lastSlot } = await this.#sample(logs, series, [...doubtful, ...open])
    // A transaction that the cut keeps may have written to a partition that is newer than `discover`.
    await partitions.refresh([])
    const { hasGrown } = partitions
    await this.#copier.copy(logs)
    // Fetch requests name topics, so they may have read a new topic of the same name. This drops the deleted one.
    await partitions.refresh([])
    const hasCommits = offsetLogs?.every(log => partitions.isUsable(log)) === true && commits.isReadable
    const parts = (hasCommits ? logs : partitions.logs)
      .filter(log => partitions.isUsable(log))
      .flatMap(log => log.parts)
    const cut = cutOf(parts, calms, lastSlot)
    const hasTransactions = logs.some(log => log.hasCommits)
    return {
      timeMs,
      topics: partitions.topics,
      cut,
      groups: hasCommits ? commits.appliedTo(found.groups, cut.late) : found.groups,
      isComplete: found.isComplete,
      hasExactOffsets: hasCommits && found.isComplete && (offsetLogs.length > 0 || found.groups.length === 0),
      isValid: !this.#copier.hasRestarted && !(hasGrown && hasTransactions),
      hasHoles: logs.some(log => partitions.isUsable(log) && log.hasHoles),
    }
  }

  async #offsetLogs(commits: OffsetCommits): Promise<LogCopy[] | null> {
    const { partitions } = this.#parts
    const logs = await partitions.offsetLogs()
    if (logs === null || logs.some(({ leader }) => leader === null)) return null
    // `offsets.topic.compression.codec` may name it. Without it, the offsets are not exact.
    await loadCompression('zstd').catch(() => {})
    const stable = await partitions.offsets(logs, LATEST, true)
    let count = 0
    for (const [log, end] of await partitions.offsets(logs, LATEST)) {
      count += end - (stable.get(log) ?? end)
      log.startAt(stable.get(log) ?? end)
      commits.listenTo(log)
    }
    return count > COMMITS_MAX ? null : logs
  }

  /** Aims the logs at a series of samples. */
  async #sample(logs: readonly LogCopy[], { samples, pauseMs }: Series, doubtful: readonly number[]) {
    const { partitions, wallTime } = this.#parts
    const series = new Map(logs.map(log => [log, [] as number[]]))
    const calms: Calm[] = []
    const startedMs = wallTime()
    let slot = 0
    for (; slot < samples && (slot < 4 || wallTime() - startedMs < SERIES_MS_MAX); slot++) {
      if (slot % SAMPLES_PER_CALM === 1) {
        for (const producerId of await this.#calmProducers(doubtful)) calms.push({ producerId, slot })
      }
      if (pauseMs > 0 && slot % 2 === 1) await pause(pauseMs, partitions.signal)
      for (const [log, end] of await partitions.offsets(logs, LATEST)) {
        const own = series.get(log)!
        own.push(Math.max(end, own.at(-1) ?? 0))
      }
    }
    // A schema is registered before the records that use it, so its topic is sampled after all others.
    const schemas = logs.filter(({ topic }) => topic === SCHEMAS_TOPIC)
    for (const [log, end] of await partitions.offsets(schemas, LATEST)) {
      const own = series.get(log)!
      own.push(Math.max(end, own.pop()!))
    }
    for (const [log, own] of series) {
      if (!partitions.isUsable(log)) continue
      if (own[0]! < log.offset) this.#copier.diverged(log)
      log.aimAt(own)
      log.needsCheck ||= log.previous?.endOffset === log.offset && log.target > log.offset
    }
    return { calms, lastSlot: slot - 1 }
  }

  /** Producers whose coordinator is not writing markers. It asks only if there is doubt about some `producerIds`. */
  async #calmProducers(producerIds: readonly number[]): Promise<number[]> {
    if (producerIds.length === 0 || !this.#asksCoordinators) return []
    const { client } = this.#parts.partitions
    const { brokers } = await client.metadata([])
    // The first finds the producers of hanging transactions, and the second those that have started since.
    const requests = [
      { stateFilters: [], producerIdFilters: unique(producerIds) },
      { stateFilters: OPEN_STATES, producerIdFilters: [] },
    ]
    try {
      const responses = await allFinished(
        brokers.flatMap(({ nodeId }) => requests.map(request => client.toBroker(nodeId, ListTransactions, request))),
      )
      const states = responses.flatMap(({ transactionStates }) => transactionStates)
      const busy = new Set(states.filter(one => one.transactionState.startsWith('Prepare')).map(one => one.producerId))
      return states.map(({ producerId }) => producerId).filter(id => !busy.has(id))
    } catch (error) {
      if (!(error instanceof Failure)) throw error
      this.#asksCoordinators = false
      return []
    }
  }
}
