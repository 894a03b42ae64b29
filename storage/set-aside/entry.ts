/*
 * Before a log drops records that may exist nowhere else, it sets them aside. Each such event makes one entry:
 *
 *   <log directory>/__cluster_metadata-1.set-aside-stray/
 *     orders-0.1767225600000/            topic, partition and time: the id of the entry
 *       set-aside.json                   the manifest
 *       00000000000000000040.log         the end of a segment, copied
 *       00000000000000000100.log         a whole segment, linked
 *     orders-1.1767225600003.part/       being written or being removed
 *
 * The outer folder is named so that Kafka ignores it. Kafka refuses to start unless each folder is named like a
 * partition. It recovers and may truncate all partition folders, even strays, except those of `__cluster_metadata`.
 */
import { hasCode } from '../disk.js'
import { done, type FileCalls, type FileSteps } from '../file-job.js'
import { logSuffix, nameOf, offsetOfName, parseFolderName } from '../file-names.js'

export const setAsideName = '__cluster_metadata-1.set-aside-stray'
export const manifestName = 'set-aside.json'
export const partSuffix = '.part'

const MANIFEST_VERSION = 1
const MANIFEST_BYTES_MAX = 64 * 1024

/** Why records are set aside. */
export interface SetAsideCause {
  /** The reason shown to the operator, such as "the leader does not have them". */
  readonly reason: string
  /**
   * 'loss': some of the records appear to have been committed, so the operator is alerted. 'precaution': the replica
   * does not know whether any were committed.
   */
  readonly kind: 'loss' | 'precaution'
  /** When the records were set aside, ms since 1970. */
  readonly timeMs: number
}

export interface SetAsideManifest extends SetAsideCause {
  readonly topic: string
  readonly partition: number
  readonly topicId: string | null
  /** The entry's first offset. Its files may also contain records outside [startOffset, endOffset); ignore those. */
  readonly startOffset: number
  /** The offset after the last record; null if it is unknown. */
  readonly endOffset: number | null
}

/** A folder of set-aside records. An entry with no readable manifest has the kind `stray` and never expires. */
export interface SetAsideEntry extends Omit<SetAsideManifest, 'kind'> {
  readonly kind: SetAsideKind
  /** The name of the folder. */
  readonly id: string
  readonly path: string
  readonly bytes: number
}

export const setAsideKinds = ['loss', 'precaution', 'stray'] as const
export type SetAsideKind = (typeof setAsideKinds)[number]

export function formatManifest(manifest: SetAsideManifest): Buffer {
  return Buffer.from(`${JSON.stringify({ version: MANIFEST_VERSION, ...manifest }, null, 2)}\n`)
}

function parseManifest(text: string): SetAsideManifest | null {
  try {
    const { version, topic, partition, topicId, startOffset, endOffset, kind, reason, timeMs } = JSON.parse(text)
    const isValid =
      version === MANIFEST_VERSION &&
      [topic, reason, topicId ?? ''].every(value => typeof value === 'string') &&
      [partition, startOffset, endOffset === null ? 0 : endOffset, timeMs].every(Number.isFinite) &&
      (kind === 'loss' || kind === 'precaution')
    return isValid ? { topic, partition, topicId, startOffset, endOffset, kind, reason, timeMs } : null
  } catch {
    return null
  }
}

export function isSegmentName(name: string): boolean {
  return offsetOfName(name) >= 0 && name.slice(20) === logSuffix
}

/** Runs `steps`, but returns `otherwise` if a file is missing. An operator may remove an entry at any time. */
function* unlessMissing<T>(steps: FileSteps<T>, otherwise: T): FileSteps<T> {
  try {
    return yield* steps
  } catch (error) {
    if (hasCode(error, 'ENOENT', 'ENOTDIR')) return otherwise
    throw error
  }
}

/** The names in a folder; none if it does not exist. */
export function namesIn(calls: FileCalls, path: string): FileSteps<readonly string[]> {
  function* list(): FileSteps<readonly string[]> {
    return yield* done(calls.list(path))
  }
  return unlessMissing(list(), [])
}

/** Lists a log directory's set-aside entries and `-stray` folders, oldest first. Reuses entries in `known`. */
export function* listEntries(
  calls: FileCalls,
  directory: string,
  known: ReadonlyMap<string, SetAsideEntry> = new Map(),
): FileSteps<SetAsideEntry[]> {
  const root = `${directory}/${setAsideName}`
  const strays = (yield* namesIn(calls, directory)).filter(name => parseFolderName(name)?.state === 'stray')
  const own = (yield* namesIn(calls, root)).filter(name => !name.endsWith(partSuffix))
  const entries: SetAsideEntry[] = []
  for (const path of [...strays.map(name => `${directory}/${name}`), ...own.map(name => `${root}/${name}`)]) {
    const entry = known.get(path) ?? (yield* unlessMissing(readEntry(calls, path), null))
    if (entry !== null) entries.push(entry)
  }
  return entries.sort((left, right) => left.timeMs - right.timeMs || (left.id < right.id ? -1 : 1))
}

function* readEntry(calls: FileCalls, path: string): FileSteps<SetAsideEntry | null> {
  const id = nameOf(path)
  const folder = parseFolderName(id.replace(/\.\d+$/, ''))
  if (folder === null) return null
  const names = yield* done(calls.list(path))
  const manifest = names.includes(manifestName) ? yield* readManifest(calls, `${path}/${manifestName}`) : null
  const files = names.filter(name => (manifest === null ? isSegmentName(name) : name !== manifestName)).sort()
  let bytes = 0
  let timeMs = 0
  for (const name of files) {
    const found = yield* done(calls.stat(`${path}/${name}`))
    bytes += found?.size ?? 0
    timeMs = Math.max(timeMs, found?.modifiedMs ?? 0)
  }
  if (manifest !== null) return { ...manifest, id, path, bytes }
  const { topic, partition, state } = folder
  const reason = state === 'stray' ? 'the cluster does not use this log' : `${manifestName} is unreadable`
  const offsets = { startOffset: Math.max(0, offsetOfName(files[0] ?? '')), endOffset: null }
  return { topic, partition, topicId: null, ...offsets, kind: 'stray', reason, timeMs, id, path, bytes }
}

function* readManifest(calls: FileCalls, path: string): FileSteps<SetAsideManifest | null> {
  const file = yield* done(calls.open(path, { readOnly: true }))
  try {
    const content = Buffer.alloc(Math.min(file.size, MANIFEST_BYTES_MAX))
    return parseManifest(content.toString('utf8', 0, yield* done(calls.read(file, content, 0))))
  } finally {
    file.close()
  }
}

/** Removes a set-aside entry. Renames it to `.part` first, so that a half-removed entry never looks complete. */
export function removeEntry(calls: FileCalls, { id, path }: SetAsideEntry): FileSteps<void> {
  const isPartitionFolder = parseFolderName(id) !== null
  function* remove(): FileSteps<void> {
    // Do not rename a stray folder: Kafka would refuse to start with a `.part` folder in the log directory.
    if (!isPartitionFolder) yield* done(calls.rename(path, path + partSuffix))
    yield* done(calls.removeDirectory(isPartitionFolder ? path : path + partSuffix))
  }
  return unlessMissing(remove(), undefined)
}
