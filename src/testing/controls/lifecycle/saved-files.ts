import {
  cleanerCheckpointName,
  highWatermarkCheckpointName,
  logStartCheckpointName,
  recoveryPointCheckpointName,
} from '#storage/checkpoints/checkpoint.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { Disk } from '#storage/disk.js'
import { epochCheckpointName, journalName, parseFolderName, partitionMetadataName } from '#storage/file-names.js'
import { integrityName } from '#storage/log/integrity-checkpoint/record-format.js'
import { generationName } from '#storage/log/log-generation.js'
import { moveTargetName } from '#storage/log/move-target.js'
import { metaPropertiesName } from '#storage/meta-properties.js'
import { listContent } from '#storage/system-entries.js'
import { RefusedError } from '../../../base/errors.js'
import { COMMITTED_NAME, HISTORY_NAME, SYNCED_NAME } from '../../../raft/history/history-files.js'
import { ABSTAINS_NAME } from '../../../raft/repair/folder-check.js'
import { ABSENCE_FILE } from '../../../repair/log-ends/absence-file.js'
import { SYNC_CLAIM_FILE } from '../../../repair/log-ends/sync-claim-file.js'

const MIB = 1024 * 1024
const SNAPSHOT_BYTES_MAX = 512 * MIB

/** The files that a node writes in a log directory. Unknown files and the lock file are neither saved nor deleted. */
const DIRECTORY_FILES = new Set([
  metaPropertiesName,
  'bootstrap.checkpoint',
  '.kafka_cleanshutdown',
  cleanerCheckpointName,
  highWatermarkCheckpointName,
  logStartCheckpointName,
  recoveryPointCheckpointName,
  ABSENCE_FILE,
  journalName,
  SYNC_CLAIM_FILE,
])
const PARTITION_FILES = new Set([
  epochCheckpointName,
  partitionMetadataName,
  'quorum-state',
  HISTORY_NAME,
  COMMITTED_NAME,
  SYNCED_NAME,
  ABSTAINS_NAME,
  integrityName,
])
const NUMBERED_FILE = /^\d{20}(\.(log|index|timeindex|txnindex|snapshot)|-\d{10}\.checkpoint)$/
const CHANGE_SUFFIXES = /(\.(deleted|cleaned|swap|part|async|tmp))+$/
const SEAL_SUFFIX = /\.[0-9a-f]{8}-[0-9a-f]{8}\.crc$/
/** A snapshot omits temporary files, and the journal, because it reads the records from their segments. */
const NOT_SAVED = /\.(deleted|cleaned|part|tmp)$|\/journal$/

/** The content of log directories. */
export interface SavedFiles {
  readonly folders: ReadonlySet<string>
  readonly files: ReadonlyMap<string, Buffer>
  readonly bytes: number
}

type Reads = Pick<Disk, 'exists' | 'list' | 'fileSize' | 'readFile'>

/** Returns a view of the disk that includes the writes still waiting in the queues of the open log directories. */
export function withQueuedWrites(disk: Disk, open: readonly LogDirectory[]): Reads {
  const innermostFirst = open.toSorted((left, right) => right.path.length - left.path.length)
  const diskOf = (path: string): Disk =>
    innermostFirst.find(directory => `${path}/`.startsWith(`${directory.path}/`))?.io.disk ?? disk
  return {
    exists: path => diskOf(path).exists(path),
    list: path => diskOf(path).list(path),
    fileSize: path => diskOf(path).fileSize(path),
    readFile: path => diskOf(path).readFile(path),
  }
}

/** Copies the log directories into memory synchronously, so the copy is as consistent as after `kill -9`. */
export function saveFiles(disk: Reads, directories: readonly string[], bytesMax = SNAPSHOT_BYTES_MAX): SavedFiles {
  const { folders, paths } = listOwn(disk, directories, { withDeleted: false })
  const saved = paths.filter(path => !NOT_SAVED.test(path))
  const bytes = saved.reduce((sum, path) => sum + disk.fileSize(path), 0)
  expectSnapshotSize(bytes, bytesMax)
  return { folders: new Set(folders), files: new Map(saved.map(path => [path, readSaved(disk, path)])), bytes }
}

/**
 * Reads a file for a snapshot. In `quorum-state`, it clears the leader and the vote. Otherwise the restored voters
 * would wait for their old leader before they start an election, which would slow down every reset.
 */
function readSaved(disk: Reads, path: string): Buffer {
  const content = disk.readFile(path)
  if (!path.endsWith('/quorum-state')) return content
  return Buffer.from(content.toString().replace(/"(leaderId|votedId)":\d+/g, '"$1":-1'))
}

function plainName(name: string): string {
  return name.replace(CHANGE_SUFFIXES, '').replace(SEAL_SUFFIX, '')
}

export function expectSnapshotSize(bytes: number, bytesMax = SNAPSHOT_BYTES_MAX): void {
  if (bytes > bytesMax) {
    throw new RefusedError(`the data has ${Math.ceil(bytes / MIB)} MiB; a snapshot holds at most ${bytesMax / MIB} MiB`)
  }
}

/** Restores the saved files of stopped nodes. `directories` must list every log directory that has data now. */
export function restoreFiles(disk: Disk, directories: readonly string[], saved: SavedFiles): void {
  const { folders, paths } = listOwn(disk, directories, { withDeleted: true })
  for (const path of paths) if (!saved.files.has(path)) disk.remove(path)
  for (const folder of folders) {
    if (!saved.folders.has(folder) && listContent(disk, folder).length === 0) disk.removeDirectory(folder)
  }
  for (const folder of saved.folders) if (!disk.exists(folder)) disk.makeDirectory(folder)
  for (const [path, content] of saved.files) restoreFile(disk, path, content)
}

/** Restores one file. If it is unchanged or has only grown, it is just truncated, which is cheaper than writing. */
function restoreFile(disk: Disk, path: string, content: Buffer): void {
  const file = disk.open(path, { create: true })
  try {
    const isKept = file.size >= content.length && file.read(0, content.length).equals(content)
    const keptBytes = isKept ? content.length : 0
    if (file.size > keptBytes) file.truncate(keptBytes)
    if (!isKept) file.append([content])
  } finally {
    file.close()
  }
}

function listOwn(disk: Reads, directories: readonly string[], { withDeleted }: { readonly withDeleted: boolean }) {
  const folders: string[] = []
  const paths: string[] = []
  for (const directory of new Set(directories)) {
    for (const { name, isDirectory } of disk.exists(directory) ? disk.list(directory) : []) {
      const path = `${directory}/${name}`
      if (!isDirectory && DIRECTORY_FILES.has(plainName(name))) paths.push(path)
      const folder = isDirectory ? parseFolderName(name) : null
      if (folder !== null && (withDeleted || folder.state !== 'delete')) folders.push(path)
    }
  }
  for (const folder of folders) {
    for (const { name, isDirectory } of disk.list(folder)) {
      const plain = plainName(name)
      const hasKnownForm = [NUMBERED_FILE, generationName, moveTargetName].some(form => form.test(plain))
      if (!isDirectory && (PARTITION_FILES.has(plain) || hasKnownForm)) paths.push(`${folder}/${name}`)
    }
  }
  return { folders, paths }
}
