/**
 * Saves a point-in-time snapshot of a cluster's records and groups. Each attempt reads the log start offsets and the
 * groups, samples the high watermarks, reads the topics and their options, and copies up to the last sample. It then
 * looks for a cut: a choice of committed transactions that splits none.
 *
 * Meanwhile the cluster may remove data of the snapshot, by DeleteRecords, retention, compaction, truncation or topic
 * deletion. In that case, or if the cut is not proven, we make another attempt. Each attempt copies only new records,
 * so later attempts are short.
 *
 * With a slow store, the records of some "volatile" partitions are deleted before even a short attempt ends. We copy
 * those partitions into memory just before, between and right after the samples. Their records then need to survive for
 * only a few round trips.
 *
 * Group offsets match the saved transactions if we replay `__consumer_offsets` up to the cut. If we cannot read that
 * topic, they match only if no transaction has committed offsets during the attempt. See `#isUndisturbed`.
 */
import { unique } from '../../../base/lists.js'
import { SCHEMAS_TOPIC } from '../../../kafka-client/admin/topics.js'
import { Failure } from '../../../kafka-client/failure.js'
import { LATEST } from '../../../kafka-client/leader-requests.js'
import { pause } from '../../../runtime/node/real-time.js'
import { type Problem, partitionOf, Report, UNMATCHED_OFFSETS } from '../../transfer/report.js'
import type { SavedGroup } from '../../transfer/saved.js'
import { Coordinators } from '../../transfer/source/coordinators.js'
import { type Cut, findCut } from '../../transfer/source/cut.js'
import { hidesTransactions } from '../../transfer/source/hidden.js'
import { OffsetCommits } from '../../transfer/source/offset-commits.js'
import type { SavedLog } from '../../transfer/source/saved-log.js'
import { TopicWitnesses } from '../../transfer/source/topic-witnesses.js'
import { Copier, type CopierParts } from './copier.js'
import { type FoundGroups, listCommits, readGroups, readStableGroups } from './groups.js'
import type { SourceTopic } from './partitions.js'
import type { ReadSaved } from './saved-values.js'
import { restartRepaired } from './unreadable.js'

/**
 * The sampling schedules for the high watermarks. If an attempt cannot prove where transactions end, the next attempt
 * uses the next row. More samples separate the transactions of fast producers. The pauses let delayed markers arrive.
 */
const SERIES = [
  { samples: 2, pauseMs: 0 },
  { samples: 12, pauseMs: 0 },
  { samples: 48, pauseMs: 0 },
  { samples: 96, pauseMs: 10 },
  { samples: 192, pauseMs: 10 },
] as const
/** The time limit for one attempt's high-watermark sampling, which is slow in large or distant clusters. */
const SERIES_MS_MAX = 10_000
const ATTEMPTS_MAX = 12
/** The attempts to find a moment at which no transaction commits offsets, if `__consumer_offsets` is unreadable. */
const CALM_ATTEMPTS_MAX = 4
const OFFSETS_REMEDY =
  'The backup could not replay __consumer_offsets. Allow Read on that topic, and abort hanging transactions. ' +
  'Otherwise stop the applications that use transactions during the backup.'
/** The most records to replay from `__consumer_offsets`. A hanging transaction can make its tail very long. */
const COMMITS_MAX = 500_000
const SAMPLES_PER_COORDINATOR_CHECK = 4

type Series = (typeof SERIES)[number]

export interface SourceSnapshot extends FoundGroups {
  readonly timeMs: number
  readonly topics: readonly SourceTopic[]
  readonly cut: Cut
  readonly hasExactOffsets: boolean
}

/** The topics to check for records that compaction has removed. See `../erasure.ts`. */
interface CompactionCheck {
  readonly topics: ReadonlySet<string>
  readonly readSaved: ReadSaved
}

interface Attempt {
  readonly snapshot: SourceSnapshot
  /** The problems and notes to report if this attempt becomes the backup. */
  readonly report: Report
  /** Whether every partition was sampled and copied fully. Otherwise transactions may be split. */
  readonly isValid: boolean
  /** Whether the source has removed data during the attempt, before it was copied. */
  readonly isOvertaken: boolean
  /** Whether transactions may have committed offsets that the attempt could not see. */
  readonly isDisturbed: boolean
}

export class SourceSnapshotter {
  readonly #parts: CopierParts
  readonly #copier: Copier
  readonly #witnesses: TopicWitnesses
  readonly #savesGroups: boolean
  /** Null once the first attempt has made this check. */
  #check: (() => CompactionCheck) | null
  /** Whether a transaction was still committing offsets at the end of the previous attempt. */
  #wasCommitting = false

  constructor(parts: CopierParts, savesGroups: boolean, check: (() => CompactionCheck) | null = null) {
    this.#check = check
    this.#parts = parts
    this.#copier = new Copier(parts)
    this.#witnesses = new TopicWitnesses(parts.partitions.client)
    this.#savesGroups = savesGroups
  }

  async take(): Promise<SourceSnapshot> {
    const { partitions } = this.#parts
    let level = 0
    let unproven: readonly number[] = []
    for (let count = 1; ; count++) {
      const listed = await this.#witnesses.listTopics()
      await partitions.discover()
      const missing = partitions.findMissing(listed)
      if (count === 1) await restartRepaired(partitions)
      const attempt = await this.#attempt(SERIES[level]!, unproven, missing)
      const { snapshot, report, isValid, isOvertaken } = attempt
      const { guessed, assumed, isCausal } = snapshot.cut
      const isLast = count === ATTEMPTS_MAX
      unproven = [...guessed, ...assumed]
      const wantsMore = (unproven.length > 0 || !isCausal) && level < SERIES.length - 1
      const wantsCalm = attempt.isDisturbed && count < CALM_ATTEMPTS_MAX
      if (isValid && (isLast || (!wantsMore && !wantsCalm && !isOvertaken && isCausal))) {
        this.#parts.report.add(report.problems)
        for (const sentence of report.notes) this.#parts.report.note(sentence)
        return snapshot
      }
      if (isLast) throw new Failure(`topics were created, deleted or truncated during each of ${count} attempts`)
      if (wantsMore) level++
      // If compaction again removed records before we could copy them, copy those topics first in later attempts.
      if (count > 1) for (const log of partitions.logs) if (log.holes.areNew) this.#copier.markVolatile(log)
    }
  }

  async #attempt(series: Series, unproven: readonly number[], missing: readonly string[]): Promise<Attempt> {
    const { partitions } = this.#parts
    const report = new Report()
    const known = partitions.logs
    const existing = partitions.topics.flatMap(topic => topic.logs)
    for (const log of existing) log.hasNewCommits = false
    await this.#copier.catchUp()
    const timeMs = await this.#copier.beginCut(known)
    const commits = new OffsetCommits()
    const offsetLogs = this.#savesGroups ? await this.#offsetLogs(commits) : null
    const found = this.#savesGroups ? await readGroups(partitions, report) : { groups: [], isComplete: true }
    const sampled = [...(offsetLogs ?? []), ...known]
    const open = known.flatMap(log => log.parts).flatMap(part => (part.marker === null ? part.producerId : []))
    const coordinators = new Coordinators(partitions.client, [...unproven, ...open])
    const lastSlot = await this.#sample(sampled, series, coordinators)
    await this.#copier.copyUrgently([...this.#copier.volatileLogs, ...(offsetLogs ?? [])])
    const added = await this.#sampleLatecomers(known, lastSlot)
    await this.#copier.copy([...added, ...known])
    await this.#checkCompaction(known)
    // Refresh the topic ids, because fetches go by name and may have read a re-created topic.
    await partitions.refresh([])

    const isUsable = (log: SavedLog) => partitions.isUsable(log)
    const hasCommits = offsetLogs?.every(isUsable) === true && commits.isReadable
    const logs = (hasCommits ? sampled : known).filter(isUsable)
    const cut = findCut(
      logs.flatMap(log => log.parts),
      coordinators.idleSamples,
      lastSlot,
    )
    const groups = hasCommits ? commits.appliedTo(found.groups, cut.late) : found.groups
    const isReplayed = hasCommits && (offsetLogs.length > 0 || found.groups.length === 0)
    const isDisturbed = this.#savesGroups && !isReplayed && !(await this.#isUndisturbed(found, cut))
    if (isDisturbed) report.problem('unproven-offsets', UNMATCHED_OFFSETS, { remedy: OFFSETS_REMEDY })
    const hasAllCommits = this.#savesGroups && found.isComplete && !isDisturbed
    const kept = new Set(partitions.topics.flatMap(topic => topic.logs).filter(log => partitions.isListed(log)))
    const deleted = [...existing, ...added].filter(log => !kept.has(log) && !partitions.forbidden.has(log.topic))
    const losses = describeLosses([...logs, ...added.filter(isUsable)], deleted, missing, groups)
    report.add(losses)
    reportCut(cut, coordinators, cut.assumed.length > 0 && (await hidesTransactions(partitions.client)), report)
    // Only the partitions of this snapshot count. `unavailable` also has those of deleted topics and earlier attempts.
    const hasExactOffsets = hasAllCommits && cut.isCausal && [...kept].every(isUsable)
    // A partition created during this attempt has only one high-watermark sample, too few to find transaction
    // boundaries. So the attempt is valid only if that partition has no transactions.
    const fitsIn = (log: SavedLog) => log.sampleCount > 0 && log.isDone && !log.hasCommits && log.parts.length === 0
    return {
      snapshot: { ...found, timeMs, topics: partitions.topics, cut, groups, hasExactOffsets },
      report,
      isValid: logs.every(log => log.sampleCount > lastSlot && log.isDone) && added.filter(isUsable).every(fitsIn),
      isOvertaken: losses.length > 0 || deleted.length > 0,
      isDisturbed,
    }
  }

  /**
   * Whether the offsets that the coordinators told before the samples match the cut. There are two proofs:
   *
   * - The attempt has copied no COMMIT marker, and the transactions that earlier attempts copied had finished.
   * - The offsets are still the same, and no transaction is committing any. The cut must then abort no commit, because
   *   the offsets may include a transaction whose other markers came later.
   */
  async #isUndisturbed({ groups }: FoundGroups, { late }: Cut): Promise<boolean> {
    const { partitions } = this.#parts
    if (!this.#wasCommitting && !partitions.logs.some(log => log.hasNewCommits)) return true
    const stable = await readStableGroups(partitions)
    this.#wasCommitting = stable === null
    if (stable === null) return false
    const [before, after] = [listCommits(groups, partitions), listCommits(stable, partitions)]
    return String(before) === String(after) && (late.size === 0 || after.length === 0)
  }

  async #checkCompaction(logs: readonly SavedLog[]): Promise<void> {
    if (this.#check === null) return
    const { topics, readSaved } = this.#check()
    this.#check = null
    await this.#copier.dropCompacted(
      logs.filter(({ topic }) => topics.has(topic)),
      readSaved,
    )
  }

  async #offsetLogs(commits: OffsetCommits): Promise<SavedLog[] | null> {
    const { partitions } = this.#parts
    const logs = await partitions.offsetLogs()
    if (logs === null || logs.some(({ leader }) => leader === null)) return null
    const stable = await partitions.offsets(logs, LATEST, true)
    let count = 0
    for (const [log, end] of await partitions.offsets(logs, LATEST)) {
      count += end - (stable.get(log) ?? end)
      log.startAt(stable.get(log) ?? end)
      commits.listenTo(log)
    }
    return count > COMMITS_MAX ? null : logs
  }

  /** Samples the high watermarks repeatedly. Resolves with the number of the last sample. */
  async #sample(logs: readonly SavedLog[], { samples, pauseMs }: Series, coordinators: Coordinators): Promise<number> {
    const { partitions, wallTime } = this.#parts
    const { volatileLogs } = this.#copier
    const startedMs = wallTime()
    let slot = 0
    for (; slot < samples && (slot < 4 || wallTime() - startedMs < SERIES_MS_MAX); slot++) {
      if (slot % SAMPLES_PER_COORDINATOR_CHECK === 1) {
        await this.#copier.copyUrgently(volatileLogs)
        await coordinators.askBefore(slot)
      }
      if (pauseMs > 0 && slot % 2 === 1) await pause(pauseMs, partitions.signal)
      await this.#copier.sample(logs, slot)
    }
    return slot - 1
  }

  /**
   * Samples and returns the partitions created during this attempt. The backup needs them, because an application may
   * have written results there before committing its input offsets. `_schemas` is sampled last, so that the backup has
   * the schema of every saved record.
   */
  async #sampleLatecomers(known: readonly SavedLog[], lastSlot: number): Promise<SavedLog[]> {
    const added = await this.#parts.partitions.rediscover(known)
    const isSchemas = ({ topic }: SavedLog) => topic === SCHEMAS_TOPIC
    await this.#copier.beginCut(added)
    for (const log of added) log.isOvertaken = log.startOffset > 0
    await this.#copier.sample(added, 0)
    await this.#copier.sample(added.filter(isSchemas), 0)
    await this.#copier.sample(known.filter(isSchemas), lastSlot)
    return added
  }
}

/** Lists what the backup lacks because the cluster removed or hid it while we tried to take a consistent snapshot. */
function describeLosses(
  logs: readonly SavedLog[],
  deleted: readonly SavedLog[],
  missingTopics: readonly string[],
  groups: readonly SavedGroup[],
): Problem[] {
  const consumed = new Set(groups.flatMap(({ offsets }) => offsets.map(({ topic }) => topic)))
  const needed = unique(deleted.map(({ topic }) => topic)).filter(topic => consumed.has(topic))
  const report = new Report()
  for (const log of logs.filter(({ isOvertaken }) => isOvertaken)) {
    const text = `${log.name}: records before offset ${log.startOffset} were deleted during the backup.`
    report.problem('records-overtaken', text, partitionOf(log))
  }
  for (const log of logs.filter(({ holes }) => holes.areNew)) {
    const text = `Compaction kept overtaking the backup, so keys of ${log.name} may lack their last value.`
    report.problem('unproven-values', text, partitionOf(log))
  }
  const lacks = (topic: string, text: string) =>
    report.problem('topic-not-copied', `Topic '${topic}' ${text}.`, { topic })
  for (const topic of needed) lacks(topic, 'was deleted during the backup, and its groups may lack its records')
  for (const topic of missingTopics) lacks(topic, 'may be left out or incomplete: the brokers disagree about it')
  return report.problems
}

function reportCut(cut: Cut, coordinators: Coordinators, isHidden: boolean, report: Report): void {
  const { guessed, assumed, isCausal } = cut
  const repeats = 'A saved transaction has consumed one that is not saved, so a pipeline may repeat it.'
  if (!isCausal) report.problem('unproven-offsets', repeats)
  const reportUnproven = (producerId: number, cause: string) => {
    const text = `The last transaction of producer ${producerId} is not proven to be whole; ${cause}.`
    report.problem('unproven-transaction', text, { producerId })
  }
  for (const id of guessed) reportUnproven(id, 'it was found by timestamps')
  for (const id of assumed) {
    if (coordinators.mayBeCommitting(id)) reportUnproven(id, 'its coordinator may be stuck')
    else if (isHidden) reportUnproven(id, 'to ask its coordinator, allow Describe on all transactional ids')
    else {
      report.note(`Producer ${id} has a silent open transaction that no coordinator tells about. It counts as aborted.`)
    }
  }
}
