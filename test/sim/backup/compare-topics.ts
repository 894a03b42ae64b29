/*
 * Compares restored topics with the history of the source.
 *
 * No backup can read a whole cluster in an instant. It names a time, and each thing must be as it was at some moment
 * between that time and now, when its manifest has just appeared. Transactions and pipelines tie these moments together.
 * If a topic was made again or a log was truncated meanwhile, the restore may match either version.
 */
import type { Problem } from '#src/tools/transfer/report.js'
import { isViolation } from '../checkers/history.js'
import { type Batch, findBatch, findMarkers, hasOffsetsOf, isEmpty, isMarker, type Row, rowsFrom } from './batches.js'
import { isMissingReported, isReported, listRowsWithin } from './problems.js'
import type { Restored, RestoredLog, RestoredTopic } from './restored.js'
import { KAFKA_DEFAULTS, type SourceCluster, type SourceTopic } from './source/cluster.js'
import type { SourceBatch, SourceLog, Transaction } from './source/log.js'
import { Violation } from './world.js'

/** What the operator has asked for. */
export interface Request {
  readonly startedMs: number
  readonly hasGroups: boolean
  readonly allowsGaps: boolean
  hasTopic(name: string): boolean
}

/** A version of a partition of the source that has all batches of the restored one. */
export interface Match {
  readonly log: SourceLog
  readonly branch: readonly SourceBatch[]
  readonly restored: RestoredLog
}

export class TopicComparison {
  /** By the name of the partition. Partitions that are reported as stale have no entry. */
  readonly matches = new Map<string, Match[]>()
  /** The transactions of which the restore shows something. */
  readonly #shown = new Set<Transaction>()
  readonly #cluster: SourceCluster
  readonly #restored: Restored
  readonly #request: Request
  readonly #timeMs: number
  /** The problems that the backup has reported. Each is already known to have a cause in the model. */
  readonly #problems: readonly Problem[]

  constructor(cluster: SourceCluster, restored: Restored, request: Request) {
    this.#cluster = cluster
    this.#restored = restored
    this.#request = request
    this.#timeMs = restored.told.timeMs
    this.#problems = restored.told.problems
  }

  /** Whether the restore must have all of a committed transaction. */
  isKept(transaction: Transaction): boolean {
    return transaction.completedMs < this.#timeMs || this.#shown.has(transaction)
  }

  show(transaction: Transaction): void {
    const { producerId } = transaction
    if (!isReported(this.#problems, 'unproven-transaction', { producerId })) this.#shown.add(transaction)
  }

  /** The restore has the right topics with their options, and nothing that the source did not have. */
  expectNothingWrong(): void {
    for (const [name, timeline] of this.#cluster.names) {
      const restored = this.#restored.topics.get(name)
      const versions =
        this.#request.hasTopic(name) && this.#cluster.showsTopic(name) ? timeline.since(this.#timeMs) : [null]
      if (restored === undefined && !versions.includes(null)) throw new Violation('topics', `${name} is missing`)
      if (restored === undefined) continue
      const existing = versions.filter(topic => topic !== null)
      if (existing.length === 0) throw new Violation('topics', `${name} was deleted or not selected`)
      for (const match of passing(existing, topic => this.#matchTopic(topic, restored)).flat()) {
        this.matches.set(match.log.name, [...(this.matches.get(match.log.name) ?? []), match])
      }
    }
    for (const [match] of this.matches.values()) {
      for (const [batch, marker] of findMarkers(match!.branch)) {
        if (batch.rows.some(({ offset }) => match!.restored.rows.has(offset))) this.show(marker.transaction!)
      }
    }
  }

  expectNothingMissing(): void {
    for (const [name, matches] of this.matches)
      this.matches.set(
        name,
        passing(matches, match => this.#expectComplete(match)),
      )
  }

  /** Records that were deleted before the run stay deleted, and those that the source had at the named time are there. */
  expectStartOffsets(): void {
    for (const matches of this.matches.values()) {
      const latestMs = isReported(this.#problems, 'records-overtaken', matches[0]!.log) ? Infinity : this.#timeMs + 1
      passing(matches, ({ log, restored: { start } }) => {
        if (start >= log.start.at(this.#request.startedMs) && start <= log.start.at(latestMs)) return
        throw new Violation('records', `${log.name} starts at ${start} instead of ${log.start.at(this.#timeMs)}`)
      })
    }
  }

  #matchTopic(topic: SourceTopic, restored: RestoredTopic): Match[] {
    const least = topic.logs.filter(({ createdMs }) => createdMs < this.#timeMs).length
    if (restored.logs.length < least || restored.logs.length > topic.logs.length) {
      throw new Violation('topics', `${topic.name} has ${restored.logs.length} partitions instead of ${least}`)
    }
    const matches = restored.logs.flatMap((own, at) => {
      const log = topic.logs[at]!
      const isStale = isReported(this.#problems, 'partition-unreadable', log)
      const versions = isStale ? this.#listStaleVersions(log) : [log]
      const found = passing(versions, log =>
        passing(log.branch.since(isStale ? 0 : this.#timeMs), branch => expectGenuine({ log, branch, restored: own })),
      ).flat()
      if (isStale) passing(found, match => this.#expectCompleteToItsEnd(match))
      this.#cluster.world.count(
        isStale ? 'check: partition compared up to its end' : 'check: partition compared in full',
      )
      return isStale ? [] : found
    })
    for (const [name, builtIn] of Object.entries(KAFKA_DEFAULTS)) {
      if (name.startsWith('local.') && topic.options.value['remote.storage.enable'] !== 'true') continue
      // Unlike Kafka, the new nodes sync every write unless somebody has chosen another value.
      const usual = name === 'flush.messages' ? '1' : builtIn
      const inherited = this.#cluster.defaults.since(this.#timeMs).map(options => options[name] ?? usual)
      const allowed = topic.options.since(this.#timeMs).flatMap(options => options[name] ?? inherited)
      const value = restored.options[name] ?? this.#restored.defaults[name]!
      if (!allowed.includes(value))
        throw new Violation('options', `${topic.name} has ${name}=${value} instead of ${allowed[0]}`)
    }
    return matches
  }

  /**
   * Lists the source logs that may be the origin of a partition's saved records, if the backup could not read the
   * partition and reused the previous backup's records. On brokers without topic ids, the list includes deleted topics
   * with the same name, because the backup cannot notice that a topic was recreated.
   */
  #listStaleVersions(log: SourceLog): SourceLog[] {
    if (!this.#cluster.isOld) return [log]
    const topics = this.#cluster.names.get(log.topic)!.since(0)
    return topics.flatMap(topic => topic?.logs[log.partition] ?? [])
  }

  /**
   * For a partition that the backup could not read, checks that the restored log has no gap before its last record.
   *
   * A gap is allowed at offsets that a fault has ever made unreadable. An earlier backup may have skipped those
   * offsets, and the current backup's report names only the partition, not the offsets.
   */
  #expectCompleteToItsEnd({ log, branch, restored: { batches, start, rows } }: Match): void {
    const isDue = (row: Row) => !log.cleaned.has(row) && !log.isMissing(row.offset) && !log.wasUnreadable(row.offset)
    const lost = listRowsWithin(branch, batches, start).find(row => !rows.has(row.offset) && isDue(row))
    if (lost !== undefined) throw new Violation('records', `${log.name} lacks offset ${lost.offset} before its end`)
  }

  /** Returns whether the restored log is allowed to lack the record at this offset. */
  #isExcused(log: SourceLog, offset: number): boolean {
    if (isReported(this.#problems, 'records-unread', log, offset)) return true
    if (!log.isMissing(offset)) return false
    if (!this.#request.allowsGaps && !isMissingReported(this.#problems, log, offset))
      throw new Violation('reported', `nothing tells that ${log.name} lacks the missing offset ${offset}`)
    this.#cluster.world.count('check: missing record reported')
    return true
  }

  #expectComplete(match: Match): Match {
    const { log, branch, restored } = match
    const { start, rows } = restored
    const leastEnd = branch.findLast(({ timestamp }) => timestamp < this.#timeMs)?.endOffset ?? 0
    if (restored.end < leastEnd)
      throw new Violation('records', `${log.name} ends at ${restored.end} instead of ${leastEnd}`)
    // The ABORT markers that a restore adds have offsets at which the source has other batches.
    const end = Math.max(leastEnd, restored.batches.findLast(({ kind }) => kind !== 'ABORT')?.endOffset ?? 0)
    const markers = findMarkers(branch)
    const expected = branch.filter(batch => {
      const marker = markers.get(batch)
      if (marker?.kind !== 'COMMIT') return batch.kind === 'plain' && batch.endOffset <= end
      return this.isKept(marker.transaction!) || batch.rows.some(({ offset }) => rows.has(offset))
    })
    const isDue = ({ offset }: Row) => offset >= start && (rows.has(offset) || !this.#isExcused(log, offset))
    for (const batch of expected) {
      const lost = batch.rows.find(row => !rows.has(row.offset) && !log.cleaned.has(row) && isDue(row))
      if (lost === undefined) continue
      throw new Violation(batch.transaction ? 'transactions' : 'records', `${log.name} lacks offset ${lost.offset}`)
    }
    const table = lastRows(rows.values())
    for (const { key, value, offset } of lastRows(rowsFrom(expected, start).filter(isDue)).values()) {
      const found = table.get(key)?.value ?? null
      if (found === value || isReported(this.#problems, 'unproven-values', log)) continue
      if (value === null && isReported(this.#problems, 'unproven-tombstones', log)) continue
      throw new Violation('tables', `${log.name} has ${key}=${found} instead of ${value} from offset ${offset}`)
    }
    return match
  }
}

/** The results for the candidates that pass. Throws the violation of the first one if none does. */
export function passing<T, R>(candidates: readonly T[], check: (candidate: T) => R): R[] {
  const results: R[] = []
  let first: unknown
  for (const candidate of candidates) {
    try {
      results.push(check(candidate))
    } catch (error) {
      if (!isViolation(error)) throw error
      first ??= error
    }
  }
  if (results.length === 0) throw first
  return results
}

/** Each restored record and COMMIT marker is in the branch, and no record is committed that is not committed there. */
function expectGenuine(match: Match): Match {
  const { log, branch, restored } = match
  const markers = findMarkers(branch)
  for (const batch of restored.batches) {
    if (batch.kind === 'ABORT' || isEmpty(batch) || batch.endOffset <= restored.start) continue
    const original = findBatch(branch, batch.baseOffset)
    if (original === undefined || !isPartOf(batch, original)) {
      throw new Violation('records', `${log.name} has a batch at offset ${batch.baseOffset} that the source has not`)
    }
    const isVisible = batch.kind === 'transactional' && batch.rows.some(({ offset }) => restored.rows.has(offset))
    if (isVisible && markers.get(original)?.kind !== 'COMMIT') {
      throw new Violation('transactions', `${log.name} shows offset ${batch.baseOffset}, which was not committed`)
    }
  }
  return match
}

function isPartOf(batch: Batch, original: Batch): boolean {
  const fields = ['leaderEpoch', 'timestamp', 'producerId', 'producerEpoch', 'kind'] as const
  return (
    hasOffsetsOf(batch, original) &&
    fields.every(field => batch[field] === original[field]) &&
    batch.rows.every(row => isSameRow(row, original.rows[row.offset - original.baseOffset]))
  )
}

export function isSameRow(row: Row, other: Row | undefined): boolean {
  return row.key === other?.key && row.value === other.value
}

function lastRows(rows: Iterable<Row>): Map<string, Row> {
  return new Map([...rows].map(row => [row.key, row]))
}

/** KafkaJS stops at a batch without records, and each consumer of committed records at an open transaction. */
export function expectReadableEnds({ topics }: Restored): void {
  for (const [name, { logs }] of topics) {
    for (const [at, { batches, start }] of logs.entries()) {
      const readable = batches.filter(({ endOffset }) => endOffset > start)
      if (readable.slice(-1).some(isEmpty))
        throw new Violation('readable end', `${name}-${at} ends in a batch without records`)
      const markers = findMarkers(readable)
      const open = readable.find(batch => batch.kind !== 'plain' && !isMarker(batch) && !markers.has(batch))
      if (open)
        throw new Violation('readable end', `${name}-${at} has an open transaction at offset ${open.baseOffset}`)
    }
  }
}
