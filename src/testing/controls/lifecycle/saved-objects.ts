import { type Disk, isMissing } from '#storage/disk.js'
import { parentOf } from '#storage/durable-directory.js'
import { listContent } from '#storage/system-entries.js'
import { folderCallsEnded } from '../../../runtime/node/folder-calls.js'
import { expectSnapshotSize } from './saved-files.js'

/** The files in the temporary folder of tiered storage, by path. */
export type SavedObjects = ReadonlyMap<string, Buffer>

/**
 * Reads all objects in tiered storage. Call it right after `saveFiles`, with no `await` in between. Background threads
 * may still add or delete objects during the read. That is harmless: the saved metadata shows those uploads and
 * deletions as unfinished, so restored nodes do not rely on these objects.
 */
export function saveObjects(disk: Disk, folder: string, bytesBefore: number): SavedObjects {
  const saved = new Map<string, Buffer>()
  let bytes = bytesBefore
  for (const path of filesIn(disk, folder)) {
    unlessRemoved(() => {
      bytes += disk.fileSize(path)
      expectSnapshotSize(bytes)
      saved.set(path, disk.readFile(path))
    })
  }
  return saved
}

/** Resets the tiered storage folder to the saved objects. Call it after all nodes have been killed. */
export async function restoreObjects(disk: Disk, folder: string, saved: SavedObjects): Promise<void> {
  // A thread may still be deleting a file for a node that was killed.
  await folderCallsEnded()
  for (const path of filesIn(disk, folder)) if (!saved.has(path)) disk.remove(path)
  // Objects are never overwritten, so one that still exists does not need to be restored.
  for (const [path, content] of saved) {
    if (disk.exists(path)) continue
    disk.makeDirectory(parentOf(path))
    disk.writeFile(path, content)
  }
}

function filesIn(disk: Disk, folder: string): string[] {
  return (unlessRemoved(() => listContent(disk, folder)) ?? []).flatMap(({ name, isDirectory }) =>
    isDirectory ? filesIn(disk, `${folder}/${name}`) : [`${folder}/${name}`],
  )
}

function unlessRemoved<T>(read: () => T): T | null {
  try {
    return read()
  } catch (error) {
    if (isMissing(error)) return null
    throw error
  }
}
