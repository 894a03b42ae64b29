/**
 * What the checkers of backups and mirrors know about reported problems. A problem is matched by its kind and its
 * subject. It must have a cause in the model, and only then it excuses anything.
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

/** A problem that names a topic but no partition is about all of its partitions. */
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
 * A copy may have the first records of a segment that has vanished since. Then a transaction may lack only its marker.
 * Or the copy lacks only the last offset, which the manual describes as the gap of a transaction on Redpanda.
 */
export function isMissingReported(problems: readonly Problem[], log: SourceLog, offset: number): boolean {
  const isLast = log.missing.some(({ endOffset }) => endOffset === offset + 1)
  if (isLast && log.branch.value.some(({ kind }) => kind !== 'plain')) return true
  const marker = findMarkers(log.branch.value).get(findBatch(log.branch.value, offset)!)
  return [offset, marker?.baseOffset ?? offset].some(one => isReported(problems, 'records-missing', log, one))
}

/** A kind that `causes` lacks never has a cause. */
export function findFalseAlarm(problems: readonly Problem[], causes: Causes): string | undefined {
  const found = problems.find(problem => !causes[problem.kind]?.(problem))
  return found && `${found.kind} has no cause: ${found.text}`
}

/** The logs that a problem may be about, of all topics that have had the name. */
export function listLogs(cluster: SourceCluster, { topic = '', partition }: Subject): SourceLog[] {
  const versions = cluster.names.get(topic)?.since(0) ?? [cluster.topic(topic)]
  return versions.flatMap(one => one?.logs ?? []).filter(log => log.partition === (partition ?? log.partition))
}

/** The causes that are the same for backups and mirrors. They count if the source has had them since this time. */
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

/** No reader can tell a loss from the gaps of a topic that is no longer compacted. */
export function hasGapsWithoutPolicy(cluster: SourceCluster, log: SourceLog): boolean {
  const topic = cluster.names
    .get(log.topic)!
    .since(0)
    .find(one => one?.logs.includes(log))!
  return log.cleanedMs > 0 && topic.options.since(0).some(options => !options['cleanup.policy']?.includes('compact'))
}

/** Says what is wrong if the source hides something that was to be copied, and no problem tells so. */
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

/** The records that a copy must have below its own end, if it ends early: plain ones, and those with its COMMIT markers. */
export function listRowsWithin(branch: readonly SourceBatch[], copied: readonly Batch[], start: number): Row[] {
  const end = copied.findLast(({ kind, rows }) => kind === 'COMMIT' || rows.length > 0)?.endOffset ?? 0
  const commits = new Set(copied.flatMap(({ kind, baseOffset }) => (kind === 'COMMIT' ? baseOffset : [])))
  const markers = findMarkers(branch)
  const due = branch.filter(batch => batch.kind === 'plain' || commits.has(markers.get(batch)?.baseOffset ?? -1))
  return rowsFrom(due, start).filter(({ offset }) => offset < end)
}
