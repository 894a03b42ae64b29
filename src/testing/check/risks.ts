/**
 * Finds the reasons why a check without findings is still no pass. Each risk is something that the consumer was seen to
 * do, and that may lose records. Only the user knows whether it is intended, so each has a flag that declares it.
 */
import { unique } from '../../base/lists.js'
import { listed, shown } from '../../base/place.js'
import { counted } from '../../runtime/text.js'
import { RECORD_MS_MIN } from './scenarios.js'
import type { Trial } from './trial.js'

const OVERLAPS =
  'Records of one partition finish at nearly the same time, and the check could not hold one of them up. If each ' +
  'worker commits its own offset, a crash loses a slow record. Add --dependency, or let a stub wait for a random time ' +
  'of up to 500 ms. To pass without that test, add --allow overlap.'
const FEW_COMMITS =
  'The consumer finishes records out of order, and commits rarely. So the check may have missed a commit that ' +
  'passes an unfinished record. Add --dependency, or check again with a commit interval of 100 ms. To pass without ' +
  'that test, add --allow overlap.'

export function findRisks(trial: Trial): string[] {
  const { plan, watch } = trial
  return [
    plan.filter !== true && describeMissingResults(trial),
    watch.weakAcks !== null &&
      !plan.allow.includes('weak-acks') &&
      `The consumer writes with acks=${watch.weakAcks}, so it can commit a record whose result a failing leader then ` +
        'loses. Set acks=all. If such a loss is acceptable, add --allow weak-acks.',
    !plan.allow.includes('overlap') && describeOverlap(trial),
    describeRetries(trial),
    ...[...watch.resets].map(
      ([topic, reset]) =>
        reset === 'end' &&
        `The consumer starts at the end of ${topic} if it has no committed offset there, so a crash during the first ` +
          'retry loses the record. Set auto.offset.reset=earliest (kafkajs: fromBeginning: true). If it only logs ' +
          `dead letters, add --allow reads-back:${topic}.`,
    ),
    plan.output !== undefined &&
      watch.committedTopics.has(plan.output) &&
      !plan.allow.includes(`reads-back:${plan.output}`) &&
      `The consumer also consumes ${plan.output}, so a record there may be unfinished. Name the results of its last ` +
        'step, and pass this topic as --dead-letter. If the records there are final, add ' +
        `--allow reads-back:${plan.output}.`,
  ].filter(text => text !== false)
}

/** The check passes only if it has seen the end of each retry. */
function describeRetries({ ledger, plan, savesRecords }: Trial): string | false {
  const { retries, counts, seen } = ledger
  if (counts.lost + counts.stalled > 0) return false
  if (retries.length > 0) {
    const topics = listed(unique(retries.map(({ stops }) => stops!.at(-1)!.topic)))
    const advice =
      'Shorten the delay of retries for the check, or raise --timeout. Set auto.offset.reset=earliest for them'
    return `The check has not seen the end of ${counted(retries.length, 'record')} in ${topics}. ${advice}.`
  }
  return (
    seen.lateRetryMs !== null &&
    !savesRecords &&
    plan.scenarios.includes('commit-crash') &&
    'The consumer committed a retry before it had finished it, and no crash hit that moment. Commit only after the work.'
  )
}

/** A record whose work always fails looks exactly like a filtered one. */
function describeMissingResults({ ledger }: Trial): string | false {
  const { firstFiltered } = ledger.seen
  if (firstFiltered === null) return false
  const { filtered } = ledger.counts
  const fact = filtered > 0 ? `${counted(filtered, 'record')} gave no result` : 'A record gave only some of its results'
  return (
    `${fact}, even without faults, such as ${shown(firstFiltered.key)}. The consumer filters such records, or swallows ` +
    'an error. If every record must give a result, add --no-filter, which counts them as lost. If the consumer ' +
    'filters on purpose, add --filter.'
  )
}

/** A commit can pass an unfinished record only if that record is slow. Without a sink, we cannot make it slow. */
function describeOverlap(trial: Trial): string | false {
  const { plan, ledger, examiner, watch, sinks } = trial
  if (!plan.scenarios.includes('commit-crash') || trial.savesRecords || watch.isShareGroup) return false
  if (trial.hasFewCommits) return FEW_COMMITS
  const { overtaking, fastestMs } = ledger.seen
  const finishTogether = fastestMs >= RECORD_MS_MIN && examiner.closestMs < Math.min(RECORD_MS_MIN, fastestMs / 2)
  return sinks.length === 0 && overtaking === null && finishTogether && OVERLAPS
}
