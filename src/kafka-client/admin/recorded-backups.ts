import { type BackupMark, backupNameOf, latestBackupMark, overdueMsOf } from './backup-groups.js'
import { type ListedGroup, readOffsetMetadata } from './group-list.js'
import type { Survey } from './survey.js'

export interface RecordedBackup extends BackupMark {
  readonly name: string
  readonly ageMs: number
  readonly isOld: boolean
}

const BACKUPS_MAX = 100

/** Reads the last run of each backup from the backup groups among `groups`. `nowMs` is the wall time. */
export async function recordedBackups(survey: Survey, groups: readonly ListedGroup[], nowMs: number) {
  const backups: RecordedBackup[] = []
  const own = groups.filter(({ group }) => backupNameOf(group) !== null)
  if (own.length > BACKUPS_MAX) survey.addGap(`Only the first ${BACKUPS_MAX} backups were read.`)
  for (const listed of own.slice(0, BACKUPS_MAX)) {
    const mark = latestBackupMark(await readOffsetMetadata(survey, listed))
    if (mark === null) continue
    const ageMs = Math.max(0, nowMs - mark.completedMs)
    backups.push({ ...mark, name: backupNameOf(listed.group)!, ageMs, isOld: nowMs > overdueMsOf(mark) })
  }
  return backups
}
