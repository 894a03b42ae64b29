/**
 * The expiration of offsets. A group that has lost its offsets starts at `auto.offset.reset`, and most clients then
 * skip every record that is waiting. Even a group that has read everything needs them, because records may arrive
 * later. So by default offsets are kept for more than a year, without asking any partition leader.
 *
 * Throwaway groups would pile up in that time. An offset is *idle* once Kafka's default would have removed it, and idle
 * offsets are kept only within a limit of groups and of memory. Any other `offsets.retention.minutes` applies exactly.
 */
import { OFFSETS_RETENTION_MINUTES } from '../../config/broker-options/groups.js'
import { BACKUP_GROUP_PREFIX, MIRROR_GROUP_PREFIX } from '../../config/copy-writer.js'
import { OFFSETS_TOPIC } from '../../controller/internal-topics.js'
import type { Millis } from '../../runtime/ports.js'
import { counted, named } from '../../runtime/text.js'
import { groupBytes } from './group-table.js'
import { append, type GroupTurn, log } from './group-turn.js'
import { type Group, rulesOf } from './group-types.js'
import { OFFSET_LEVEL_BYTES, offsetBytes } from './offset-store.js'
import { type GroupRecord, offsetRecord } from './records.js'

const IDLE_MS: Millis = 7 * 86_400_000
/** The most groups with idle offsets in a cluster. Each shard has an equal share. */
const IDLE_GROUPS_MAX = 10_000

/** The offsets of one group that may be removed. */
interface Verdict {
  readonly group: Group
  readonly expired: [topic: string, partition: number][]
  readonly idle: [topic: string, partition: number][]
  idleBytes: number
  /** The number of all offsets of the group. */
  count: number
  /** The latest start of an offset's retention. */
  usedMs: Millis
}

/** Removes expired offsets, idle offsets beyond the limits, and empty groups without offsets. */
export function expire(turn: GroupTurn): void {
  const verdicts = [...turn.groups.values()].flatMap(group => judge(turn, group) ?? [])
  const evicted = chooseEvicted(turn, verdicts)
  const records: GroupRecord[] = []
  for (const verdict of verdicts) {
    const { group, expired, idle, count } = verdict
    const removed = evicted.has(verdict) ? [...expired, ...idle] : expired
    for (const [topic, partition] of removed) records.push(offsetRecord(group.groupId, topic, partition, null))

    const isUnused = removed.length === count && group.state === 'Empty'
    if (isUnused && rulesOf(group).expires(group) && !turn.offsets.hasOpenTransaction(group.groupId)) {
      for (const record of rulesOf(group).tombstones(group)) records.push(record)
    }
  }
  append(turn, records, false)

  if (evicted.size > 0) {
    const groups = named(Array.from(evicted, ({ group }) => group.groupId))
    const text = `too many groups have been idle for seven days: removed the offsets of ${counted(evicted.size, 'group')}`
    log(turn, 'warn', { groups }, text)
  }
  if (records.length > 0) {
    log(turn, 'info', { records: records.length }, `removed ${records.length} expired offsets and groups`)
  }
}

/** Finds the expired and the idle offsets of a group. Returns null if none can expire in the group's state. */
function judge(turn: GroupTurn, group: Group): Verdict | null {
  const { groupId } = group
  const rules = rulesOf(group)
  const nowMs = turn.wallTimeMs - (turn.limits.expiryLagMs ?? 0)
  const isDefault = turn.config.offsetsRetentionMs === OFFSETS_RETENTION_MINUTES * 60_000
  // Backups and mirrors do not resume from their groups, and the doctor warns about them for as long as they exist.
  const isMark = groupId.startsWith(BACKUP_GROUP_PREFIX) || groupId.startsWith(MIRROR_GROUP_PREFIX)
  const retentionMs = isDefault && isMark ? IDLE_MS : turn.config.offsetsRetentionMs
  const idleBytes = groupBytes(groupId) + OFFSET_LEVEL_BYTES
  const verdict: Verdict = { group, expired: [], idle: [], idleBytes, count: 0, usedMs: 0 }

  for (const [topic, partitions] of turn.offsets.of(groupId)) {
    const isRead = rules.isSubscribedTo(group, topic)
    verdict.idleBytes += OFFSET_LEVEL_BYTES
    for (const [partition, value] of partitions) {
      const sinceMs = rules.retentionStartMs(group, value)
      if (sinceMs === null) return null
      verdict.count++
      verdict.usedMs = Math.max(verdict.usedMs, sinceMs)
      if (isRead || turn.offsets.isUnstable(groupId, topic, partition)) continue

      const hasOwnExpiry = value.expireTimestampMs !== -1
      if (nowMs >= (hasOwnExpiry ? value.expireTimestampMs : sinceMs + retentionMs)) {
        verdict.expired.push([topic, partition])
      } else if (isDefault && !hasOwnExpiry && nowMs >= sinceMs + IDLE_MS) {
        verdict.idle.push([topic, partition])
        verdict.idleBytes += offsetBytes(groupId, topic, value)
      }
    }
  }
  return verdict
}

/** Chooses the groups whose idle offsets exceed this shard's share of the limits. */
function chooseEvicted({ cluster, account }: GroupTurn, verdicts: readonly Verdict[]): Set<Verdict> {
  const evicted = new Set<Verdict>()
  const idle = verdicts.filter(verdict => verdict.idle.length > 0)
  if (idle.length === 0) return evicted

  const shards = cluster.topics.byName(OFFSETS_TOPIC)?.partitionCount ?? 1
  let groupsLeft = Math.ceil(IDLE_GROUPS_MAX / shards)
  // Memory counts only once half of the budget is in use. Idle offsets may then keep a quarter of it.
  let bytesLeft = account.hasRoomFor(account.bytesMax / 2) ? Infinity : account.bytesMax / 4 / shards
  for (const verdict of mostValuableFirst(idle)) {
    if (groupsLeft === 0 || verdict.idleBytes > bytesLeft) evicted.add(verdict)
    else {
      groupsLeft--
      bytesLeft -= verdict.idleBytes
    }
  }
  return evicted
}

/**
 * Throwaway groups have generated ids, such as console-consumer-4711. Ids that differ only in words with digits form a
 * family, and the families take turns, each with its most recently used group. So a flood of throwaway groups displaces
 * its own older members, and not the one group of a monthly job.
 */
function mostValuableFirst(verdicts: readonly Verdict[]): Verdict[] {
  const sizes = new Map<string, number>()
  const ranked = verdicts
    .toSorted((a, b) => b.usedMs - a.usedMs)
    .map(verdict => {
      const family = verdict.group.groupId.replace(/[a-z\d]+/gi, word => (/\d|^[a-f]{4}$/i.test(word) ? '0' : word))
      const rank = sizes.get(family) ?? 0
      sizes.set(family, rank + 1)
      return { verdict, rank }
    })
  return ranked.sort((a, b) => a.rank - b.rank).map(({ verdict }) => verdict)
}
