/**
 * The scenarios of a check. Each injects faults while the consumer is busy, and returns a note on what it has done. It
 * throws Missed if it could not be carried out.
 */

import { now, pause } from '../../runtime/node/real-time.js'
import { counted } from '../../runtime/text.js'
import { chance } from './check-plan.js'
import { Inapplicable, Missed } from './check-target.js'
import type { CheckScenario } from './check-types.js'
import { RARE, within } from './first-run.js'
import type { Sink } from './sink.js'
import type { Trial } from './trial.js'
import { failWork, holdWork, stepsOf, strikeWork } from './work-faults.js'

/**
 * How long we watch the consumer's commits before we crash it. Clients auto-commit every 5 s by default, so this time
 * includes two auto-commits. Counting commits would not ensure that, because the application may commit too.
 */
const COMMITS_WATCHED_MS = 11_000
const COMMITS_WATCHED = { min: 3, max: 8 }
const WORK_CRASHES = { min: 2, max: 5 }
/**
 * A crash can come too late to interrupt the step that we want to test. So we crash the consumer several times, until
 * the probability that every crash was too late is at most this value.
 */
const MISS_CHANCE_MAX = 0.001
/**
 * If the consumer processes a record faster than this, we cannot reliably detect that it commits before processing.
 * Such a consumer often finishes the record while the commit is still on its way to the broker.
 */
export const RECORD_MS_MIN = 25
/** How long a consumer may take to end after SIGTERM. `docker stop` allows the same. */
const STOP_MS_MAX = 10_000
const SILENCE_MS = 100
const DOWNTIME_MS = 500
/** A scenario repeats its faults for this long, so a consumer that restarts quickly gets more faults. */
const REPEAT_MS = 4000
/** How often and how long we poll for the best moment to crash the consumer. After the timeout, we crash it anyway. */
const AIMING = { tickMs: 1, timeoutMs: 3000 }
const FRESH_MS = 5
/** How long we hold a request, so that work is in progress. A member hears of a rebalance at its next heartbeat. */
const HOLD_MS = { sigterm: 1000, rebalance: 3500 }
/** A second instance may join the group, and only then find that its port is taken. We watch it for this long. */
const SECOND_WATCHED_MS = 1500
const TRICKLE_MS = 90
const ONE_INSTANCE =
  'two instances at once. If each needs its own port or group.instance.id, derive it from OTTLA_CHECK_INSTANCE.'

export const SCENARIOS: Readonly<Record<CheckScenario, (trial: Trial) => Promise<string>>> = {
  'commit-crash': crashDuringCommit,
  'work-crash': crashDuringWork,
  'slow-work': holdWork,
  'work-error': failWork,
  rebalance,
  sigterm,
  'broker-restart': restartBrokers,
  'lost-response': loseResponses,
}

/** Lets the consumer work for a short random time, which is derived from the check's seed. */
export async function workAwhile(trial: Trial): Promise<void> {
  await trial.until('work', () => false, {
    timeoutMs: 400 * chance(trial.plan.seed, `before ${trial.ledger.scenario}`),
  })
}

async function crashDuringCommit(trial: Trial): Promise<string> {
  const { instances, ledger } = trial
  // Watch more commits if the consumer finishes records out of order, because then only a few of its commits may cover
  // an unfinished record. None of this is needed if a later scenario holds the work up.
  const willHold = trial.sinks.length > 0 && trial.plan.scenarios.includes('slow-work')
  const usual = () => (ledger.seen.overtaking === null ? triesNeeded(trial, COMMITS_WATCHED) : COMMITS_WATCHED.max)
  const needed = () => (willHold ? 1 : usual())
  const isDue = () => trial.examiner.commitCount + 1 >= needed() && now() - trial.startedAt >= COMMITS_WATCHED_MS
  trial.strike = ({ ranges }) => (ranges.length > 0 && isDue() ? 'crash' : null)
  while (instances.running.length > 0) {
    const before = trial.examiner.commitCount
    const hasCommitted = () => trial.examiner.commitCount > before || instances.running.length === 0
    if (!(await trial.until('commits', hasCommitted))) throw new Missed(`${within(trial)}, no commit arrived. ${RARE}`)
  }
  const isRare = trial.examiner.commitCount < (now() - trial.startedAt) / 1000
  const note = `killed during a commit, after ${counted(trial.examiner.commitCount, 'commit')} were examined`
  trial.hasFewCommits = isRare && ledger.seen.overtaking !== null && !willHold
  await trial.restart('a crash during a commit')
  if (ledger.seen.fastestMs >= RECORD_MS_MIN || willHold) return note
  if (isRare && !trial.needsBatches) throw tooFast()
  trial.untried.add(`commits in the background, because ${tooFast().message}.`)
  return note
}

/**
 * Returns how many attempts a scenario needs, between `min` and `max`. A busy machine needs more attempts.
 *
 * An attempt fails if the consumer moves on before our signal pauses or kills it. We estimate the signal's delay as
 * three times `lagMs`, the timer delay of this process, because about three threads must wake up to deliver it.
 */
function triesNeeded({ lagMs, ledger }: Trial, { min, max }: typeof WORK_CRASHES): number {
  const missChance = Math.min(0.9, (3 * lagMs) / Math.min(ledger.seen.fastestMs, 2 * RECORD_MS_MIN))
  return Math.min(Math.max(Math.ceil(Math.log(MISS_CHANCE_MAX) / Math.log(missChance)), min), max)
}

function tooFast(): Missed {
  return new Missed(
    'the consumer finishes a record faster than a commit reaches the broker. ' +
      'Add --dependency, or let it wait 50 ms in each record if OTTLA_CHECK_INSTANCE is set',
  )
}

/**
 * Crashes the consumer repeatedly while it processes a record. The crashes are timed for the middle of the processing
 * and, with `exactlyOnce`, also for its end. Timing matters because a consumer that deduplicates can lose or repeat a
 * record only at a particular step. A relay shows us the steps, so then we crash the consumer before each request.
 */
async function crashDuringWork(trial: Trial): Promise<string> {
  const aims = trial.plan.exactlyOnce ? [untilMiddleOfWork, untilEndOfWork] : [untilMiddleOfWork]
  const startedAt = now()
  // Let a share consumer finish its whole backlog between crashes. Otherwise the crashes could hit the same record each
  // time, and a share group gives up on a record after a few delivery attempts.
  const recover = () => trial.recover(trial.watch.isShareGroup ? trial.ledger.backlog : [])
  let crashes = 0
  for (const relay of trial.relays.filter(({ isUsed }) => isUsed)) {
    for (const skip of stepsOf(trial, relay.steps, 'crashes')) {
      await strikeWork(trial, relay, { holdMs: trial.plan.timeoutMs, skip })
      await trial.restart('a crash during its work')
      await recover()
      crashes++
    }
  }
  // A done command is too slow to time a crash by.
  const needsTiming = crashes === 0 || trial.plan.doneCommand === undefined
  while (needsTiming && (crashes < triesNeeded(trial, WORK_CRASHES) * aims.length || now() - startedAt < REPEAT_MS)) {
    await trial.restart(await aims[crashes++ % aims.length]!(trial))
    await recover()
  }
  await crashBeforeCommit(trial)
  return `killed ${counted(crashes, 'time')} during its work, and once before the commit`
}

/**
 * Waits until the consumer is probably in the middle of processing a record. We measure how long one record takes, and
 * wait for 25% to 45% of that time after the consumer last finished a record or committed. Returns a description of the
 * crash that the caller then causes.
 */
async function untilMiddleOfWork(trial: Trial): Promise<string> {
  const { ledger, plan } = trial
  await trial.nextReport()
  const before = trial.examiner.reportedAt
  await trial.nextReport()
  const share = 0.25 + 0.2 * chance(plan.seed, `record ${ledger.seen.finishedCount}`)
  const workedMs = share * (trial.examiner.reportedAt - before)
  const commitsEach = trial.examiner.commitCount > ledger.seen.finishedCount / 2
  const isWorking = () =>
    now() - Math.max(trial.examiner.reportedAt, trial.examiner.committedAt) >= workedMs &&
    !(commitsEach && ledger.seen.finishedSinceCommit > 0)
  await trial.until('work', isWorking, AIMING)
  return 'a crash during its work'
}

/**
 * Waits until the consumer has just reported a record as finished, so that the caller can crash it. A consumer that
 * reports by writing to an output topic is crashed here, as soon as its Produce request arrives. Returns a description
 * of the crash.
 */
async function untilEndOfWork(trial: Trial): Promise<string> {
  trial.strike = ({ isProduce }) => (isProduce && trial.plan.output !== undefined ? 'crash' : null)
  const isFresh = () => trial.instances.running.length === 0 || now() - trial.examiner.reportedAfter < FRESH_MS
  if (!(await trial.until('work', isFresh, AIMING))) {
    trial.untried.add(`a crash within ${FRESH_MS} ms after a record was finished.`)
  }
  return 'a crash right after its work'
}

async function crashBeforeCommit(trial: Trial): Promise<void> {
  const { instances, ledger } = trial
  const startedAt = now()
  trial.strike = ({ ranges }) => (ranges.length > 0 ? 'crash before' : null)
  // We want to crash the consumer between processing and commit. If no commit comes within 500 ms, crash it anyway: a
  // consumer that commits so rarely nearly always has processed records that are not yet committed.
  const isDue = () => instances.running.length === 0 || (ledger.seen.finishedSinceCommit > 0 && now() - startedAt > 500)
  if (!(await trial.until('work', isDue))) throw new Missed(`${within(trial)}, no record was finished or committed`)
  await trial.restart('a crash between work and commit')
}

async function rebalance(trial: Trial): Promise<string> {
  const { instances, ledger, sinks } = trial
  if (!trial.watch.hasMembers)
    throw new Inapplicable('the consumer assigns its partitions itself, and never joins the group')
  // Wait until each partition has a committed offset. Otherwise the second instance may start at the end of the log,
  // which would not be a bug.
  await trial.until('commits', () => trial.ledger.uncommitted.size === 0)
  const members = Math.max(trial.members, await trial.countMembers(), 1)
  ledger.onFault('a rebalance', now())
  trial.strike = ({ isJoin }) => {
    if (isJoin) instances.joining = null
    return null
  }
  await instances.launch()
  const second = instances.running.at(-1)!
  instances.joining = second
  const isAlone = () => instances.running.length < 2
  const hasEnded =
    (await trial.until('the consumer to start', () => isAlone() || instances.joining === null)) &&
    (await untilRebalanced(trial, async () => isAlone() || (await trial.countMembers()) > members))
  await trial.until('the rebalance', isAlone, { timeoutMs: SECOND_WATCHED_MS })

  let note = isAlone() ? 'a second instance took over; the first ended' : 'a second instance joined'
  if (!hasEnded || !instances.running.includes(second)) {
    const fate = hasEnded ? `ended with ${second.outcome}` : `did not join ${within(trial)}`
    note = `the second instance ${fate}, so the check evicted the members, and forced a rebalance`
    if (!hasEnded) await trial.restart('a rebalance')
    trial.untried.add(ONE_INSTANCE)
    await forceRebalance(trial, [])
  }
  if (sinks.length > 0) await forceRebalance(trial, sinks)
  return note
}

/** Waits for a rebalance, and writes a trickle of records, so that a consumer's buffer is not empty when it comes. */
function untilRebalanced(trial: Trial, isDone: () => Promise<boolean>): Promise<boolean> {
  let left = trial.supply.burst
  const step = async () => {
    if (left-- > 0) await trial.write(1)
    return await isDone()
  }
  return trial.until('the rebalance', step, { tickMs: TRICKLE_MS })
}

/** Makes the members of a stable group rejoin, while a request to each of `sinks` is held. */
async function forceRebalance(trial: Trial, sinks: readonly Sink[]): Promise<void> {
  const untilStable = async (): Promise<void> => {
    if (await untilRebalanced(trial, async () => (await trial.countMembers()) > 0)) return
    throw new Missed(`${within(trial)}, the group did not become stable after a rebalance`)
  }
  await untilStable()
  for (const sink of sinks) trial.addFault(sink, { holdMs: HOLD_MS.rebalance }, 'a rebalance')
  await trial.target.kafka.rebalance(trial.plan.group, { timeout: '30s' })
  await untilStable()
  trial.removeFaults()
}

/**
 * Stops the consumer with SIGTERM up to three times. The first stop comes at an arbitrary moment. The others come at
 * the start of a batch, where a careless shutdown loses the most records. If we can, we also hold a request then.
 */
async function sigterm(trial: Trial): Promise<string> {
  const { instances } = trial
  const { burst } = trial.supply
  const isStopped = () => instances.running.every(({ outcome }) => outcome !== null)
  for (let stops = 1, startedAt = now(); ; stops++) {
    const sink = stops > 1 ? trial.sinks.at(-1) : undefined
    if (sink !== undefined) await strikeWork(trial, sink, { holdMs: HOLD_MS.sigterm }, burst)
    trial.isSupervising = false
    // Finding the right processes takes time, in which the consumer must not reach the end of its batch.
    const thaw = instances.freeze()
    for (const tree of instances.running) tree.terminate()
    thaw()
    const hasStopped = await trial.until('the stop after SIGTERM', isStopped, { timeoutMs: STOP_MS_MAX })
    if (!hasStopped) trial.warnings.add(`The consumer still ran ${STOP_MS_MAX / 1000} s after SIGTERM, and was killed.`)
    const isLast = !hasStopped || stops === 3 || (stops === 2 && now() - startedAt > REPEAT_MS)
    if (!isLast && trial.sinks.length === 0) await trial.write(burst)
    await trial.restart('a stop by SIGTERM')
    trial.isSupervising = true
    if (isLast) return `stopped by SIGTERM ${counted(stops, 'time')}`
    await trial.nextReport()
  }
}

async function restartBrokers(trial: Trial): Promise<string> {
  const nodes = trial.target.inside.runningBrokers()
  trial.ledger.onFault('a restart of the broker', now())
  for (const node of nodes) {
    // A stopping broker answers NOT_COORDINATOR for a few milliseconds. If no other broker exists, kafkajs then stops
    // for good. That race would fail a check at random, so a single broker falls silent first.
    const silence = nodes.length === 1 ? trial.target.kafka.fault({ noResponse: true }) : null
    await pause(SILENCE_MS)
    await node.stop().finally(() => silence?.remove())
    await pause(DOWNTIME_MS)
    await node.start()
  }
  return nodes.length === 1 ? 'restarted the broker' : `restarted ${nodes.length} brokers, one after the other`
}

async function loseResponses(trial: Trial): Promise<string> {
  const kinds = ['commit', 'fetch', ...(trial.watch.writers.size > 0 ? ['write'] : [])]
  const left = new Set(kinds)
  trial.ledger.onFault('a lost response', now())
  trial.strike = ({ ranges, isFetch, isProduce }) => {
    // The request of a share consumer may be both a commit and a fetch.
    const hits = [ranges.length > 0 && left.delete('commit'), isFetch && left.delete('fetch')]
    return hits.includes(true) || (isProduce && left.delete('write')) ? 'lose response' : null
  }
  if (!(await trial.until('commits', () => !left.has('commit') && !left.has('fetch')))) {
    throw new Missed(`${within(trial)}, no ${[...left][0]} was seen`)
  }
  // Do not insist on having lost a Produce response: a consumer may produce only rarely, such as for dead letters.
  await trial.until('work', () => left.size === 0, trial.plan.output === undefined ? { timeoutMs: REPEAT_MS } : {})
  return `lost the response to ${kinds.flatMap(kind => (left.has(kind) ? [] : `a ${kind}`)).join(', ')}`
}
