/*
 * Names of files and folders in a log directory. The files of a segment start with its base offset in twenty digits.
 * The folder of a partition has its topic and number. A suffix marks files and folders that are being changed.
 */

export const logSuffix = '.log'
export const indexSuffix = '.index'
export const timeIndexSuffix = '.timeindex'
export const txnIndexSuffix = '.txnindex'
export const snapshotSuffix = '.snapshot'
/** Marks a file that waits for its removal. */
export const deletedSuffix = '.deleted'
/** Marks a segment that compaction is still writing. */
export const cleanedSuffix = '.cleaned'
/** Marks a segment that compaction has written and synced, and that is about to replace older segments. */
export const swapSuffix = '.swap'

export const epochCheckpointName = 'leader-epoch-checkpoint'
export const abortedCheckpointName = 'txnindex-checkpoint'
export const resumeCheckpointName = 'resume-checkpoint'
/** This file exists only while `DirectoryIo.probeSync` runs. Its content means nothing. */
export const syncProbeName = 'sync-probe'
export const journalName = 'journal'
/** A journal with missing frames is kept under this name after its replay. */
export const damagedJournalName = 'journal.damaged'
/** An empty file that tells the next start about a disk error. */
export const failureMarkerName = 'io-failed'
export const metadataTopic = '__cluster_metadata'
export const partitionMetadataName = 'partition.metadata'

/** The longest name of a folder that common file systems allow, in bytes. */
export const NAME_BYTES_MAX = 255

export type FolderMark = 'delete' | 'stray' | 'future'

export interface PartitionFolder {
  readonly topic: string
  readonly partition: number
  readonly state: FolderMark | null
}

/** Returns the folder of a path. The storage layer uses '/' as the separator on every system. */
export function folderOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'))
}

export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1)
}

/** Whether a file has no meaning for any later start, so that its removal may wait. */
export function isLeftoverName(name: string): boolean {
  return /\.(deleted|tmp|part)$/.test(name)
}

export function offsetName(offset: number): string {
  return String(offset).padStart(20, '0')
}

/** The offset at the start of a file name (`00000000000000000042.log`), -1 if there is none. */
export function offsetOfName(name: string): number {
  if (name.length < 20) return -1
  let offset = 0
  for (let index = 0; index < 20; index++) {
    const digit = name.charCodeAt(index) - 48
    if (digit < 0 || digit > 9) return -1
    offset = offset * 10 + digit
  }
  return offset
}

export function folderName(topic: string, partition: number): string {
  return `${topic}-${partition}`
}

/**
 * Builds the folder name `<topic>-<partition>.<32 hexadecimal digits>-<state>`. A long topic name is shortened, except
 * for a future replica, whose topic is read from the folder name after a restart.
 */
export function markedFolderName(
  topic: string,
  partition: number,
  unique: string,
  state: FolderMark,
  bytesMax = NAME_BYTES_MAX,
): string {
  const suffix = `-${partition}.${unique}-${state}`
  return `${topic.slice(0, state === 'future' ? topic.length : bytesMax - suffix.length)}${suffix}`
}

/** Parses the name of a folder; null if it is not a partition. The partition number follows the last dash. */
export function parseFolderName(name: string): PartitionFolder | null {
  const marked = /^(.+)\.([0-9a-f]{32})-(delete|stray|future)$/.exec(name)
  const plain = marked === null ? name : marked[1]!
  const state = marked === null ? null : (marked[3] as FolderMark)
  const match = /^(.+)-(\d{1,10})$/.exec(plain)
  if (match === null || !/^[A-Za-z0-9._-]{1,249}$/.test(match[1]!)) return null
  const partition = Number(match[2])
  return partition > 0x7fff_ffff ? null : { topic: match[1]!, partition, state }
}
