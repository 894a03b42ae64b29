/**
 * For each kind of problem, what must have happened in the simulation to justify a report of it. Reports come from a
 * running mirror, or from the command that promotes the mirror (makes its topics writable).
 */
import type { Problem } from '#src/tools/transfer/report.js'
import { findMarkers } from '../backup/batches.js'
import { type Causes, findFalseAlarm, listLogs, listSourceCauses } from '../backup/problems.js'
import type { SourceCluster } from '../backup/source/cluster.js'
import type { SourceLog } from '../backup/source/log.js'
import { Violation } from '../checkers/history.js'
import type { Source } from './source.js'
import { TRIAL_GROUP } from './trial.js'
import type { MirrorWorld } from './world.js'

export function expectCauses(
  world: MirrorWorld,
  source: Source,
  problems: readonly Problem[],
  checkpointMs = Infinity,
): void {
  const wrong = problems.length === 0 ? undefined : findFalseAlarm(problems, listCauses(world, source, checkpointMs))
  if (wrong !== undefined) throw new Violation(`each problem has a cause: ${wrong}`)
}

/**
 * Returns whether the source has ever deleted the group's committed offset for this partition. A mirror never deletes
 * offsets, so the target may keep an offset that is higher than the group's offset in the source.
 */
function hasLostOffset(cluster: SourceCluster, { group = '', topic, partition }: Problem): boolean {
  return [...(cluster.groups.get(group)?.commits ?? [])].some(
    ([log, timeline]) => log.topic === topic && log.partition === partition && timeline.since(0).includes(null, 1),
  )
}

/**
 * Returns whether a producer had an open transaction in this log at any time since `sinceMs`. If the source has lost
 * the marker, the transaction stays open in the log, although its coordinator has ended it.
 */
function wasOpen(log: SourceLog, producerId: number | undefined, sinceMs: number): boolean {
  return log.branch.since(sinceMs).some(branch => {
    const markers = findMarkers(branch)
    const own = branch.filter(batch => batch.kind === 'transactional' && batch.producerId === producerId)
    return own.some(batch => (markers.get(batch)?.timestamp ?? Infinity) >= sinceMs)
  })
}

function listCauses(world: MirrorWorld, source: Source, checkpointMs: number): Causes {
  const { cluster } = source
  const anyLog = (test: (log: SourceLog) => boolean) => (problem: Problem) => listLogs(cluster, problem).some(test)
  const isAway = () => source.wasAway || world.hadFrozenCommand || cluster.faults.lateUntilMs > 0
  const isTroubled = (log: SourceLog) => log.troubledUntilMs > 0
  const isAnythingWrong = () =>
    isAway() || world.mayHaveTargetFaults || [...cluster.logs, ...cluster.offsetsTopic.logs].some(isTroubled)
  const mayStop = anyLog(log => source.mayStop(log))
  const wasDeleted = ({ topic = '' }: Problem) => world.deletedAtMs.has(topic)
  const wasLost = anyLog(({ name }) => world.lostAtMs.has(name))
  const wasCompacted = ({ topic }: SourceLog) =>
    source.listVersions(topic).some(one => source.listValues(one, 'cleanup.policy').join().includes('compact'))
  const hasGaps = anyLog(log => log.cleanedMs > 0 || (log.skippedMs > 0 && wasCompacted(log)) || log.gaps.length > 0)
  const mayBeBehind = () => world.mirrorPlan.ending !== 'planned'
  const ofSource = listSourceCauses(cluster, 0)
  const isPurged = (problem: Problem) => anyLog(({ start }) => start.value >= problem.endOffset!)(problem)
  return {
    ...ofSource,
    'records-deleted': problem => ofSource['records-deleted']!(problem) || (wasLost(problem) && isPurged(problem)),
    'source-unreachable': isAway,
    'task-failing': isAnythingWrong,
    'partition-unreadable': problem => isAway() || anyLog(isTroubled)(problem),
    'partition-stopped': mayStop,
    'partition-behind': problem => mayBeBehind() || mayStop(problem) || wasLost(problem),
    // After an interrupted attempt to promote the mirror, the next attempt cannot know that the source's producers had
    // stopped. It may therefore warn of records that were written after the mirror's last checkpoint.
    'records-after-checkpoint': () => mayBeBehind() || world.hadInterruptedPromotion,
    'records-lost-in-target': problem => wasLost(problem) || wasDeleted(problem),
    'topic-left-out': problem => mayStop(problem) || wasDeleted(problem),
    'topic-unfinished': problem => mayStop(problem) || source.mayBeUnfinished(problem.topic!),
    'topic-not-copied': problem =>
      world.mayHaveTargetFaults || mayStop(problem) || wasDeleted(problem) || !cluster.showsTopic(problem.topic ?? ''),
    // Without topic ids, the mirror cannot rule out that a compacted topic was deleted and recreated.
    'unproven-tombstones': problem => hasGaps(problem) || (cluster.isOld && mayStop(problem)),
    // If the target has lost records and the mirror copies them again, the source may have compacted them meanwhile.
    'unproven-values': problem =>
      mayBeBehind() && (hasGaps(problem) || (wasLost(problem) && anyLog(wasCompacted)(problem))),
    'transaction-open': ({ producerId }) => cluster.logs.some(log => wasOpen(log, producerId, checkpointMs)),
    'unproven-offsets': ({ group = '' }) => cluster.groups.get(group)?.type === 'share',
    'group-ahead': problem => problem.group === TRIAL_GROUP || hasLostOffset(cluster, problem),
  }
}
