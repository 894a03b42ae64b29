import type { SetAsideEntry } from '#storage/set-aside/entry.js'

export interface SetAsideLimits {
  /** `log.set.aside.retention.ms`; -1 for no limit. If it is unset (null), only precautions expire. */
  readonly retentionMs: number | null
  /**
   * `log.set.aside.retention.bytes`; -1 for no limit. If it is unset (null), the limit is half the disk. Above that
   * default, records that the cluster has probably lost are deleted only if the disk is also nearly full.
   */
  readonly retentionBytes: number | null
}

/** The size and the free space of a file system. Both are -1 if they are unknown. */
interface Space {
  readonly totalBytes: number
  readonly usableBytes: number
}

const MIB = 1024 * 1024
const PRECAUTION_RETENTION_MS = 7 * 24 * 3_600_000
const ENTRIES_MAX = 20_000
/**
 * A disk is nearly full if its free space is below all three limits: FREE_SHARE_MIN, FREE_BYTES_MIN, and the total size
 * of the set-aside entries plus MARGIN_BYTES. The third limit avoids deletions that would free very little space.
 */
const FREE_SHARE_MIN = 0.05
const FREE_BYTES_MIN = 5120 * MIB
const MARGIN_BYTES = 256 * MIB

/**
 * Selects the set-aside entries to delete when a directory exceeds a limit, and gives a reason for each. Expired
 * entries go first, then records kept as a `precaution`, then records from a probable data `loss`; within each group,
 * the oldest first. Stray logs are never deleted.
 *
 * A loss may be the last copy of its records. Unless the user has set a limit, it goes only if the entries exceed their
 * budget and the disk is nearly full. A disk that other data has filled is no reason to delete it.
 */
export function entriesToGiveUp(
  entries: readonly SetAsideEntry[],
  { retentionMs, retentionBytes }: SetAsideLimits,
  { totalBytes, usableBytes }: Space,
  nowMs: number,
): { readonly entry: SetAsideEntry; readonly why: string }[] {
  const isOld = ({ kind, timeMs }: SetAsideEntry): boolean => {
    const ageMsMax = retentionMs ?? (kind === 'precaution' ? PRECAUTION_RETENTION_MS : -1)
    return ageMsMax >= 0 && nowMs - timeMs > ageMsMax
  }
  const rank = (entry: SetAsideEntry): number => (isOld(entry) ? 0 : entry.kind === 'precaution' ? 1 : 2)
  const ordered = entries
    .filter(({ kind }) => kind !== 'stray')
    .sort((left, right) => rank(left) - rank(right) || left.timeMs - right.timeMs)

  // Some file systems report a size of 0.
  const bytesMax = retentionBytes ?? (totalBytes > 0 ? totalBytes / 2 : -1)
  let bytes = ordered.reduce((sum, entry) => sum + entry.bytes, 0)
  let freeBytes = totalBytes > 0 ? usableBytes : Infinity

  const exceededLimit = (entry: SetAsideEntry, count: number): string | null => {
    if (isOld(entry)) return 'they are older than log.set.aside.retention.ms'
    const isTooLarge = bytesMax >= 0 && bytes > bytesMax
    const isNearlyFull = freeBytes < Math.min(totalBytes * FREE_SHARE_MIN, FREE_BYTES_MIN, bytes + MARGIN_BYTES)
    if (entry.kind === 'loss' && retentionBytes === null) {
      return isTooLarge && isNearlyFull ? 'the disk is nearly full, and set-aside records take over half of it' : null
    }
    if (isTooLarge) return 'the directory exceeds log.set.aside.retention.bytes'
    if (entry.kind === 'loss') return null
    if (count > ENTRIES_MAX) return `the directory has more than ${ENTRIES_MAX} entries`
    return isNearlyFull ? 'the disk is nearly full' : null
  }

  const found = []
  for (const entry of ordered) {
    const why = exceededLimit(entry, ordered.length - found.length)
    if (why === null) break
    found.push({ entry, why })
    bytes -= entry.bytes
    freeBytes += entry.bytes
  }
  return found
}
