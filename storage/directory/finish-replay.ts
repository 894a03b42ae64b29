import type { DirectoryIo } from '../directory-io.js'
import { damagedJournalName, folderOf, journalName, logSuffix, offsetName, parseFolderName } from '../file-names.js'
import type { Replay } from '../journal/replay.js'
import { rewriteRange } from '../segment/rewrite-range.js'
import type { SetAsideStore } from '../set-aside/store.js'

/**
 * Syncs what the replay of the journal has written, sets aside what it could not write, and removes the journal. All of
 * that is durable before any later change in the directory. Returns the messages for the operator.
 */
export function finishReplay(
  io: DirectoryIo,
  path: string,
  setAside: SetAsideStore,
  replay: Replay,
  timeMs: number,
): string[] {
  const { disk } = io
  const notes: string[] = []
  // The replay has closed its descriptors, so a plain sync could miss a failed write.
  for (const range of replay.written)
    io.runInOrder(folderOf(range.path), calls => rewriteRange(calls, range.path, range))
  for (const folder of replay.folders) disk.syncDirectory(folder)

  const cause = replay.isDamaged
    ? 'the journal lacks earlier records'
    : 'another program has changed this directory since Ottla crashed'
  const reason = `only the journal had them after a crash, but ${cause}`
  for (const { folder, topicId, startOffset, endOffset, ranges } of replay.unplaced) {
    const { topic, partition } = parseFolderName(folder)!
    const manifest = { topic, partition, topicId, startOffset, endOffset, kind: 'loss', reason, timeMs } as const
    setAside.add(path, manifest, [
      { name: offsetName(startOffset) + logSuffix, source: { path: `${path}/${journalName}`, ranges } },
    ])
  }
  if (replay.unplaced.length > 0) {
    const text = `Some records of the journal were not written back into their logs, because ${cause}`
    notes.push(`${text}. They are set aside: see \`ottla set-aside list\``)
  }

  disk.syncDirectory(path)
  if (replay.isDamaged) {
    disk.rename(`${path}/${journalName}`, `${path}/${damagedJournalName}`)
    notes.unshift(
      'The journal is damaged, so a power failure may have taken records from this directory. ' +
        `Its intact parts were replayed, and the file is kept as ${damagedJournalName}`,
    )
  } else disk.remove(`${path}/${journalName}`)
  disk.syncDirectory(path)
  return notes
}
