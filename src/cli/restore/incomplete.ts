/** Decides whether a restore lacks something because of its backup or its cut at an earlier time. */

import { groupBy, unique } from '../../base/lists.js'
import { abridged } from '../../runtime/text.js'
import { isComplete } from '../../share-delivery/partition/in-flight.js'
import type { BackupManifest } from '../../tools/backup/format/manifest.js'
import { describeRedelivery, type Problem, type ProblemKind, textOf } from '../../tools/transfer/report.js'
import type { SavedOffset } from '../../tools/transfer/saved.js'
import { isSelected, type TopicSelection } from '../../tools/transfer/source/selection.js'
import { counted } from '../admin/table.js'

export const INCOMPLETE_STATUS = 4

/** What the user has asked to restore. */
export interface RestoreScope {
  readonly selection: TopicSelection
  readonly restoresGroups: boolean
  readonly restoresSchemas: boolean
  /** Whether ACLs, quotas and the configs of brokers and groups are restored. */
  readonly restoresCluster: boolean
}

/** Lists the problems of a backup that concern the restored part. `manifest` has only the restored topics. */
export function findLacks(manifest: BackupManifest, scope: RestoreScope): Problem[] {
  const { selection, restoresGroups, restoresSchemas, restoresCluster } = scope
  const restored = new Set(manifest.topics.map(({ name }) => name))
  const hasAllTopics = selection.topics.length > 0 && selection.topics.every(name => restored.has(name))
  // A group's first commit may be missing, so offsets matter even if none are saved, except for a single topic.
  const isLoneTopic = hasAllTopics && selection.topics.length === 1
  const hasOffsets = manifest.groups.some(({ offsets }) => offsets.length > 0)
  const concerns: Partial<Record<ProblemKind, boolean>> = {
    'source-hides-topics': !hasAllTopics,
    'topic-not-copied': !hasAllTopics,
    'source-hides-groups': restoresGroups,
    'group-not-copied': restoresGroups,
    'groups-not-copied': restoresGroups,
    'group-ahead': restoresGroups,
    'unproven-offsets': restoresGroups && (hasOffsets || !isLoneTopic),
    'schemas-not-copied': restoresSchemas,
    'security-not-copied': restoresCluster,
    'configs-not-copied': restoresCluster,
  }
  return [...manifest.problems, ...(restoresCluster ? [] : findRedeliveries(manifest))].filter(({ kind, topic }) => {
    // The source cluster had already deleted these records when the backup was made, so the restore lacks nothing.
    if (kind === 'records-deleted') return false
    if (kind === 'schemas-unknown' && !restoresSchemas) return false
    return topic === undefined ? (concerns[kind] ?? true) : restored.has(topic) || isSelected(selection, topic)
  })
}

/** A running cluster takes only the start offsets of share groups. */
function findRedeliveries({ groups, problems }: BackupManifest): Problem[] {
  const isDropped = ({ deliveries = [] }: SavedOffset) =>
    deliveries.some(({ deliveryState }) => isComplete(deliveryState))
  return groups
    .filter(group => group.offsets.some(isDropped))
    .flatMap(({ id }) => (problems.some(({ group }) => group === id) ? [] : describeRedelivery(id)))
}

/** Returns the error message for an incomplete restore. `lacks` must not be empty, and may have some `cutProblems`. */
export function describeLacks(lacks: readonly Problem[], cutProblems: readonly Problem[]): string {
  const ofBackup = lacks.filter(problem => !cutProblems.includes(problem))
  const causes = [...describeBackup(ofBackup), ...describeCut(lacks, cutProblems)]
  return `the restore has finished, but ${causes.map(cause => cause.replace(/\.$/, '')).join('. Also, ')}`
}

/** Returns a note on the lacks that --at causes, for a user who has not started the restore yet. */
export function announceCut(lacks: readonly Problem[], cutProblems: readonly Problem[]): string[] {
  return describeCut(lacks, cutProblems).map(cause => `Note: ${cause}`)
}

/** Names only the first problem, because the notes of the restore have listed all. */
function describeBackup(problems: readonly Problem[]): string[] {
  if (problems.length === 0) return []
  const topics = unique(problems.flatMap(({ topic }) => topic ?? []))
  const place = topics.length === 0 ? '' : ` (${abridged(topics)})`
  const list = problems.length === 1 ? ':' : '. The first is:'
  return [`its backup has ${counted(problems.length, 'problem')}${place}${list} ${textOf(problems[0]!)}`]
}

function describeCut(lacks: readonly Problem[], cutProblems: readonly Problem[]): string[] {
  const problems = cutProblems.filter(problem => lacks.includes(problem))
  if (problems.length === 0) return []
  const byRemedy = groupBy(problems, ({ remedy }) => remedy)
  const sentences = [...byRemedy].flatMap(([remedy, same]) => [...same.map(({ text }) => text), remedy])
  return [`--at causes ${counted(problems.length, 'problem')}: ${sentences.join(' ')}`]
}
