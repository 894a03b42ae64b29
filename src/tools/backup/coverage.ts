/** Compares the contents of two backups, to decide whether the newer one can replace the older. */

import { SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import { nameOf } from '../../kafka-client/partitions.js'
import { abridged } from '../../runtime/text.js'
import type { SavedGroup, SavedPartition } from '../transfer/saved.js'
import { isSelected, matches } from '../transfer/source/selection.js'
import type { BackupManifest, SavedSelection } from './format/manifest.js'
import { areOfDifferentClusters } from './saved-identity.js'

const NAMES_SHOWN_MAX = 10
const TOPIC_OMISSIONS = ['topic-not-copied', 'source-hides-topics', 'other']
const GROUP_OMISSIONS = ['group-not-copied', 'groups-not-copied', 'source-hides-groups', 'other']
/** The values of `--without`, each with the manifest field that it leaves empty. */
const PARTS = [
  ['groups', 'groups'],
  ['acls', 'acls'],
  ['quotas', 'quotas'],
  ['users', 'scramUsers'],
] as const

/**
 * Whether the backup would contain a topic of this name, had the topic existed. That requires that the backup's topic
 * patterns select the name, and that the backup reports no problem that could have made it skip the topic.
 */
export function wouldHaveTopic({ selection, problems }: BackupManifest, name: string): boolean {
  const mayLack = problems.some(({ kind, topic = name }) => topic === name && TOPIC_OMISSIONS.includes(kind))
  return isSelected(selection, name) && !mayLack
}

/** Whether `wide` selects all that `narrow` selects, in any cluster. The relation is transitive. */
export function covers(wide: SavedSelection, narrow: SavedSelection): boolean {
  // One pattern includes another if it matches that pattern's text: 'a*' matches 'ab*'.
  const isAmong = (patterns: readonly string[], pattern: string) => patterns.some(one => matches(one, pattern))
  const included = ({ topics }: SavedSelection) => (topics.length === 0 ? ['*'] : topics)
  const isCovered = (pattern: string) =>
    pattern.includes('*')
      ? isAmong(included(wide), pattern) &&
        wide.exclude.every(one => isAmong(narrow.exclude, one) || !overlaps(pattern, one))
      : isSelected(wide, pattern) || !isSelected(narrow, pattern)
  return (
    [...included(narrow), SCHEMAS_TOPIC].every(isCovered) && wide.without.every(one => narrow.without.includes(one))
  )
}

/** Whether any name matches both patterns. `pattern` must contain a `*`. */
function overlaps(pattern: string, other: string): boolean {
  if (!other.includes('*')) return matches(pattern, other)
  const [start, otherStart] = [pattern.split('*')[0]!, other.split('*')[0]!]
  const [end, otherEnd] = [pattern.split('*').at(-1)!, other.split('*').at(-1)!]
  return (
    (start.startsWith(otherStart) || otherStart.startsWith(start)) && (end.endsWith(otherEnd) || otherEnd.endsWith(end))
  )
}

/** Formats a selection as command-line flags. The text is empty for the whole cluster. */
export function selectionText(selection: SavedSelection): string {
  return (['topics', 'exclude', 'without'] as const)
    .flatMap(flag => (selection[flag].length > 0 ? `--${flag} ${selection[flag].join()}` : []))
    .join(' ')
}

/** Lists the data in `older` that `newer` excluded or failed to read, or that the cluster lost but did not delete. */
export function findOmissions(newer: BackupManifest, older: BackupManifest): string[] {
  const { selection } = newer
  const hasProblems = newer.problems.length > 0
  const newerTopics = new Map(newer.topics.map(topic => [topic.name, topic]))
  const refused = new Set(newer.refusedTopics)
  const mayLackTopic = findUnread(newer, older, TOPIC_OMISSIONS, 'topic')
  // Tell a deleted topic from an excluded one. If the selection is unknown, only the backup's note proves a deletion.
  const isDeleted = (name: string) =>
    newer.isSelectionUnknown
      ? newer.notes.includes(`Topic '${name}' was deleted.`)
      : isSelected(selection, name) && !refused.has(name) && !mayLackTopic(name)
  const isOfOtherCluster = areOfDifferentClusters(older, newer)
  const ofTopics = older.topics.flatMap(({ name, id, partitions }) => {
    const topic = newerTopics.get(name)
    if (isOfOtherCluster) {
      // The backups are from different clusters. The newer one has all of this topic's data only if each partition
      // reaches at least the old end offset.
      const isShorter = partitions.some((old, at) => (topic?.partitions[at]?.endOffset ?? -1) < old.endOffset)
      return isShorter ? `records of ${name} in cluster ${older.clusterId}` : []
    }
    if (topic === undefined) return isDeleted(name) ? [] : `topic ${name}`
    if (topic.id !== id) return []
    return partitions.flatMap((old, at) => {
      const saved = topic.partitions[at]
      return hasLostSince(saved, old) || (hasProblems && lacksRecords(saved, old)) ? `records of ${name}-${at}` : []
    })
  })
  const ofParts = PARTS.filter(([part, field]) => {
    return older[field].length > 0 && newer[field].length === 0 && (hasProblems || selection.without.includes(part))
  })
  const groups = new Map(newer.groups.map(group => [group.id, group]))
  const mayLackGroup = findUnread(newer, older, GROUP_OMISSIONS, 'group')
  const ofGroups = older.groups.filter(
    old => groups.size > 0 && mayLackGroup(old.id) && lacksOffsets(groups.get(old.id), old),
  )
  return [...ofTopics, ...ofGroups.map(({ id }) => `group ${id}`), ...ofParts.map(([part]) => `the ${part}`)]
}

/**
 * Returns a function that tests whether the backup `newer` may have failed to read a topic or group.
 *
 * If `newer` reports a problem that names no topic or group, any of them may be missing. But we ignore that problem if
 * `older` has a nameless problem of the same kind, because a user with restricted ACLs gets one in every backup.
 * Otherwise that user could never prune a backup that contains a deleted topic or group.
 */
function findUnread(newer: BackupManifest, older: BackupManifest, kinds: readonly string[], field: 'topic' | 'group') {
  const problems = newer.problems.filter(({ kind }) => kinds.includes(kind))
  const usualKinds = older.problems.flatMap(one => (one[field] === undefined ? one.kind : []))
  const mayLackAny = problems.some(one => one[field] === undefined && !usualKinds.includes(one.kind))
  return (name: string) => mayLackAny || problems.some(one => one[field] === name)
}

export function omissionsText(omissions: readonly string[]): string {
  return abridged(omissions, NAMES_SHOWN_MAX)
}

/**
 * Whether `newer` lacks a committed offset for any partition for which `older` has one. A group can be partly saved: a
 * backup that cannot fetch the group's offsets still saves those that the group commits during the backup.
 */
function lacksOffsets(newer: SavedGroup | undefined, older: SavedGroup): boolean {
  const partitions = new Set(newer?.offsets.map(nameOf))
  return newer === undefined || older.offsets.some(one => !partitions.has(nameOf(one)))
}

/** Whether the source lost records after `older` was saved, and retention would not have deleted them by now. */
function hasLostSince(newer: SavedPartition | undefined, older: SavedPartition): boolean {
  if (newer?.lost === undefined || newer.log === older.log || older.timeMs >= newer.lost.timeMs) return false
  return older.endOffset > Math.max(older.startOffset, newer.startOffset)
}

function lacksRecords(newer: SavedPartition | undefined, older: SavedPartition): boolean {
  if (newer === undefined || older.startOffset === older.endOffset) return false
  // If the source has lost records in the middle of its log, the older backup may still have them.
  const { missing } = newer
  if (missing !== undefined && newer.log !== older.log && missing.startOffset < older.endOffset) {
    if (older.missing?.endOffset !== missing.endOffset || older.missing.startOffset > missing.startOffset) return true
  }
  // A completely copied partition lacks nothing. An end offset of 0 proves nothing, even without `isStale`.
  if (!newer.isStale && newer.endOffset > 0) return false
  if (newer.endOffset < older.endOffset) return true
  return newer.log !== older.log && (!older.isStale || newer.unread !== undefined)
}
