/**
 * After each completed backup, `ottla backup` commits the saved end offsets to the consumer group `ottla-backup.NAME`.
 * The group's lag therefore shows how many records are not backed up. Each offset's metadata holds a "mark" with the
 * backup's time. Topics that are no longer saved keep an old mark, so readers use the newest mark.
 */

import { sortedBy } from '../../base/lists.js'
import { BACKUP_GROUP_PREFIX } from '../../config/copy-writer.js'

/** The longest destination URL in a mark. The mark must fit into the 4096 bytes of offset metadata. */
const DESTINATION_LENGTH_MAX = 200
const HOUR_MS = 3_600_000

export interface BackupMark {
  /** When the backup completed, in ms since 1970. */
  readonly completedMs: number
  /** The URL of the backup's store, without secrets. */
  readonly destination: string
  /** The pause between the backups of `--follow`. Null for a single backup. */
  readonly intervalMs: number | null
  /** The number of problems that the backup reported: missing data or unproven consistency. */
  readonly problems: number
}

export function backupGroupOf(name: string): string {
  return BACKUP_GROUP_PREFIX + name
}

/** The name of the backup that commits to this group, or null if it is not the group of a backup. */
export function backupNameOf(group: string): string | null {
  return group.startsWith(BACKUP_GROUP_PREFIX) ? group.slice(BACKUP_GROUP_PREFIX.length) : null
}

export function encodeBackupMark(mark: BackupMark): string {
  return JSON.stringify({ ...mark, destination: mark.destination.slice(0, DESTINATION_LENGTH_MAX) })
}

/** Parses the metadata of a committed offset. Returns null if it is not a backup mark. */
export function decodeBackupMark(metadata: string | null): BackupMark | null {
  try {
    const { completedMs, destination, intervalMs, problems } = JSON.parse(metadata ?? '')
    if (!isCount(completedMs) || typeof destination !== 'string') return null
    return {
      completedMs,
      destination,
      intervalMs: isCount(intervalMs) ? intervalMs : null,
      problems: isCount(problems) ? problems : 0,
    }
  } catch {
    return null
  }
}

/** Whether the value is a whole number from 0 to the largest time that a Date can hold. */
export function isCount(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= 8.64e15
}

/** The newest mark in the metadata of a group's offsets. */
export function latestBackupMark(metadata: Iterable<string | null>): BackupMark | null {
  const marks = [...new Set(metadata)].flatMap(text => decodeBackupMark(text) ?? [])
  return sortedBy(marks, ({ completedMs }) => -completedMs)[0] ?? null
}

/** The time at which the next backup is overdue. A backup without `--follow` is assumed to run daily. */
export function overdueMsOf({ completedMs, intervalMs }: BackupMark): number {
  return completedMs + (intervalMs === null ? 26 * HOUR_MS : HOUR_MS + 2 * intervalMs)
}
