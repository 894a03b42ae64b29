import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { groupBy } from '../../base/lists.js'
import { encodeMirrorMark, mirrorGroupOf, mirrorTopicOf } from '../../kafka-client/admin/mirror-marks.js'
import { shellWord } from '../../kafka-client/failure.js'
import { now, wallTime } from '../../runtime/node/real-time.js'
import { Report } from '../transfer/report.js'
import { type MirrorSession, PATIENCE_MS } from './session.js'
import type { SourceLog } from './source/source-log.js'
import { describeStatus } from './status.js'
import type { ProgressRow } from './target/state.js'

const SOURCE_SILENCE_MS = 4000
/** A partition that was complete this recently has no lag. Its row then stays the same while it is idle. */
const FRESH_MS = 2000
export const RECOPY_ADVICE = ' To give the copy up and start again, run'

/** Stores the lag and the problems in the target. `told` has the problems that the user knows already. */
export async function reportStatus(session: MirrorSession, told: Set<string>, isRunning: boolean): Promise<void> {
  const { job, target } = session
  const isSourceReachable = now() - session.sourceSeenAt < SOURCE_SILENCE_MS
  const problems = listProblems(session, isSourceReachable)
  for (const problem of problems) if (!told.has(problem)) job.say('problem', problem)
  if (told.size > 0 && problems.length === 0) job.say('note', 'The mirror has no problems now.')
  told.clear()
  for (const problem of problems) told.add(problem)
  await target.update(() => {
    const timeMs = wallTime()
    const heartbeat = {
      number: (target.state.values.heartbeat?.number ?? 0) + 1,
      timeMs,
      isSourceReachable,
      isRunning,
      isCatchingUp: !session.hasCheckpoint,
    }
    return { heartbeat, problems, progress: session.logs.map(log => [log.name, progressOf(log, timeMs)]) }
  })
  if (isRunning) job.onStatus?.(describeStatus(job.name, target.state, target.writer, wallTime()))
}

/** Commits a summary of the last status for metrics, the doctor and the console. */
export async function commitMark({ job, target }: MirrorSession): Promise<void> {
  const reportedMs = target.state.values.heartbeat!.timeMs
  const { source, lagRecords, lagMs, partitions, problems, checkpointMs, state } = describeStatus(
    job.name,
    target.state,
    target.writer,
    reportedMs,
  )
  const committedMetadata = encodeMirrorMark({
    reportedMs,
    source,
    currentMs: reportedMs - lagMs,
    isFirstCopy: checkpointMs === null || state === 'first copy',
    lagRecords,
    partitions: partitions.length,
    stoppedPartitions: partitions.filter(({ stopped }) => stopped !== null).length,
    problems: problems.length,
    firstProblem: problems[0] ?? null,
  })
  const { id, endOffset: committedOffset } = target.staging
  const topics = [
    {
      name: mirrorTopicOf(job.name),
      partitions: [{ partitionIndex: id.partition, committedOffset, committedMetadata }],
    },
  ]
  const groupId = mirrorGroupOf(job.name)
  await target.client.toCoordinator(groupId, OffsetCommit, { groupId, memberId: '', topics }, response =>
    response.topics.flatMap(one => one.partitions),
  )
}

function progressOf(
  { topic, partition, copy, sourceEndOffset, freshness, stopped }: SourceLog,
  nowMs: number,
): ProgressRow {
  const { endOffset } = copy
  const currentMs = freshness.currentMs(endOffset)
  const isFresh = endOffset >= sourceEndOffset && nowMs - currentMs < FRESH_MS
  return { topic, partition, endOffset, sourceEndOffset, currentMs: isFresh ? null : currentMs, stopped }
}

function listProblems(session: MirrorSession, isSourceReachable: boolean): string[] {
  const report = new Report()
  if (!isSourceReachable) report.problem('other', `The source ${session.job.settings.source} does not answer.`)
  if (session.stagingFill >= 0.5) {
    report.problem(
      'other',
      'Partitions with transactions may wait, because staged batches fill over half of --staging-limit. Bring all ' +
        'partitions of the source online, or raise the limit if the mirror is far behind.',
    )
  }
  for (const [topic, logs] of session.topics) {
    const remedy = `${RECOPY_ADVICE} \`ottla topics delete ${shellWord(topic)}\` in the target`
    for (const [stopped, some] of groupBy(logs, log => log.stopped)) {
      const subject = some.length === logs.length ? `Topic '${topic}'` : some.map(({ name }) => name).join(', ')
      if (stopped === null) continue
      report.problem('other', `${subject} is stopped: ${stopped}. Its copy is kept.${remedy}.`)
    }
    for (const { name, history, hasDeletedKeys, trouble, stopped } of logs) {
      if (history.mayLackTombstones && hasDeletedKeys) {
        const cause = 'the source may have removed tombstones before they were copied (delete.retention.ms)'
        report.problem('other', `${name} may have keys that the source has deleted: ${cause}.${remedy}.`)
      }
      const isStuck = isSourceReachable && stopped === null && trouble !== null && now() - trouble.since > PATIENCE_MS
      if (isStuck) report.problem('other', `${name} cannot be read: ${trouble.message}`)
    }
  }
  for (const problem of [...session.problems.values()].flat()) report.problem('other', problem)
  return report.problems
}
