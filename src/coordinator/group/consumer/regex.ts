/** Decides when to resolve the regular expressions of a group, and stores the result. See regex-resolver.ts. */
import type { Millis } from '../../../runtime/ports.js'
import { type GroupTurn, log, write } from '../group-turn.js'
import { ConsumerGroup, type ResolvedRegex } from './group.js'
import { sameNames } from './member.js'
import { regexRecord } from './records.js'
import { namesBytes, newTopicsBytes } from './state-bytes.js'
import { updateEpoch } from './target.js'

/** The minimum interval between two refreshes of a group's regex subscriptions. It is a constant in Kafka too. */
const REFRESH_MS_MIN: Millis = 10_000

export interface Resolution extends Pick<ResolvedRegex, 'version'> {
  /** The matching topics of each expression, or null for an expression that is too expensive to resolve. */
  readonly matches: ReadonlyMap<string, ReadonlySet<string> | null>
}

/** Returns all of the group's regexes if they are due to be matched against the topics again, otherwise null. */
export function staleRegexes(turn: GroupTurn, { regexCounts, resolved }: ConsumerGroup): string[] | null {
  if (regexCounts.size === 0) return null
  const last = resolved.values().next().value
  if (last === undefined) return [...regexCounts.keys()]
  const ageMs = Math.abs(turn.wallTimeMs - last.timestamp)
  if (ageMs <= REFRESH_MS_MIN && turn.config.isFastRebalanceEnabled !== true) return null
  const isStale =
    regexCounts.size !== resolved.size ||
    last.version < turn.cluster.topics.lastCreationOffset ||
    ageMs > turn.cluster.broker['group.consumer.regex.refresh.interval.ms']
  return isStale ? [...regexCounts.keys()] : null
}

export function dropUnusedRegex(turn: GroupTurn, group: ConsumerGroup, regex: string): void {
  if (regex !== '' && !group.regexCounts.has(regex)) write(turn, [regexRecord(group.groupId, regex, null)])
}

/** Stores the topics that matched a group's expressions. The group may have changed or been deleted meanwhile. */
export function storeResolution(turn: GroupTurn, groupId: string, { matches, version }: Resolution): void {
  const group = turn.groups.get(groupId)
  if (!(group instanceof ConsumerGroup)) return
  for (const regex of group.resolved.keys()) dropUnusedRegex(turn, group, regex)
  let hasChanged = false
  for (const [regex, found] of matches) {
    if (!group.regexCounts.has(regex)) continue
    const before = group.resolved.get(regex)?.topics ?? new Set<string>()
    const topics = found !== null && hasRoomFor(turn, group, before, found) ? found : before
    if (topics !== found) {
      const cause = found === null ? 'it is too expensive; simplify it' : turn.account.fullMessage
      log(turn, 'warn', { group: groupId, regex }, `cannot update the topics of a regular expression: ${cause}`)
    }
    hasChanged ||= !sameNames(before, topics)
    write(turn, [regexRecord(groupId, regex, { topics, version, timestamp: turn.wallTimeMs })])
  }
  hasChanged ||= hasUnwantedTarget(turn, group)
  updateEpoch(turn, group, hasChanged ? 'the topics of a regular expression have changed' : null)
}

function hasRoomFor(
  turn: GroupTurn,
  group: ConsumerGroup,
  before: ReadonlySet<string>,
  after: ReadonlySet<string>,
): boolean {
  const bytes = namesBytes(after) - namesBytes(before) + newTopicsBytes(group, after, turn.cluster.topics)
  return bytes <= 0 || turn.account.hasRoomFor(bytes)
}

/**
 * Whether any member's target assignment contains a topic that the member does not subscribe to. That happens after a
 * member switches to a regular expression that matches no topic.
 */
function hasUnwantedTarget(turn: GroupTurn, group: ConsumerGroup): boolean {
  if (group.epoch > group.assignmentEpoch) return false
  for (const member of group.members.values()) {
    for (const topicId of group.targets.get(member.memberId)?.keys() ?? []) {
      if (!group.subscribes(member, turn.cluster.topics.byId(topicId))) return true
    }
  }
  return false
}
