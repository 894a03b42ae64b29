/** Chooses what to restore: the backup, the topics, and optionally an earlier point in time. */
import { Failure, suggestion } from '../../../kafka-client/failure.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { dateOf } from '../../../runtime/node/real-time.js'
import { type Problem, textOf } from '../../transfer/report.js'
import { limitOffset, type SavedGroup, type SavedTopic } from '../../transfer/saved.js'
import { isSelected, matches } from '../../transfer/source/selection.js'
import { damaged } from '../format/document.js'
import type { BackupManifest } from '../format/manifest.js'
import { neededObjects, readBatches } from '../format/read-batches.js'
import { findProblems } from '../problems.js'
import { type BackupChoices, type ChosenBackup, chooseBackup } from './choice.js'
import { cutAt, findCutProblems } from './cut.js'

export interface Source {
  /** The backup's manifest, reduced to the topics and offsets that are restored. */
  readonly manifest: BackupManifest
  /** The point in time to which the cluster is restored, in Unix ms. */
  readonly timeMs: number
  /** The bytes to restore, by log id. */
  readonly bytes: ReadonlyMap<string, number>
  /** The oldest batch timestamp seen so far in each topic. The topic may have older records. */
  readonly oldestMs: Map<string, number>
  /** The problems of `manifest` that the backup does not have, but the cut at `timeMs` causes. No note names them. */
  readonly cutProblems: readonly Problem[]
  readonly notes: readonly string[]
}

/** Reads the manifest and the index of the chosen backup. To cut it at an earlier time, it also reads records. */
export async function readSource(
  store: ObjectStore,
  choices: BackupChoices,
  schemaTopic: string,
  signal?: AbortSignal,
): Promise<Source> {
  const chosen = await chooseBackup(store, choices, signal)
  const topics = selected(chosen.manifest.topics, choices, schemaTopic)
  return narrowSource(store, chosen, { topics, atMs: choices.atMs ?? Infinity, schemaTopic }, signal)
}

/** Reduces a backup to some of its topics, and to their records up to `atMs`. `schemaTopic` is never cut. */
export async function narrowSource(
  store: ObjectStore,
  { name: chosen, manifest: whole, next, notes: ofChoice }: ChosenBackup,
  part: { readonly topics: readonly SavedTopic[]; readonly atMs: number; readonly schemaTopic: string | null },
  signal?: AbortSignal,
): Promise<Source> {
  const { atMs, schemaTopic } = part
  if (!isCoherent(whole.topics)) throw damaged(store, chosen.key, 'its topics contradict each other')
  const groups = groupsWithin(whole.groups, part.topics)
  const problems = await findProblems(store, { ...whole, topics: part.topics, groups }, signal)
  const notes = [...ofChoice, ...problems.map(problem => `the backup reports: ${textOf(problem)}`)]
  let { topics } = part
  let cutProblems: Problem[] = []
  const timeMs = Math.min(atMs, whole.timeMs)
  if (timeMs < whole.timeMs) {
    // Restore the schemas topic in full. A record from before the restore time may use a schema with a later timestamp.
    const others = topics.filter(({ name }) => name !== schemaTopic)
    const cut = await cutAt(timeMs, others, readBatches(store, { ...whole, topics: others }, signal))
    topics = [...cut.topics, ...topics.filter(({ name }) => name === schemaTopic)]
    cutProblems = findCutProblems(cut, groupsWithin(groups, cut.topics))
    problems.push(...cutProblems)
    notes.push(
      `the records are cut at ${textOfTime(timeMs)} by their timestamps. All else is from ${textOfTime(whole.timeMs)}: ` +
        'a group that had read beyond the cut continues there',
    )
  } else if (next !== null) {
    notes.push(
      `this is the last backup before ${textOfTime(atMs)}. For the records up to that time, add --backup ${next.id}`,
    )
  }
  const manifest = { ...whole, problems, topics, groups: groupsWithin(groups, topics) }
  return { manifest, timeMs, cutProblems, notes, ...(await measure(store, manifest, signal)) }
}

export function textOfTime(timeMs: number): string {
  return dateOf(timeMs).toISOString()
}

function isCoherent(topics: readonly SavedTopic[]): boolean {
  const isDistinct = (names: readonly string[]): boolean => new Set(names).size === names.length
  const all = topics.flatMap(({ partitions }) => partitions)
  return (
    isDistinct(topics.map(({ name }) => name)) &&
    isDistinct(all.map(({ log }) => log)) &&
    topics.every(({ partitions }) => partitions.length > 0) &&
    all.every(({ startOffset, endOffset }) => startOffset <= endOffset)
  )
}

function selected(all: readonly SavedTopic[], choices: BackupChoices, schemaTopic: string): SavedTopic[] {
  const { topics: patterns = [], exclude = [] } = choices
  const names = all.map(({ name }) => name)
  const unknown = [...patterns, ...exclude].find(pattern => !names.some(name => matches(pattern, name)))
  if (unknown !== undefined) throw new Failure(`the backup has no topic '${unknown}'${suggestion(unknown, names)}`)
  const topics = patterns.length === 0 ? [] : [...patterns, schemaTopic]
  return all.filter(({ name }) => isSelected({ topics, exclude }, name))
}

/** Drops the groups' offsets in partitions that are not restored, and caps the others at the log ends. */
function groupsWithin(groups: readonly SavedGroup[], topics: readonly SavedTopic[]): SavedGroup[] {
  const partitionsOf = new Map(topics.map(({ name, partitions }) => [name, partitions]))
  return groups.map(group => ({
    ...group,
    offsets: group.offsets.flatMap(one => {
      const endOffset = partitionsOf.get(one.topic)?.[one.partition]?.endOffset
      return endOffset === undefined ? [] : limitOffset(one, endOffset)
    }),
  }))
}

/** Reads from the index how many bytes each log has, and how old each topic is at least. */
export async function measure(store: ObjectStore, manifest: BackupManifest, signal?: AbortSignal) {
  const logs = new Map(
    manifest.topics.flatMap(({ name, partitions }) =>
      partitions.map(({ log, endOffset }) => [log, { name, endOffset }]),
    ),
  )
  const [bytes, oldestMs] = [new Map<string, number>(), new Map<string, number>()]
  for await (const { chunks } of neededObjects(store, manifest, signal)) {
    for (const { log, baseOffset, size, maxTimestamp } of chunks) {
      const { name, endOffset } = logs.get(log)!
      if (baseOffset >= endOffset) continue
      bytes.set(log, (bytes.get(log) ?? 0) + size)
      noteTimestamp(oldestMs, name, maxTimestamp)
    }
  }
  return { bytes, oldestMs }
}

export function noteTimestamp(oldestMs: Map<string, number>, topic: string, timestamp: number): void {
  if (timestamp >= 0) oldestMs.set(topic, Math.min(oldestMs.get(topic) ?? Infinity, timestamp))
}
