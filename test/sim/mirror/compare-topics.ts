/*
 * Compares the promoted topics with the history of the source.
 *
 * The target must have all that the source had at the promised time. It may have more, but only whole transactions. If
 * a topic was made again or a log was truncated after that time, the target may match either version.
 */
import type { TopicPartition } from '#src/kafka-client/partitions.js'
import {
  type Batch,
  committed,
  findBatch,
  findMarkers,
  hasOffsetsOf,
  isEmpty,
  type Row,
  rowsFrom,
} from '../backup/batches.js'
import { isSameRow, passing } from '../backup/compare-topics.js'
import { listRowsWithin } from '../backup/problems.js'
import { KAFKA_DEFAULTS, type SourceTopic } from '../backup/source/cluster.js'
import type { SourceBatch, SourceLog, Transaction } from '../backup/source/log.js'
import { Violation } from '../checkers/history.js'
import type { Consumer, Reading } from './consumer.js'
import { isLocal, LOCAL_KEY } from './producers.js'
import type { Promises } from './promises.js'
import type { Source } from './source.js'
import type { MirrorWorld, TargetPartition } from './world.js'

/** The target keeps the bits of a producer id that are below this number. */
const PRODUCER_IDS = 2 ** 44
/** The clock of a node is at most this far ahead. */
const SKEW_MS = 1500
const FOLLOWED_OPTIONS = ['cleanup.policy', 'retention.ms', 'delete.retention.ms', 'max.message.bytes']
const NO_COPY: Reading = { start: 0, end: 0, batches: [], rows: new Map() }

/** A version of a partition of the source that has all batches of the copy. */
export interface Match {
  readonly topic: SourceTopic
  readonly log: SourceLog
  readonly branch: readonly SourceBatch[]
  readonly copy: Reading
}

export class TopicComparison {
  /**
   * Maps the name of each mirrored partition to the versions of the source's log that contain all of its batches.
   * Partitions that may be incomplete have no entry.
   */
  readonly matches = new Map<string, Match[]>()
  /** The transactions of which the target shows something. */
  readonly #shown = new Set<Transaction>()
  readonly #world: MirrorWorld
  readonly #source: Source
  readonly #promises: Promises

  constructor(world: MirrorWorld, source: Source, promises: Promises) {
    this.#world = world
    this.#source = source
    this.#promises = promises
  }

  /** Whether the target must have all of a committed transaction. */
  isKept(transaction: Transaction): boolean {
    return transaction.completedMs < this.#promises.timeMs || this.#shown.has(transaction)
  }

  show(transaction: Transaction): void {
    if (!this.#promises.maySplit(transaction)) this.#shown.add(transaction)
  }

  /** `final` has read the promoted topics, and `follower` has read them all the time. */
  expectNothingWrong(final: Consumer, follower: Consumer): void {
    const world = this.#world
    const promises = this.#promises
    for (const one of world.partitions) {
      if (world.mirrorPlan.excluded.includes(one.topic))
        throw new Violation(`a copy equals its source: ${one.topic} is excluded`)
      const copy = withoutLocalRows(final.reading(one))
      const seen = world.lostAtMs.has(one.name) ? copy : withoutLocalRows(follower.reading(one))
      const genuine = passing(this.#listCandidates(one, copy), match => {
        expectGenuine(match, copy)
        expectGenuine(match, seen)
        this.#expectNothingTakenBack(match, seen)
        return match
      })
      const isDamaged = promises.isDamaged(one)
      if (!isDamaged) promises.expectEnd(one, findCopiedEnd(copy), copy.batches.find(isLocal)?.baseOffset ?? copy.end)
      const excuse = isDamaged
        ? 'a disaster'
        : promises.isStopped(one)
          ? 'a stop'
          : promises.isUnfinished(one) && 'an unfinished copy'
      world.count(
        excuse ? `check: partition compared up to its end, after ${excuse}` : 'check: partition compared in full',
      )
      if (excuse) {
        passing(genuine, match => this.#expectCompleteToItsEnd(match))
        if (promises.isCaughtUp && !isDamaged) this.#expectNoLag(one, copy)
        continue
      }
      const current = genuine.filter(match => this.#wasCurrent(match))
      if (current.length === 0) throw new Violation(`divergence is reported: the source has replaced ${one.name}`)
      this.matches.set(one.name, current)
      // A later branch may match only because its start is deleted. Its markers belong to other transactions.
      for (const [batch, marker] of findDecidingMarkers(current.find(hasAllBatches) ?? current[0]!)) {
        // Below the source's log start, the copy may have the records of an earlier branch at the same offsets.
        if (batch.rows.some(row => isSameRow(row, copy.rows.get(row.offset)))) this.show(marker.transaction!)
        const isAborted = copy.batches.some(
          ({ kind, baseOffset, timestamp }) =>
            kind === 'ABORT' && baseOffset === marker.baseOffset && timestamp === marker.timestamp,
        )
        if (marker.kind === 'COMMIT' && isAborted) world.count('target: COMMIT turned into ABORT')
      }
      if (copy.batches.some(({ endOffset }, at) => endOffset < (copy.batches[at + 1]?.baseOffset ?? 0)))
        world.count('target: gap in a copy')
    }
  }

  expectNothingMissing(): void {
    const { partitions } = this.#world
    const promises = this.#promises
    for (const [name, matches] of this.matches)
      this.matches.set(
        name,
        passing(matches, match => this.#expectComplete(match)),
      )
    for (const log of this.#source.selectedLogs) {
      if (partitions.some(({ name }) => name === log.name)) continue
      if (promises.isCaughtUp && !this.#world.deletedAtMs.has(log.topic)) this.#expectNoLag(log, NO_COPY)
      if (promises.isStopped({ ...log, partition: 0 }) || promises.isUnfinished(log) || promises.wasDeleted(log.topic))
        continue
      if (log.createdMs < promises.timeMs) throw new Violation(`a promotion misses nothing: ${log.name} does not exist`)
      this.#expectComplete({
        topic: this.#source.cluster.topic(log.topic)!,
        log,
        branch: log.branch.value,
        copy: NO_COPY,
      })
    }
  }

  /** After a planned promotion, the options and the start offsets are those of the source. */
  expectSameSettings(): void {
    for (const [match] of this.matches.values()) {
      const { log, copy } = match!
      if (copy.start < log.start.value && !this.#world.mayHaveOldStarts)
        throw new Violation(`a copy equals its source: ${log.name} starts at ${copy.start}, not ${log.start.value}`)
      for (const name of FOLLOWED_OPTIONS) {
        const value = this.#world.readOptions(log.topic).get(name) ?? KAFKA_DEFAULTS[name]
        const expected = this.#source.cluster.option(log.topic, name)
        if (value !== expected)
          throw new Violation(`a copy equals its source: ${log.topic} has ${name}=${value}, not ${expected}`)
      }
    }
  }

  /** The newest comes first. */
  #listCandidates({ topic: name, partition }: TargetPartition, copy: Reading): Match[] {
    return this.#source.listVersions(name).flatMap(topic => {
      const log = topic.logs[partition]
      return (
        log?.branch
          .since(0)
          .reverse()
          .map(branch => ({ topic, log, branch, copy })) ?? []
      )
    })
  }

  #wasCurrent({ topic, log, branch }: Match): boolean {
    const { timeMs } = this.#promises
    const versions = this.#source.cluster.names.get(topic.name)!.since(timeMs)
    return versions.includes(topic) && log.branch.since(timeMs).some(one => one === branch)
  }

  #expectNothingTakenBack(match: Match, seen: Reading): void {
    const { topic, log, branch, copy } = match
    const expiredMs = this.#findExpiry(topic, 'retention.ms')
    const expiredEnd = branch.find(({ timestamp }) => timestamp >= expiredMs)?.baseOffset ?? Infinity
    const hasExpired =
      expiredMs > log.createdMs && copy.start <= Math.max(expiredEnd, findCopiedEnd(copy) === 0 ? copy.end : 0)
    if (copy.start > log.start.value && !hasExpired)
      throw new Violation(`a mirror takes nothing back: ${log.name} starts at ${copy.start}, not ${log.start.value}`)
    for (const row of seen.rows.values()) {
      if (row.offset < copy.start || isSameRow(row, copy.rows.get(row.offset)) || this.#mayCompact(match, row)) continue
      throw new Violation(`a mirror takes nothing back: a consumer has read offset ${row.offset} of ${log.name}`)
    }
  }

  /** The timestamp before which this option lets the target delete records. */
  #findExpiry(topic: SourceTopic, option: string): number {
    const values = this.#source.listValues(topic, option).map(value => Number(value ?? KAFKA_DEFAULTS[option]))
    return this.#world.nowMs + SKEW_MS - Math.min(...values.filter(value => value >= 0))
  }

  /** Whether the target's own cleaner may have removed the record. */
  #mayCompact({ topic, log, branch, copy }: Match, { key, offset }: Row): boolean {
    if (!this.#world.target.logs.isCompacted(log.name)) return false
    const dropsTombstones = this.#findExpiry(topic, 'delete.retention.ms') > log.createdMs
    const isReplaced =
      [...copy.rows.values()].some(row => row.key === key && row.offset > offset) ||
      (dropsTombstones &&
        rowsFrom(branch, offset).some(row => row.key === key && row.value === null && row.offset < copy.end))
    if (isReplaced) this.#world.count('target: record compacted')
    return isReplaced
  }

  /**
   * Checks a partition that the promote command reports as caught up. The target must have every record that a consumer
   * of the source could read, even if the command also reports problems.
   */
  #expectNoLag({ topic: name, partition }: TopicPartition, copy: Reading): void {
    const topic = this.#source.cluster.topic(name)
    const log = topic?.logs[partition]
    if (log === undefined) return
    const match = { topic: topic!, log, branch: log.branch.value, copy }
    const readable = committed(log.batches).filter(({ timestamp }) => timestamp < this.#promises.timeMs)
    const lacking = rowsFrom(readable, Math.max(copy.start, log.start.value)).find(
      row => !isSameRow(row, copy.rows.get(row.offset)) && !this.#mayCompact(match, row),
    )
    if (lacking !== undefined) throw new Violation(`caught up means no lag: ${log.name} lacks offset ${lacking.offset}`)
  }

  /**
   * Checks a mirrored partition that may end before the source's log does: it must lack no record before its own end.
   */
  #expectCompleteToItsEnd(match: Match): void {
    const { log, branch, copy } = match
    const due = listRowsWithin(branch, copy.batches.filter(isCopied), Math.max(copy.start, log.start.value))
    const lost = due.find(row => this.#isLost(match, row))
    if (lost !== undefined)
      throw new Violation(`a promotion misses nothing: ${log.name} lacks offset ${lost.offset} before its end`)
  }

  /**
   * Returns whether the target lacks this record without a valid reason. Valid reasons are compaction, and a segment
   * that is missing in the source. In the second case, the run fails unless the promote command has reported the loss.
   */
  #isLost(match: Match, row: Row): boolean {
    const { log, copy } = match
    if (copy.rows.has(row.offset) || log.cleaned.has(row) || this.#mayCompact(match, row)) return false
    if (log.isMissing(row.offset)) this.#promises.expectReported('records-missing', log, row.offset)
    return !log.isMissing(row.offset)
  }

  /**
   * Checks that the promote command reports the records that the source deleted before they reached the target. Records
   * that precede the first mirrored batch need no report.
   */
  #expectDeletionsReported({ log, branch }: Match): void {
    const arrivals = this.#world.arrivals.get(log.name) ?? []
    const first = arrivals.find(isCopied)
    // Skip a source log that was truncated or recreated, because we cannot tell whether the target got a batch before
    // or after that change.
    const hasVersions = log.branch.since(0).length > 1 || this.#source.listVersions(log.topic).length > 1
    if (first === undefined || hasVersions || this.#world.deletedAtMs.has(log.topic)) return
    if (log.topic.endsWith('-repartition') || this.#world.lostAtMs.has(log.name)) return
    const arrived = new Set(rowsFrom(arrivals, 0).map(({ offset }) => offset))
    const lost = rowsFrom(committed(branch), first.endOffset).find(
      row =>
        row.offset < log.start.at(this.#promises.timeMs) &&
        !arrived.has(row.offset) &&
        !log.cleaned.has(row) &&
        !log.isMissing(row.offset),
    )
    if (lost !== undefined) this.#promises.expectReported('records-deleted', log, lost.offset)
  }

  #expectComplete(match: Match): Match {
    const { log, branch, copy } = match
    const promises = this.#promises
    const markers = findMarkers(branch)
    const isPromised = (batch: SourceBatch): boolean => {
      const marker = markers.get(batch)
      return marker?.kind === 'COMMIT'
        ? this.isKept(marker.transaction!)
        : batch.kind === 'plain' && batch.timestamp < promises.timeMs
    }
    // The mirror may never have seen what the source has deleted. compare-groups.ts checks what that does to pipelines.
    const start = Math.max(copy.start, log.start.value)
    const copiedEnd = findCopiedEnd(copy)
    for (const batch of branch) {
      if (!isPromised(batch) && (batch.kind !== 'plain' || batch.endOffset > copiedEnd)) continue
      const lost = rowsFrom([batch], start).find(row => this.#isLost(match, row))
      if (lost === undefined) continue
      const transaction = markers.get(batch)?.transaction
      const text = `${log.name} lacks offset ${lost.offset}`
      if (transaction && this.#shown.has(transaction)) throw new Violation(`promoted transactions are whole: ${text}`)
      throw new Violation(`a promotion misses nothing: ${text}`)
    }
    const promised = rowsFrom(branch.filter(isPromised), start).filter(({ offset }) => !log.isMissing(offset))
    this.#expectTable(match, promised)
    this.#expectDeletionsReported(match)
    return match
  }

  /** Each key has its last promised value, or a later one. */
  #expectTable(match: Match, promised: readonly Row[]): void {
    const { log, branch, copy } = match
    const table = new Map([...copy.rows.values()].map(row => [row.key, row]))
    for (const { key, value, offset } of new Map(promised.map(row => [row.key, row])).values()) {
      const found = table.get(key)
      const isDeleted = () => rowsFrom(branch, offset).some(row => row.key === key && row.value === null)
      if ((found?.offset ?? -1) >= offset || ((found?.value ?? null) === null && isDeleted())) continue
      if ((isDeleted() && this.#promises.mayLackTombstones(log)) || this.#promises.mayLackValues(log)) continue
      const text = `${log.name} has ${key}=${found?.value} instead of ${value} from offset ${offset}`
      throw new Violation(`promoted tables are right: ${text}`)
    }
  }
}

function withoutLocalRows(reading: Reading): Reading {
  return { ...reading, rows: new Map([...reading.rows].filter(([, { key }]) => key !== LOCAL_KEY)) }
}

/** The target adds ABORT markers of its own, and its cleaner may empty them. */
function isCopied(batch: Batch): boolean {
  return batch.kind !== 'ABORT' && !isEmpty(batch) && !isLocal(batch)
}

function findCopiedEnd({ batches }: Reading): number {
  return batches.findLast(isCopied)?.endOffset ?? 0
}

/** Each record and COMMIT marker is in the branch, and no record is committed that is not committed there. */
function expectGenuine({ log, branch }: Match, { batches, rows }: Reading): void {
  const markers = findMarkers(branch)
  for (const batch of batches.filter(isCopied)) {
    const original = findBatch(branch, batch.baseOffset)
    // Nobody can notice that a log has diverged before its start offset.
    const isForgotten = batch.endOffset <= log.start.value && log.branch.since(0).length > 1
    if (isForgotten && log.branch.since(0).some(old => old.some(one => isPartOf(batch, one)))) continue
    if (original === undefined || !isPartOf(batch, original))
      throw new Violation(`a copy equals its source: ${log.name} has another batch at offset ${batch.baseOffset}`)
    const isVisible = batch.kind === 'transactional' && batch.rows.some(({ offset }) => rows.has(offset))
    if (isVisible && markers.get(original)?.kind !== 'COMMIT')
      throw new Violation(`a copy equals its source: ${log.name} shows the uncommitted offset ${batch.baseOffset}`)
  }
}

function hasAllBatches({ branch, copy }: Match): boolean {
  return copy.batches.filter(isCopied).every(batch => branch.some(original => isPartOf(batch, original)))
}

/** The copy may have a marker that the source has lost since. Then that one decides its batches, and no later one. */
function findDecidingMarkers({ log, branch, copy }: Match): Map<SourceBatch, SourceBatch> {
  const markers = findMarkers(branch)
  for (const other of log.branch.since(0).filter(one => one !== branch)) {
    for (const [batch, marker] of findMarkers(other)) {
      const isEarlier = marker.baseOffset < (markers.get(batch)?.baseOffset ?? 0)
      if (isEarlier && copy.batches.some(copied => isPartOf(copied, marker))) markers.set(batch, marker)
    }
  }
  return markers
}

function isPartOf(batch: Batch, original: Batch): boolean {
  const fields = ['timestamp', 'producerEpoch', 'kind'] as const
  return (
    hasOffsetsOf(batch, original) &&
    fields.every(field => batch[field] === original[field]) &&
    batch.producerId % PRODUCER_IDS === original.producerId &&
    batch.rows.every(row => isSameRow(row, original.rows[row.offset - original.baseOffset]))
  )
}
