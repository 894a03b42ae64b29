/**
 * Decides which problems a backup has, for `list`, `verify` and restores alike. Backups of Ottla 0.30 and earlier did
 * not report unreadable internal topics, so we infer those problems from the saved data.
 */
import * as batch from '#protocol/records/batch.js'
import type { ObjectStore } from '../../object-store/object-store.js'
import { describeRedelivery, type Problem, UNMATCHED_OFFSETS } from '../transfer/report.js'
import { mayRedeliver } from '../transfer/saved.js'
import type { BackupManifest } from './format/manifest.js'
import { neededObjects, readChunks } from './format/read-batches.js'

/** How far the clock of a backup may have been ahead of the brokers' clocks. */
const CLOCK_ERROR_MS = 3_600_000

/** Lists the problems that the manifest alone shows. The caller may have removed topics and their offsets from it. */
export function listProblems({ problems, groups }: BackupManifest): Problem[] {
  const unproven = new Set(groups.filter(mayRedeliver).map(({ id }) => id))
  const reported = problems.filter(({ kind, group }) => kind !== 'unproven-offsets' || !group || unproven.delete(group))
  return [...reported, ...[...unproven].map(describeRedelivery)]
}

/**
 * Lists all problems. Inexact offsets matter only if a transaction ended during the backup, so we look for a marker
 * among the newest batches. `markersMs` caches the newest marker's time in each object, for backups that share objects.
 */
export async function findProblems(
  store: ObjectStore,
  manifest: BackupManifest,
  signal?: AbortSignal,
  markersMs = new Map<string, number>(),
): Promise<Problem[]> {
  const problems = listProblems(manifest)
  const isExact = manifest.hasExactOffsets || manifest.groups.every(({ offsets }) => offsets.length === 0)
  if (isExact || problems.some(({ text }) => text === UNMATCHED_OFFSETS)) return problems

  const sinceMs = manifest.timeMs - CLOCK_ERROR_MS
  for await (const object of neededObjects(store, manifest, signal)) {
    if (object.chunks.every(({ maxTimestamp }) => maxTimestamp < sinceMs)) continue
    const key = `${object.key} ${object.chunks.length}`
    if (!markersMs.has(key)) markersMs.set(key, newestMarkerMs(await readChunks(store, object, signal)))
    if (markersMs.get(key)! >= sinceMs) return [...problems, { kind: 'unproven-offsets', text: UNMATCHED_OFFSETS }]
  }
  return problems
}

function newestMarkerMs(chunks: readonly Buffer[]): number {
  let newestMs = -Infinity
  for (const bytes of chunks) {
    for (const at of batch.batchPositions(bytes)) {
      const isMarker = batch.magic(bytes, at) === batch.CURRENT_MAGIC && batch.isControl(bytes, at)
      if (isMarker) newestMs = Math.max(newestMs, batch.maxTimestamp(bytes, at))
    }
  }
  return newestMs
}
