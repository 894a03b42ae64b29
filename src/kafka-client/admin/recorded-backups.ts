import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { type BackupMark, backupNameOf, latestBackupMark, overdueMsOf } from './backup-groups.js'
import type { ListedGroup } from './group-list.js'
import { buildOffsetFetch } from './group-offsets.js'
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
  for (const { group, coordinator } of own.slice(0, BACKUPS_MAX)) {
    const response = await survey.ask(coordinator, OffsetFetch, buildOffsetFetch([group]))
    const { topics = [] } = response?.groups[0] ?? response ?? {}
    const mark = latestBackupMark(topics.flatMap(({ partitions }) => partitions.map(({ metadata }) => metadata)))
    if (mark === null) continue
    const ageMs = Math.max(0, nowMs - mark.completedMs)
    backups.push({ ...mark, name: backupNameOf(group)!, ageMs, isOld: nowMs > overdueMsOf(mark) })
  }
  return backups
}
