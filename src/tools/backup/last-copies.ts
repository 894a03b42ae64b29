/**
 * Finds the "last copies": backups with data that no newer backup has. `prune` keeps them regardless of age. A backup
 * that reported problems may lack any data, so it never replaces a problem-free backup.
 */
import { mayRedeliver } from '../transfer/saved.js'
import { covers, findOmissions, omissionsText, selectionText } from './coverage.js'
import { type BackupName, sequenceOf } from './format/keys.js'
import type { BackupManifest } from './format/manifest.js'

export class LastCopies {
  readonly #found: { readonly name: BackupName; readonly manifest: BackupManifest }[] = []

  /** Finds the newer backup that replaces this one, or explains why none does. Pass backups newest first. */
  judge(name: BackupName, manifest: BackupManifest): { readonly successor: BackupName } | { readonly reason: string } {
    const { selection } = manifest
    const flags = selectionText(selection)
    let reason = flags === '' ? 'it is the last one of the whole cluster' : `it is the last one with ${flags}`
    for (const { name: successor, manifest: newer } of this.#found) {
      const isLater = sequenceOf(newer.id) > sequenceOf(name.id) && newer.timeMs >= manifest.timeMs
      if (!isLater || !covers(newer.selection, selection)) continue
      const omissions = findOmissions(newer, manifest)
      if (omissions.length > 0) reason = `later ones lack ${omissionsText(omissions)}`
      else if (manifest.problems.length === 0 && newer.problems.length > 0)
        reason = 'it is the last one without problems'
      else if (isExact(manifest) && !isExact(newer)) reason = 'it is the last one with exact group offsets'
      else return { successor }
    }
    this.#found.push({ name, manifest })
    return { reason }
  }
}

/** Backups of Ottla 0.30 and earlier report no problem if the offsets of their groups are inexact. */
function isExact({ problems, hasExactOffsets, groups }: BackupManifest): boolean {
  return problems.length === 0 && (hasExactOffsets || groups.length === 0) && !groups.some(mayRedeliver)
}
