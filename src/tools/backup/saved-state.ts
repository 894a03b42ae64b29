/** Turns a snapshot into the topics and groups of a manifest. */

import { sortedBy, unique } from '../../base/lists.js'
import { Failure } from '../../kafka-client/failure.js'
import { inOrder, nameOf } from '../../kafka-client/partitions.js'
import { partitionOf, type Report } from '../transfer/report.js'
import {
  joinLosses,
  limitOffset,
  type SavedGroup,
  type SavedOffset,
  type SavedPartition,
  type SavedTopic,
} from '../transfer/saved.js'
import { joinIds } from '../transfer/schema-ids.js'
import { describeGap } from '../transfer/source/losses.js'
import { SavedLog } from '../transfer/source/saved-log.js'
import type { DataObject, SavedChunk } from './format/index-pages.js'
import type { BackupManifest } from './format/manifest.js'
import type { Partitions } from './source/partitions.js'
import type { SourceSnapshot } from './source/snapshot.js'

const MIRRORED_COMMITS =
  'The last transactions of mirrored topics are not proven to be whole. Back up the source of the mirror for that.'

/**
 * Builds the manifest's topics, marking unreadable partitions as stale. Throws if an unreadable partition may hold part
 * of a committed transaction.
 */
export function savedTopics(
  { topics, cut, timeMs }: SourceSnapshot,
  { unavailable, refusedOptions }: Partitions,
  hasUncutCommits: boolean,
  report: Report,
): SavedTopic[] {
  const hasCommits = hasUncutCommits || topics.some(({ logs }) => logs.some(log => log.hasCommits))
  return sortedBy(topics, ({ name }) => name).map(({ logs, previous: before, ...topic }) => {
    const refusal = refusedOptions.get(topic.name)
    if (refusal !== undefined) report.problem('configs-not-copied', refusal, { topic: topic.name })
    const partitions = logs.map(log => {
      const { name, unread, holes } = log
      const subject = partitionOf(log)
      const skipped = unread === null ? undefined : `offsets ${unread.startOffset} to ${unread.endOffset - 1}`
      const reason = unavailable.get(log) ?? skipped
      if (reason !== undefined && hasCommits) {
        const remedy = `To save the other topics, add --exclude ${log.topic}`
        throw new Failure(`${name} cannot be read, and may have parts of transactions (${reason}). ${remedy}`)
      }
      if (log.missing !== null) report.add([describeGap(log, log.missing)])
      if (unavailable.has(log)) {
        const { saved, extent } = salvage(log, before?.partitions[log.partition])
        report.problem('partition-unreadable', `${name} cannot be read, and is ${extent} (${reason}).`, subject)
        return saved
      }
      if (skipped !== undefined) {
        const text = `${name} cannot be read at ${skipped}, and lacks records there.`
        report.problem('records-unread', text, { ...subject, ...unread })
      }
      if (holes.mayLackTombstones) {
        const text = `${name} may have deleted keys: its delete.retention.ms is too short for the time of a copy.`
        report.problem('unproven-tombstones', text, subject)
      }
      const isRight = skipped === undefined && !holes.mayLackTombstones && !holes.areNew && !log.isOvertaken
      return isRight ? log.saved(cut.late, timeMs) : log.savedAsStale(cut.late)
    })
    // The ids that earlier backups have found count as long as this backup has any of their records.
    const hasEarlier = before?.partitions.some(({ endOffset }, at) => endOffset > partitions[at]!.startOffset)
    const schemaIds = joinIds((hasEarlier && before?.schemaIds) || [], ...logs.map(log => log.schemaIds.ids))
    return { ...topic, ...(schemaIds.length > 0 && { schemaIds }), partitions }
  })
}

/**
 * Carries the losses that `previous` knows over to partitions that were copied from scratch, as in a full backup. Such
 * a copy does not compare the log with the saved records, but a log that has become shorter has lost some too.
 */
export function withLosses(topics: readonly SavedTopic[], previous: BackupManifest | null): SavedTopic[] {
  const earlier = new Map(previous?.topics.map(topic => [topic.name, topic]))
  return topics.map(topic => {
    const before = earlier.get(topic.name)
    if (before?.id !== topic.id) return topic
    const partitions = topic.partitions.map((saved, at) => {
      const old = before.partitions[at]
      if (old === undefined) return saved
      const isShorter = !saved.isStale && saved.endOffset < old.endOffset
      const found = isShorter ? { timeMs: saved.timeMs, endOffset: old.endOffset } : undefined
      const lost = joinLosses(saved.startOffset, [old.lost, saved.lost, found])
      return { ...saved, ...(lost && { lost }) }
    })
    return { ...topic, partitions }
  })
}

/**
 * Reports transactions in mirrored topics. The proof of a cut relies on the order in which a producer writes to its
 * partitions, and a mirror does not keep that order. The problem stays in later backups even without new commits,
 * because the mirror may have stopped between two markers of a transaction.
 */
export function reportMirroredCommits(
  { topics }: SourceSnapshot,
  { mirrored }: Partitions,
  base: BackupManifest | null,
  hasUncutCommits: boolean,
  report: Report,
): void {
  const mayHaveEarlier = hasUncutCommits || base?.problems.some(({ text }) => text === MIRRORED_COMMITS)
  const logs = topics.flatMap(({ name, logs }) => (mirrored.has(name) ? logs : []))
  if (logs.some(log => log.hasCommits || mayHaveEarlier)) report.problem('unproven-transaction', MIRRORED_COMMITS)
}

/**
 * Builds the manifest entry for a partition that has become unavailable. If it was never copied completely, we keep
 * what this run has added. Otherwise we keep the previous backup's entry.
 */
function salvage(log: SavedLog, old: SavedPartition | undefined): { saved: SavedPartition; extent: string } {
  const { after } = log
  if (log.isFirstCopy && after !== null && after.endOffset > (old?.endOffset ?? 0)) {
    return { saved: after, extent: `saved only before offset ${after.endOffset}` }
  }
  const kept = new SavedLog(log, old ?? null)
  kept.holes.limitTombstones(log.holes.progress.tombstoneMs)
  return { saved: kept.savedAsStale(new Set()), extent: old === undefined ? 'empty' : 'as in the previous backup' }
}

/** Drops uploaded chunks beyond the manifest's end offsets. These exist if a partition went offline mid-copy. */
export function addedTo(topics: readonly SavedTopic[], objects: readonly DataObject[]): DataObject[] {
  const ends = new Map(topics.flatMap(({ partitions }) => partitions.map(({ log, endOffset }) => [log, endOffset])))
  const isSaved = ({ log, endOffset }: SavedChunk) => endOffset <= (ends.get(log) ?? 0)
  return objects.map(object => ({ ...object, chunks: object.chunks.filter(isSaved) }))
}

/** Builds the manifest's groups, with offsets only for saved partitions. Group options are added later. */
export function savedGroups(
  snapshot: SourceSnapshot,
  topics: readonly SavedTopic[],
  previous: BackupManifest | null,
  report: Report,
): SavedGroup[] {
  const found = new Set(snapshot.groups.map(({ id }) => id))
  const continued = new Set(snapshot.topics.flatMap(topic => topic.previous?.name ?? []))
  const carried = (snapshot.isComplete ? [] : (previous?.groups ?? []))
    .filter(({ id }) => !found.has(id))
    .map(group => ({ ...group, offsets: group.offsets.filter(({ topic }) => continued.has(topic)) }))
  const partitionsOf = new Map(topics.map(({ name, partitions }) => [name, partitions]))
  const withinSaved = (id: string, one: SavedOffset): SavedOffset[] => {
    const end = partitionsOf.get(one.topic)?.[one.partition]?.endOffset
    if (end === undefined || one.offset < 0) return []
    if (one.offset > end) report.note(`Group '${id}' is beyond the end of ${nameOf(one)}, and is saved at that end.`)
    return [limitOffset(one, end)]
  }
  return [...snapshot.groups, ...carried].map(group => ({
    ...group,
    offsets: inOrder(group.offsets.flatMap(one => withinSaved(group.id, one))),
  }))
}

/** Lists the groups that are gone since `previous`, and those that it has found hidden. */
export function listAbsentGroups(groups: readonly SavedGroup[], previous: BackupManifest | null): string[] {
  const present = new Set(groups.map(({ id }) => id))
  const saved = previous?.groups.flatMap(({ id, offsets }) => (offsets.length > 0 ? id : [])) ?? []
  const hidden = previous?.problems.filter(({ kind }) => kind === 'source-hides-groups') ?? []
  return unique([...saved, ...hidden.flatMap(({ group }) => group ?? [])]).filter(id => !present.has(id))
}
