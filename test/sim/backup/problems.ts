/**
 * Matches reported problems for the checkers of backups and mirrors. A problem is identified by its kind and its
 * subject, such as a partition or group. It can excuse missing data only if it has a real cause in the model.
 */
import type { Problem, ProblemKind } from '#src/tools/transfer/report.js'
import { type Batch, findBatch, findMarkers, type Row, rowsFrom } from './batches.js'
import type { SourceCluster } from './source/cluster.js'
import type { SourceBatch, SourceLog } from './source/log.js'

export type Causes = Partial<Record<ProblemKind, (problem: Problem) => boolean>>

interface Subject {
  readonly topic?: string
  readonly partition?: number
  readonly group?: string
  readonly producerId?: number
}

/**
 * Returns whether `problems` has one of this kind about `subject`, and about `offset` if that is given. A problem that
 * names a topic but no partition applies to all partitions of the topic.
 */
export function isReported(problems: readonly Problem[], kind: ProblemKind, subject: Subject = {}, offset?: number) {
  return problems.some(
    one =>
      one.kind === kind &&
      one.topic === subject.topic &&
      (one.partition ?? subject.partition) === subject.partition &&
      one.group === subject.group &&
      one.producerId === subject.producerId &&
      (offset === undefined || (offset >= one.startOffset! && offset < one.endOffset!)),
  )
}

/**
 * For an offset whose segment is missing from the source, returns true if its loss is reported or needs no report.
 *
 * If the offset is in a transaction, it is enough to report the loss of the transaction's marker: a backup or mirror
 * may have copied the records before the segment vanished, and lack only the marker.
 *
 * In a log with transactions, the segment's last offset needs no report. A reader may take that offset for the gap that
 * Redpanda leaves at the start of each transaction.
 */
export function isMissingReported(problems: readonly Problem[], log: SourceLog, offset: number): boolean {
  const isLast = log.missing.some(({ endOffset }) => endOffset === offset + 1)
  if (isLast && log.branch.value.some(({ kind }) => kind !== 'plain')) return true
  const marker = findMarkers(log.branch.value).get(findBatch(log.branch.value, offset)!)
  return [offset, marker?.baseOffset ?? offset].some(one => isReported(problems, 'records-missing', log, one))
}

/**
 * Describes the first reported problem that nothing in the simulated cluster explains. If `causes` has no entry for a
 * kind of problem, every problem of that kind is a false alarm.
 */
export function findFalseAlarm(problems: readonly Problem[], causes: Causes): string | undefined {
  const found = problems.find(problem => !causes[problem.kind]?.(problem))
  return found && `${found.kind} has no cause: ${found.text}`
}

/** Lists the logs that a problem may refer to, including those of deleted topics with the same name. */
export function listLogs(cluster: SourceCluster, { topic = '', partition }: Subject): SourceLog[] {
  const versions = cluster.names.get(topic)?.since(0) ?? [cluster.topic(topic)]
  return versions.flatMap(one => one?.logs ?? []).filter(log => log.partition === (partition ?? log.partition))
}

/**
 * Returns, for each kind of problem that both backups and mirrors report, a check that the problem is real. A report of
 * hidden topics or groups is justified if ACLs have hidden them at any time since `sinceMs`.
 */
export function listSourceCauses(cluster: SourceCluster, sinceMs: number): Causes {
  const accesses = () => cluster.access.since(sinceMs)
  return {
    'source-hides-topics': ({ topic = '' }) => accesses().some(access => !cluster.showsTopic(topic, access)),
    'source-hides-groups': () => accesses().some(({ groups }) => groups !== null),
    'group-not-copied': ({ group = '' }) => accesses().some(access => !cluster.showsGroup(group, access)),
    'records-missing': problem =>
      listLogs(cluster, problem).some(
        log => log.gaps.some(gap => overlaps(gap, problem)) || hasGapsWithoutPolicy(cluster, log),
      ),
    'records-deleted': problem =>
      !problem.topic!.endsWith('-repartition') &&
      listLogs(cluster, problem).some(({ start }) => start.value >= problem.endOffset!),
  }
}

function overlaps(gap: SourceLog['missing'][number], { startOffset = 0, endOffset = 0 }: Problem): boolean {
  return gap.startOffset < endOffset && gap.endOffset > startOffset
}

/**
 * Returns whether a log has been compacted, but its topic has at times had a cleanup policy without `compact`. A reader
 * then cannot tell the gaps of compaction from lost records.
 */
export function hasGapsWithoutPolicy(cluster: SourceCluster, log: SourceLog): boolean {
  const topic = cluster.names
    .get(log.topic)!
    .since(0)
    .find(one => one?.logs.includes(log))!
  return log.cleanedMs > 0 && topic.options.since(0).some(options => !options['cleanup.policy']?.includes('compact'))
}

/** Returns a failure message if the source hides a topic or group that should be copied, and no problem reports it. */
export function findSilentlyHidden(
  cluster: SourceCluster,
  problems: readonly Problem[],
  wanted: { readonly topics: readonly string[]; readonly hasGroups: boolean },
): string | undefined {
  const topic = wanted.topics.find(
    name =>
      !cluster.showsTopic(name) &&
      !isReported(problems, 'source-hides-topics') &&
      !isReported(problems, 'source-hides-topics', { topic: name }) &&
      !isReported(problems, 'topic-not-copied', { topic: name }),
  )
  if (topic !== undefined) return `nothing tells that topic ${topic} is hidden`
  const group = cluster.userGroups.find(
    ({ id, type }) =>
      wanted.hasGroups &&
      type !== null &&
      !cluster.showsGroup(id) &&
      !isReported(problems, 'source-hides-groups') &&
      !isReported(problems, 'groups-not-copied') &&
      !isReported(problems, 'group-not-copied', { group: id }),
  )
  return group && `nothing tells that group ${group.id} is hidden`
}

/**
 * Lists the records that a backup or mirrored topic must have, even if it ends before the source's log does. These are
 * the non-transactional records before the end of `copied`, and the records of each transaction whose COMMIT marker is
 * in `copied`.
 */
export function listRowsWithin(branch: readonly SourceBatch[], copied: readonly Batch[], start: number): Row[] {
  const end = copied.findLast(({ kind, rows }) => kind === 'COMMIT' || rows.length > 0)?.endOffset ?? 0
  const commits = new Set(copied.flatMap(({ kind, baseOffset }) => (kind === 'COMMIT' ? baseOffset : [])))
  const markers = findMarkers(branch)
  const due = branch.filter(batch => batch.kind === 'plain' || commits.has(markers.get(batch)?.baseOffset ?? -1))
  return rowsFrom(due, start).filter(({ offset }) => offset < end)
}
