/** Collects what the check has observed about a lost record. The table in `advice.ts` turns it into advice. */
import type { CheckScenario } from './check-types.js'
import type { Entry, FaultKind, Passing } from './ledger.js'
import { RECORD_MS_MIN } from './scenarios.js'
import type { Trial } from './trial.js'

export interface Observations {
  /** How the consumer moved past the record. */
  readonly passing: Passing['kind']
  /** True if that happened in a retry topic. */
  readonly isRetry: boolean
  /** True if that happened before the first fault. */
  readonly isBeforeFaults: boolean
  /** What the check was doing to the consumer at that time, apart from crashes and faults of the work. */
  readonly disruption: 'sigterm' | 'rebalance' | 'disconnect' | 'none'
  /** How the check made the work fail while the record waited. */
  readonly error: Exclude<FaultKind, 'hold' | 'other'> | 'none'
  /** True if the check held a request while the record waited. */
  readonly wasHeld: boolean
  /** True if the dependency itself answered a request for the record with `errorStatus`. */
  readonly hasErrorStatus: boolean
  readonly errorStatus: number | undefined
  /** What a new process did when it got the same record again. */
  readonly whenWrittenAgain: 'finished' | 'skipped' | 'untried'

  /** True if a later record of the partition was finished when the commit arrived. */
  readonly isLaterFinished: boolean
  /** True if the commit seems to come from an auto-commit timer. */
  readonly isTimer: boolean
  readonly isTransactional: boolean

  /** True if any record was finished after its commit. */
  readonly commitsEarly: boolean
  /** True if even the newest record of a commit was finished after it. */
  readonly commitsBeforeWork: boolean
  /** True if several other commits came after their work, which was slow enough to tell. */
  readonly commitsOnTime: boolean
  /** False if no commit covered more than one unfinished record. */
  readonly coversSeveral: boolean
  readonly isConcurrent: boolean
  readonly hasPassedSlowWork: boolean

  readonly isShareGroup: boolean
  readonly hasOutput: boolean
  readonly hasDeadLetters: boolean
}

/** If a commit comes at least this long after the previous one, we assume that an auto-commit timer sent it. */
const TIMER_MS_MIN = 1000
const TIMELY_COMMITS_MIN = 5
/** The share of requests that may overlap with others in a sequential consumer, because of its health checks. */
const OVERLAPPING_SHARE_MAX = 1 / 4
const DISRUPTIONS: Partial<Record<CheckScenario, Observations['disruption']>> = {
  sigterm: 'sigterm',
  rebalance: 'rebalance',
  'broker-restart': 'disconnect',
  'lost-response': 'disconnect',
}

export function observeLoss(trial: Trial, entry: Entry): Observations {
  const { ledger, watch, plan, examiner } = trial
  const { seen } = ledger
  const { kind = 'early', scenario = ledger.scenario, commit, cause = '' } = entry.passed ?? {}
  const { offset, errorStatus, isMarkedAsSeen } = entry
  // A consumer that commits about once per record has no timer, even if it was idle before this commit.
  const commitsRarely = examiner.commitCount < seen.finishedCount / 2 + 3
  return {
    passing: kind,
    isRetry: entry.stops !== undefined,
    isBeforeFaults: ledger.isBeforeFaults(entry, plan.graceMs),
    disruption: DISRUPTIONS[scenario] ?? 'none',
    error: errorOf(entry, scenario),
    wasHeld: entry.fault === 'hold',
    hasErrorStatus: errorStatus !== undefined,
    errorStatus,
    whenWrittenAgain: isMarkedAsSeen === undefined ? 'untried' : isMarkedAsSeen ? 'skipped' : 'finished',

    isLaterFinished: offset < (commit?.newestFinished ?? 0),
    isTimer: commit === undefined || (commit.gapMs >= TIMER_MS_MIN && commitsRarely),
    isTransactional: cause.startsWith('Txn'),

    commitsEarly: seen.hasFinishedLate,
    commitsBeforeWork: seen.commitsBeforeWork,
    commitsOnTime: examiner.timelyCommits >= TIMELY_COMMITS_MIN && seen.fastestMs >= RECORD_MS_MIN,
    coversSeveral: seen.mostEarly !== 1,
    isConcurrent: isConcurrent(trial),
    hasPassedSlowWork: plan.scenarios.includes('slow-work'),

    isShareGroup: watch.isShareGroup,
    hasOutput: plan.output !== undefined,
    hasDeadLetters: (plan.deadLetters ?? []).length > 0,
  }
}

/** Whether the work on records overlaps: they finish out of order or close together, or their requests overlap. */
export function isConcurrent({ ledger, examiner, relays }: Trial): boolean {
  const { overtaking, fastestMs } = ledger.seen
  return (
    overtaking !== null ||
    (fastestMs >= RECORD_MS_MIN && examiner.closestMs < fastestMs / 2) ||
    relays.some(({ overlapping, requests }) => overlapping > OVERLAPPING_SHARE_MAX * requests)
  )
}

function errorOf({ fault = 'other' }: Entry, scenario: CheckScenario): Observations['error'] {
  // A consumer that exits after an error may commit the record only after its restart, which is a later fault.
  if (fault === 'hold' || fault === 'other') return scenario === 'work-error' ? 'error' : 'none'
  return scenario === 'work-error' || scenario === 'slow-work' || fault === 'deadLetter' ? fault : 'none'
}
