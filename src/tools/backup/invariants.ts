/** Assertions that guard each deletion by a backup, prune or restore. A violation is a bug. */
import { strict as assert } from 'node:assert'
import type { Disk } from '#storage/disk.js'
import type { PartitionLog } from '#storage/log/log.js'
import { restoringClusterId } from '#storage/meta-properties.js'
import { parseManifestKey, sequenceOf, writerOf } from './format/keys.js'

/** The backups and objects that a prune must keep. */
export interface InUse {
  /** The sequence of the newest backup; 0 if there is none. */
  readonly newestSequence: number
  /** The manifests that stay, and the objects that they refer to. */
  readonly keys: ReadonlySet<string>
  readonly running: ReadonlySet<string>
}

export function expectPrunable(key: string, { newestSequence, keys, running }: InUse): void {
  const writer = writerOf(key)
  assert(writer !== null, `only own files are deleted: no backup has written ${key}`)
  assert(!keys.has(key), `kept backups stay complete: one of them needs ${key}`)
  if (parseManifestKey(key) === null) {
    assert(!running.has(writer), `kept backups stay complete: ${key} belongs to a running one`)
    return
  }
  const sequence = sequenceOf(writer)
  assert(sequence < newestSequence, `kept backups stay complete: ${key} is the newest one`)
  for (const id of running)
    assert(sequenceOf(id) !== sequence + 1, `kept backups stay complete: ${id} continues ${key}`)
}

/** Asserts that a run cleans up only objects that it has written itself. */
export function expectWrittenBy(id: string, key: string): void {
  assert(writerOf(key) === id, `only own files are deleted: backup ${id} has not written ${key}`)
}

/** Asserts that the directory is marked as an unfinished restore. Only such a directory may be emptied. */
export function expectUnfinishedRestore(disk: Disk, path: string): void {
  assert(restoringClusterId(disk, path) !== null, `only own files are deleted: no restore has marked ${path}`)
}

/** Asserts that the log is empty, because a restore may truncate only logs that it has just created. */
export function expectNewLog({ size, directoryPath }: PartitionLog): void {
  assert(size === 0, `only own files are deleted: ${directoryPath} has records`)
}
