/** For each kind of problem, what must have happened in the model before a backup may report it. */
import type { Problem } from '#src/tools/transfer/report.js'
import { type Causes, findFalseAlarm, listLogs, listSourceCauses } from './problems.js'
import type { Restored } from './restored.js'
import { OFFSETS_TOPIC, type SourceCluster } from './source/cluster.js'
import type { SourceLog } from './source/log.js'
import { Violation } from './world.js'

export interface Run {
  readonly startedMs: number
  readonly hasGroups: boolean
  /** Whether the backup process was frozen or has an unreliable network, so that any of its requests may fail. */
  isImpaired: boolean
}

export function expectCauses(cluster: SourceCluster, run: Run, { problems, hasExactOffsets }: Restored['told']) {
  const wrong = findFalseAlarm(problems, listCauses(cluster, run))
  if (wrong !== undefined) throw new Violation('false alarms', wrong)
  expectSecurityReported(cluster, problems)
  if (!hasExactOffsets && run.hasGroups && problems.length === 0)
    throw new Violation('pipelines', 'the offsets are inexact, but the backup reports no problem')
}

/** An old source cannot list its quotas, which is exactly one problem. Denied ACLs are the only other one. */
function expectSecurityReported({ isOld, access }: SourceCluster, problems: readonly Problem[]): void {
  const { length } = problems.filter(({ kind }) => kind === 'security-not-copied')
  if (isOld && length === 0) throw new Violation('reported', 'nothing tells that the quotas are missing')
  if (length > Number(isOld) + Number(access.value.describesCluster === false))
    throw new Violation('false alarms', `${length} parts of the security settings are said to be missing`)
}

function isTroubled({ faults }: SourceCluster, { startedMs, isImpaired }: Run, logs: readonly SourceLog[]): boolean {
  return isImpaired || faults.lateUntilMs >= startedMs || logs.some(log => log.troubledUntilMs >= startedMs)
}

function listCauses(cluster: SourceCluster, run: Run): Causes {
  const { startedMs } = run
  const anyLog = (test: (log: SourceLog) => boolean) => (problem: Problem) => listLogs(cluster, problem).some(test)
  const isUnreadable = (problem: Problem) => isTroubled(cluster, run, listLogs(cluster, problem))
  const wasReplaced = ({ topic = '' }: Problem) => (cluster.names.get(topic)?.since(startedMs).length ?? 0) > 1
  const isAnyTroubled = () =>
    isTroubled(
      cluster,
      run,
      [OFFSETS_TOPIC, 'jobs'].flatMap(topic => listLogs(cluster, { topic })),
    ) || isTroubled(cluster, run, cluster.shareTopic.logs)
  const hidesTopic = ({ topic }: Problem) =>
    topic === undefined ? cluster.access.value.topics !== null : !cluster.showsTopic(topic)
  return {
    ...listSourceCauses(cluster, startedMs),
    'partition-unreadable': isUnreadable,
    'records-unread': isUnreadable,
    'records-overtaken': anyLog(({ start }) => start.since(startedMs).length > 1),
    'unproven-values': anyLog(log => log.cleanedMs >= startedMs || log.skippedMs >= startedMs),
    'unproven-tombstones': anyLog(log => log.cleanedMs > 0 || log.skippedMs > 0),
    'unproven-transaction': ({ producerId = -1 }) => cluster.hadTransaction(startedMs, producerId),
    'unproven-offsets': ({ group }) =>
      group === undefined ? cluster.hadTransaction(startedMs) : !cluster.showsInternalTopics || isAnyTroubled(),
    'groups-not-copied': isAnyTroubled,
    'topic-not-copied': problem => wasReplaced(problem) || hidesTopic(problem),
    'configs-not-copied': problem => wasReplaced(problem) || isTroubled(cluster, run, []),
    'security-not-copied': () => cluster.access.value.describesCluster === false || cluster.isOld,
  }
}
