import { groupBy } from '../../base/lists.js'
import { commitOffsets } from '../../kafka-client/admin/group-offsets.js'
import { encodeMirrorMark, mirrorGroupOf, mirrorTopicOf } from '../../kafka-client/admin/mirror-marks.js'
import { shellWord } from '../../kafka-client/failure.js'
import { nameOf } from '../../kafka-client/partitions.js'
import { type Problem, partitionOf, Report, textOf } from '../transfer/report.js'
import { silence } from '../transfer/source/empty-tail.js'
import { describeGap, trim } from '../transfer/source/losses.js'
import { type MirrorSession, PATIENCE_MS } from './session.js'
import { positionAt } from './source/requests.js'
import type { SourceLog } from './source/source-log.js'
import { describeStatus } from './status.js'
import { type HistoryRow, isSameProgress, type ProgressRow } from './target/state.js'

const SOURCE_SILENCE_MS = 4000
/** A partition that was complete this recently has no lag. Its row then stays the same while it is idle. */
const FRESH_MS = 2000
const WAITS_MAX = 10

/** Stores the lag and the problems in the target. `told` has the problems that the user knows already. */
export async function reportStatus(session: MirrorSession, told: Set<string>, isRunning: boolean): Promise<void> {
  const { job, target } = session
  const problems = listProblems(session).map(textOf)
  for (const problem of problems) if (!told.has(problem)) job.say('problem', problem)
  if (told.size > 0 && problems.length === 0) job.say('note', 'The mirror has no problems now.')
  told.clear()
  for (const problem of problems) told.add(problem)
  await target.update(() => {
    const timeMs = job.clock.wallTime()
    const heartbeat = {
      number: (target.state.values.heartbeat?.number ?? 0) + 1,
      timeMs,
      isSourceReachable: isSourceReachable(session),
      isRunning,
      isCatchingUp: !session.hasCheckpoint,
      waitsFor: session.listWaits().slice(0, WAITS_MAX),
    }
    const progress: [string, ProgressRow][] = []
    for (const log of session.logs) {
      const row = progressOf(log, timeMs)
      if (!isSameProgress(row, target.state.progress.get(log.name))) progress.push([log.name, row])
    }
    return { heartbeat, problems: listProblems(session), progress }
  })
  if (isRunning) job.onStatus?.(describeStatus(job.name, target.state, target.writer, job.clock.wallTime()))
}

/** Commits a summary of the last status for metrics, the doctor and the console. */
export async function commitMark({ job, target }: MirrorSession): Promise<void> {
  const reportedMs = target.state.values.heartbeat!.timeMs
  const status = describeStatus(job.name, target.state, target.writer, reportedMs)
  const { source, lagRecords, lagMs, partitions, problems, checkpointMs, state } = status
  const committedMetadata = encodeMirrorMark({
    reportedMs,
    source,
    currentMs: reportedMs - lagMs,
    isFirstCopy: checkpointMs === null || state === 'first copy',
    ...(state === 'source unreachable' && { isSourceUnreachable: true }),
    lagRecords,
    partitions: partitions.length,
    stoppedPartitions: partitions.filter(({ stopped }) => stopped !== null).length,
    problems: problems.length,
    firstProblem: problems.map(textOf)[0] ?? null,
  })
  const { id, endOffset } = target.staging
  const offsets = [{ topic: mirrorTopicOf(job.name), partition: id.partition, offset: endOffset }]
  await commitOffsets(target.client, mirrorGroupOf(job.name), offsets, () => committedMetadata)
}

function progressOf(log: SourceLog, nowMs: number): ProgressRow {
  const { topic, partition, sourceEndOffset, stopped } = log
  const endOffset = log.withEmptyTail(log.copy.endOffset)
  const currentMs = log.freshness.currentMs(endOffset)
  const isFresh = endOffset >= sourceEndOffset && nowMs - currentMs < FRESH_MS
  return { topic, partition, endOffset, sourceEndOffset, currentMs: isFresh ? null : currentMs, stopped }
}

function isSourceReachable({ job, sourceSeenAt }: MirrorSession): boolean {
  return job.clock.now() - sourceSeenAt < SOURCE_SILENCE_MS
}

export function listProblems(session: MirrorSession): Problem[] {
  const { settings } = session.job
  const report = new Report(settings)
  if (!isSourceReachable(session))
    report.problem('source-unreachable', `The source ${settings.source} does not answer.`)
  if (session.stagingFill >= 0.5) {
    report.problem(
      'staging-full',
      'Partitions with transactions may wait, because staged batches fill over half of --staging-limit.',
      { remedy: 'Bring all partitions of the source online, or raise the limit if the mirror is far behind.' },
    )
  }
  // The report's length is limited. Add the general problems first, so that problems of single partitions cannot crowd
  // them out.
  for (const problems of session.problems.values()) report.add(problems)
  for (const [topic, logs] of session.topics) {
    for (const [stopped, some] of groupBy(logs, log => log.stopped)) {
      if (stopped === null) continue
      const isDamage = some[0]!.history.isSourceDamaged && stopped === some[0]!.history.stopped
      const remedy = isDamage
        ? 'It continues when a replica without that damage leads the partition.'
        : recopyAdvice(topic)
      const say = (name: string) => `${name} is stopped: ${stopped}. Its copy is kept.`
      if (some.length > 1 && some.length === logs.length)
        report.problem('partition-stopped', say(`Topic '${topic}'`), { topic, remedy })
      else
        for (const log of some)
          report.problem('partition-stopped', say(logs.length === 1 ? `Topic '${topic}'` : log.name), {
            ...partitionOf(log),
            remedy,
          })
    }
    for (const log of logs) reportPartition(session, log, report)
  }
  return report.problems
}

function reportPartition(session: MirrorSession, log: SourceLog, report: Report): void {
  const { name, history, outage, fetchOffset, reachedOffset } = log
  report.add(describeLosses(history, log.copy.startOffset))
  const tail = reachedOffset > fetchOffset && log.gaps.explain({ startOffset: fetchOffset, endOffset: reachedOffset })
  if (tail && log.isLoss(tail)) report.add([describeGap(log, tail)])
  if (history.mayLackTombstones && session.withDeletedKeys.has(log)) {
    const cause = 'the source may have removed tombstones before they were copied (delete.retention.ms)'
    const text = `${name} may have keys that the source has deleted: ${cause}.`
    report.problem('unproven-tombstones', text, { ...partitionOf(log), remedy: recopyAdvice(log.topic) })
  }
  const sinceAt = outage?.sinceAt ?? session.silences.sinceAt(log) ?? Infinity
  if (log.stopped !== null || session.job.clock.now() - sinceAt <= PATIENCE_MS || !isSourceReachable(session)) return
  const { message } = outage ?? silence(positionAt(log, fetchOffset))
  report.problem('partition-unreadable', `${name} cannot be read: ${message}`, partitionOf(log))
}

/** Lists the records that a mirrored partition lacks and will never get. Gaps before `startOffset` are ignored. */
export function describeLosses(history: HistoryRow, startOffset: number): Problem[] {
  const { topic, deleted } = history
  const missing = trim(history.missing ?? null, startOffset)
  const problems = missing === null ? [] : [describeGap(history, missing)]
  if (deleted) {
    const offsets = `offsets ${deleted.startOffset} to ${deleted.endOffset - 1}`
    const text = `${nameOf(history)} lacks records at ${offsets}: the source has deleted them before they were copied.`
    const remedy = `To accept that, start the mirror once with --allow-gaps ${topic}.`
    problems.push({ kind: 'records-deleted', ...partitionOf(history), ...deleted, text, remedy })
  }
  return problems
}

export function recopyAdvice(topic: string): string {
  return `To give the copy up and start again, run \`ottla topics delete ${shellWord(topic)}\` in the target.`
}
