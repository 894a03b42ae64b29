/** Works out which data the target would lack if the mirror were promoted, which makes its topics writable. */

import { nameOf } from '../../kafka-client/partitions.js'
import { dateOf } from '../../runtime/node/real-time.js'
import { describeRedelivery, type Problem, partitionOf, Report } from '../transfer/report.js'
import { describeLosses } from './reporter.js'
import type { GroupDifferences } from './target/group-writer.js'
import { type MirrorState, paddedEndOf } from './target/state.js'
import type { PromotionJob, PromotionPlan } from './types.js'

const SPLIT = 'Transactions that wrote to it may be there in part.'

/**
 * Describes which data the target would lack after a failover (a promotion). `isQuiet` means that the source has
 * responded and has no new records. `ends` has the actual end offsets of the mirrored partitions. Without `ends`, we
 * use the end offsets that the mirror last reported.
 */
export function describePlan(
  name: string,
  state: MirrorState,
  isQuiet: boolean,
  ends?: ReadonlyMap<string, number>,
): PromotionPlan {
  const { checkpoint, origin } = state.values
  const report = new Report(origin?.settings)
  const time = (ms: number) => dateOf(ms).toISOString()
  if (checkpoint !== undefined && !isQuiet) {
    const text = `What the source got after ${time(checkpoint.timeMs)} may be missing. Transactions that committed later are aborted.`
    report.problem('records-after-checkpoint', text)
  }
  for (const producerId of (isQuiet && checkpoint?.openProducers) || []) {
    const text = `Producer ${producerId} has an open transaction in the source, and may still commit it there.`
    report.problem('transaction-open', `${text} The promotion aborts it.`, { producerId })
  }
  report.add((checkpoint?.unprovenShareGroups ?? []).map(describeRedelivery))
  for (const one of checkpoint?.unprovenTables ?? []) {
    report.problem('unproven-values', `Keys of ${nameOf(one)} may lack their last value.`, one)
  }

  const topics = [...state.topics].filter(([, { id }]) => id !== null)
  const partial = topics.filter(([, row]) => row.isUnfinished || row.leftOutSinceMs !== null)
  for (const [topic, { isUnfinished, leftOutSinceMs }] of partial) {
    const fact = isUnfinished
      ? `The first copy of topic '${topic}' is unfinished.`
      : `Topic '${topic}' may lack records since ${time(leftOutSinceMs!)}.`
    report.problem(isUnfinished ? 'topic-unfinished' : 'topic-left-out', `${fact} ${SPLIT}`, { topic })
  }
  const absent = checkpoint?.absentTopics ?? []
  for (const topic of absent)
    report.problem('topic-not-copied', `Topic '${topic}' was not mirrored, or not completely. ${SPLIT}`, { topic })
  reportPartitions(state, ends, report)

  return {
    name,
    topics: topics.map(([topic]) => topic).sort(),
    isCaughtUp: isQuiet && partial.length + absent.length === 0,
    checkpointMs: checkpoint?.timeMs ?? null,
    missing: report.problems,
    groupsAhead: [],
    unprovenProducers: checkpoint?.unprovenProducers ?? [],
    hasExactOffsets: checkpoint?.hasExactOffsets ?? false,
  }
}

function reportPartitions(state: MirrorState, ends: ReadonlyMap<string, number> | undefined, report: Report): void {
  for (const [key, cut] of state.cuts) {
    const end = ends === undefined ? cut.endOffset : (ends.get(key) ?? 0)
    const text = `${key}: the target has lost offsets ${end} to ${cut.endOffset - 1}, which it had.`
    if (end < cut.endOffset) report.problem('records-lost-in-target', text, partitionOf(cut))
  }
  // Report the problems below without their remedies. A remedy may advise deleting a mirrored topic, but after a
  // failover that topic may hold the only copy of its records.
  for (const [key, history] of state.histories) {
    const { stopped, mayLackTombstones } = history
    if (stopped !== null) report.problem('partition-stopped', `${key} was stopped: ${stopped}.`, partitionOf(history))
    const text = `${key} may lack tombstones, and so have keys that the source has deleted.`
    if (mayLackTombstones) report.problem('unproven-tombstones', text, partitionOf(history))
    report.add(describeLosses(history, state.cuts.get(key)?.startOffset ?? 0).map(withoutRemedy))
  }
  for (const problem of state.problems.map(withoutRemedy)) {
    const isLoss = problem.kind.startsWith('records-')
    report.add([isLoss ? problem : { ...problem, text: `The mirror has reported: ${problem.text}` }])
  }
  for (const [key, row] of state.progress) {
    const end = ends?.get(key) ?? Math.max(row.endOffset, paddedEndOf(state.cuts.get(key)))
    const text = `${key}: offsets ${end} to at least ${row.sourceEndOffset - 1} have not arrived.`
    if (end < row.sourceEndOffset) report.problem('partition-behind', text, partitionOf(row))
  }
}

/** Returns `plan` with `problems` added to its list of missing data. */
export function withProblems<T extends PromotionPlan>(plan: T, problems: readonly Problem[]): T {
  const report = new Report()
  report.add([...plan.missing, ...problems])
  return { ...plan, missing: report.problems }
}

/**
 * Lists the groups whose offsets in the target would differ from those in the source after a failover. `choice` is the
 * value of --group-offsets. A difference is not listed if the user has accepted or resolved it with this flag.
 */
export function describeGroups({ ahead, active }: GroupDifferences, choice: PromotionJob['groupOffsets']): Problem[] {
  const keep = 'To keep its offsets in the target, add --group-offsets target.'
  const ofAhead = ahead.map(({ offset, sourceOffset, ...subject }): Problem => {
    const inSource = sourceOffset === null ? 'has no offset' : `at ${sourceOffset}`
    const places = `offset ${offset} of ${nameOf(subject)} in the target, but ${inSource} in the source`
    const text = `Group '${subject.group}' is at ${places}. Consumers from the source ${effectOf(offset, sourceOffset)}.`
    const remedy = `To ${sourceOffset === null ? 'delete that offset' : 'move it back'}, add --group-offsets source. ${keep}`
    return { kind: 'group-ahead', ...subject, startOffset: sourceOffset ?? 0, endOffset: offset, text, remedy }
  })
  const ofActive = active.map((group): Problem => {
    const text = `Group '${group}' has members in the target, so it does not get the offsets of the source.`
    return { kind: 'group-not-copied', group, text, remedy: `Stop those consumers. ${keep}` }
  })
  return choice === 'target' ? [] : [...(choice === 'source' ? [] : ofAhead), ...ofActive]
}

/** Without an offset in the source, consumers expect auto.offset.reset to choose the start or the end. */
function effectOf(offset: number, sourceOffset: number | null): string {
  if (sourceOffset !== null) return 'would skip records'
  return offset === 0 ? 'would read from the beginning, and may repeat records' : 'may skip or repeat records'
}

export function withoutRemedy({ remedy: _, ...problem }: Problem): Problem {
  return problem
}
