/**
 * After each completed backup, `ottla backup` commits the saved end offsets to the consumer group `ottla-backup.NAME`.
 * So the lag of that group is what a restore would lack, and the metadata of its offsets tells the age of the backup.
 * Offsets of topics that are no longer saved keep their older metadata, so the newest one counts.
 */

const PREFIX = 'ottla-backup.'
/** Every offset has the text, and brokers allow 4096 bytes for it by default. */
const DESTINATION_LENGTH_MAX = 200
const HOUR_MS = 3_600_000

export interface BackupMark {
  /** In ms since 1970. */
  readonly completedMs: number
  /** It has no secrets. */
  readonly destination: string
  /** The pause between the backups of `--follow`. Null for a single backup. */
  readonly intervalMs: number | null
  /** The number of things that the backup has reported as missing or not proven. */
  readonly problems: number
}

export function backupGroupOf(name: string): string {
  return PREFIX + name
}

/** Null for other groups. */
export function backupNameOf(group: string): string | null {
  return group.startsWith(PREFIX) ? group.slice(PREFIX.length) : null
}

export function encodeBackupMark(mark: BackupMark): string {
  return JSON.stringify({ ...mark, destination: mark.destination.slice(0, DESTINATION_LENGTH_MAX) })
}

/** Null for metadata that something else has committed. */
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

/** The upper limit is that of a Date. */
function isCount(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= 8.64e15
}

/** The newest mark in the metadata of a group's offsets. */
export function latestBackupMark(metadata: Iterable<string | null>): BackupMark | null {
  const marks = [...new Set(metadata)].flatMap(text => decodeBackupMark(text) ?? [])
  return marks.length === 0
    ? null
    : marks.reduce((newest, one) => (one.completedMs > newest.completedMs ? one : newest))
}

/** When a backup is too old without a newer one. A single backup is taken for a daily one. */
export function overdueMsOf({ completedMs, intervalMs }: BackupMark): number {
  return completedMs + (intervalMs === null ? 26 * HOUR_MS : HOUR_MS + 2 * intervalMs)
}
