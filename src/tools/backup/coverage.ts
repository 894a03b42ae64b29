/** Compares what two backups contain. A newer backup takes the place of an older one only if it leaves out no more. */

import { SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import type { BackupManifest, SavedPartition, SavedSelection } from './format/manifest.js'
import { isSelected, matches } from './source/selection.js'

const NAMES_SHOWN_MAX = 10
const EVERYTHING: SavedSelection = { topics: [], exclude: [], without: [] }
/** The names of `--without`, with their fields. */
const PARTS = [
  ['groups', 'groups'],
  ['acls', 'acls'],
  ['quotas', 'quotas'],
  ['users', 'scramUsers'],
] as const

/** A manifest that does not tell its selection counts as one of the whole cluster. */
export function selectionOf({ selection }: Pick<BackupManifest, 'selection'>): SavedSelection {
  return selection ?? EVERYTHING
}

/** Whether `wide` selects all that `narrow` selects, in any cluster. The relation is transitive. */
export function covers(wide: SavedSelection, narrow: SavedSelection): boolean {
  // A pattern that matches the text of another pattern, with its stars, matches all names that the other one matches.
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

/** Whether any name matches both patterns. The first has a star. */
function overlaps(pattern: string, other: string): boolean {
  if (!other.includes('*')) return matches(pattern, other)
  const [start, otherStart] = [pattern.split('*')[0]!, other.split('*')[0]!]
  const [end, otherEnd] = [pattern.split('*').at(-1)!, other.split('*').at(-1)!]
  return (
    (start.startsWith(otherStart) || otherStart.startsWith(start)) && (end.endsWith(otherEnd) || otherEnd.endsWith(end))
  )
}

/** The flags that narrow a backup. Empty for the whole cluster. */
export function selectionText(selection: SavedSelection): string {
  return (['topics', 'exclude', 'without'] as const)
    .flatMap(flag => (selection[flag].length > 0 ? `--${flag} ${selection[flag].join()}` : []))
    .join(' ')
}

/** Names what `older` has, and `newer` has left out or could not read. What the cluster has deleted does not count. */
export function findOmissions(newer: BackupManifest, older: BackupManifest): string[] {
  const selection = selectionOf(newer)
  const hasProblems = newer.problems.length > 0
  const newerTopics = new Map(newer.topics.map(topic => [topic.name, topic]))
  const refused = new Set(newer.refusedTopics)
  // Without a selection, only a note tells a deleted topic from one that `--topics` has left out.
  const isDeleted = (name: string) =>
    newer.selection === undefined
      ? newer.notes.includes(`Topic '${name}' was deleted.`)
      : isSelected(selection, name) && !refused.has(name)
  const ofTopics = older.topics.flatMap(({ name, id, partitions }) => {
    const topic = newerTopics.get(name)
    if (newer.clusterId !== older.clusterId) {
      // A cluster that was restored from a backup has at least its offsets.
      const isShorter = partitions.some((old, at) => (topic?.partitions[at]?.endOffset ?? -1) < old.endOffset)
      return isShorter ? `records of ${name} in cluster ${older.clusterId}` : []
    }
    if (topic === undefined) return isDeleted(name) ? [] : `topic ${name}`
    if (topic.id !== id || !hasProblems) return []
    return partitions.flatMap((old, at) => (lacksRecords(topic.partitions[at], old) ? `records of ${name}-${at}` : []))
  })
  const ofParts = PARTS.filter(([part, field]) => {
    return older[field].length > 0 && newer[field].length === 0 && (hasProblems || selection.without.includes(part))
  })
  return [...ofTopics, ...ofParts.map(([part]) => `the ${part}`)]
}

export function omissionsText(omissions: readonly string[]): string {
  const more = omissions.length - NAMES_SHOWN_MAX
  return omissions.slice(0, NAMES_SHOWN_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '')
}

function lacksRecords(newer: SavedPartition | undefined, older: SavedPartition): boolean {
  if (newer === undefined || older.startOffset === older.endOffset) return false
  // Manifests without `isStale` have an unreadable partition as an empty one.
  if (!newer.isStale && newer.endOffset > 0) return false
  if (newer.endOffset < older.endOffset) return true
  return newer.log !== older.log && (!older.isStale || newer.unread !== undefined)
}
