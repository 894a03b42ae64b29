/** The scenarios that make the consumer's work lag or fail, at a dependency or at the output topic. */

import { sortedBy } from '../../base/lists.js'
import { now } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { counted } from '../../runtime/text.js'
import { chance } from './check-plan.js'
import { Missed } from './check-target.js'
import { within } from './first-run.js'
import type { Entry } from './ledger.js'
import { Relay } from './relay.js'
import { outputSink, type Sink, type SinkFaultOptions } from './sink.js'
import { BACKLOG } from './supply.js'
import type { Trial } from './trial.js'

/** The most requests of one record's work at which we crash the consumer, and which we make fail. */
const STEPS_MAX = { crashes: 4, errors: 16 }
/** How long we wait for the consumer to run out of work. */
const DRAIN_MS = { base: 1200, perStep: 300, max: 10_000 }
/** A held request may belong to no record, like a health check. Then we hold another, up to this many. */
const HOLDS_MAX = 5
/** How much longer than the consumer's commit interval we hold a request. */
const HOLD_MARGIN_MS = 2000
/** An outage ends early after this many dead letters. */
const DEAD_LETTERS_MAX = 20
/** A record that causes no request for this long is filtered, or waits for a batch. */
const IGNORED_MS = 1000
/** How much longer than its commit interval a consumer may take to deal with an error. */
const RETRY_MS_MAX = 10_000
/** A consumer that has been out of its group for this long after an error has stopped. */
const LEFT_MS_MAX = 3000

/** Lists how many requests of a record's work pass before each strike. */
export function stepsOf({ plan, untried }: Trial, length: number, kind: keyof typeof STEPS_MAX): number[] {
  if (length > STEPS_MAX[kind]) untried.add(`${kind} at more than ${STEPS_MAX[kind]} of the requests for a record.`)
  const steps = Array.from({ length }, (_, step) => step)
  return sortedBy(steps, step => chance(plan.seed, `step ${step}`)).slice(0, STEPS_MAX[kind])
}

/**
 * Lets the consumer run out of work, adds a fault, writes `count` records, and waits until the fault has hit. So
 * `options.skip` counts from the first request for those records. Throws Missed if no request arrives.
 */
export async function strikeWork(trial: Trial, sink: Sink, options: SinkFaultOptions, count = 1): Promise<void> {
  if (await tryToStrike(trial, sink, options, count)) return
  throw new Missed(`${within(trial)}, the work sent no request to ${sink.name}`)
}

async function tryToStrike(trial: Trial, sink: Sink, options: SinkFaultOptions, count = 1): Promise<boolean> {
  const { ledger } = trial
  trial.isFeeding = false
  const drainMs = Math.min(DRAIN_MS.base + DRAIN_MS.perStep * sink.steps, DRAIN_MS.max)
  await trial.until('work', () => ledger.waiting.length === 0, { timeoutMs: drainMs })

  const fault = trial.addFault(sink, options)
  await trial.write(count)
  // The consumer may filter these records, or wait for a batch. Then it needs more.
  await trial.until('work', () => fault.hits > 0, { timeoutMs: 200 * (2 + (options.skip ?? 0)) })
  trial.isFeeding = true

  // A consumer may use HTTP/1 only to open a WebSocket, or to get a token. Its records then pass a 503 by.
  const enough = ledger.seen.finishedCount + (options.isStatus ? Math.max(BACKLOG.max, trial.supply.needed) : Infinity)
  await trial.until('work', () => fault.hits > 0 || ledger.seen.finishedCount > enough)
  if (fault.hits === 0) trial.removeFaults()
  return fault.hits > 0
}

function expectUse({ relays }: Trial): void {
  const unused = relays.find(({ isUsed }) => !isUsed)
  if (unused !== undefined) throw new Missed(`the consumer's work never used the address in ${unused.name}`)
}

/** Holds one request until the consumer has had the time to commit, and then crashes the consumer. */
export async function holdWork(trial: Trial): Promise<string> {
  const { ledger, plan, sinks } = trial
  const intervalMs = Math.min(trial.examiner.commitIntervalMs, plan.timeoutMs)
  const timeoutMs = intervalMs + (plan.outage === undefined ? HOLD_MARGIN_MS : plan.outageMs)
  for (const sink of sinks) {
    let isHeldUp = false
    for (let skip = 0; skip < HOLDS_MAX && !isHeldUp; skip++) {
      trial.removeFaults()
      await strikeWork(trial, sink, { holdMs: timeoutMs + plan.timeoutMs, skip })
      const earlier = [...ledger.open]
      isHeldUp = !(await trial.until('commits', () => !earlier.some(entry => ledger.open.has(entry)), { timeoutMs }))
      // The consumer may have a shorter timeout, and then send the request again.
      isHeldUp ||= earlier.some(({ fault }) => fault === 'error')
    }
    if (!isHeldUp) trial.untried.add(`slow work in ${sink.name}, because no result waited for a request to it.`)
    trial.failMachine()
    await trial.restart('a crash during slow work')
    await trial.recover([])
  }
  expectUse(trial)
  return `held a request to ${namesOf(sinks)} for up to ${Math.round(timeoutMs / 1000)} s, and then killed the consumer`
}

/** Makes the work fail in each way that a sink offers: by refused writes, cut connections, and HTTP status 503. */
export async function failWork(trial: Trial): Promise<string> {
  const notes: string[] = []
  for (const sink of trial.sinks) {
    if (sink instanceof Relay) {
      notes.push(...(await cutRequests(trial, sink)), ...(await refuseRequests(trial, sink)))
      continue
    }
    await strikeWork(trial, sink, {})
    await outlastError(trial, sink)
    notes.push(`refused a write to ${sink.name}`)
  }
  expectUse(trial)
  return notes.join(', ')
}

async function cutRequests(trial: Trial, relay: Relay): Promise<string[]> {
  // After a pause, a connection pool may send one more request, to test the connection.
  const steps = stepsOf(trial, relay.steps + 1, 'errors')
  let hasStopped = false
  for (const skip of steps) {
    await strikeWork(trial, relay, { skip })
    hasStopped = await outlastError(trial, relay)
  }
  const outage = await causeOutage(trial, relay, { isOutage: true }, hasStopped)
  return [`cut ${counted(steps.length, 'connection')} to ${relay.name}`, ...outage]
}

/** Answers requests with 503. Most HTTP clients throw if a connection is cut, but return such a response as usual. */
async function refuseRequests(trial: Trial, relay: Relay): Promise<string[]> {
  let [count, hasStopped] = [0, false]
  for (const skip of relay.httpRequests > 0 ? stepsOf(trial, relay.httpSteps, 'errors') : []) {
    if (!(await tryToStrike(trial, relay, { skip, isStatus: true }))) break
    count++
    hasStopped = await outlastError(trial, relay)
  }
  if (count === 0) {
    trial.untried.add(`error responses from ${relay.name}. The relay can send them only in HTTP/1 without TLS.`)
    return []
  }
  // The cut connections have stopped a record's first request. This outage begins at its last one, usually the write.
  const skip = Math.max(0, relay.httpSteps - 1)
  const outage = await causeOutage(trial, relay, { isOutage: true, isStatus: true, skip }, hasStopped)
  return [`answered ${counted(count, 'request')} with 503`, ...outage]
}

/** Fails all requests for a while, to outlast quick retries. `hasStopped` says that one error stops the consumer. */
async function causeOutage(
  trial: Trial,
  relay: Relay,
  outage: SinkFaultOptions,
  hasStopped: boolean,
): Promise<string[]> {
  const { watch, instances, plan, ledger } = trial
  const { deadLetterCount } = ledger.seen
  const running = [...instances.running]
  // A share group itself gives up on a record after a few deliveries.
  if (watch.isShareGroup || hasStopped || !(await tryToStrike(trial, relay, outage))) {
    trial.untried.add(`an outage of ${relay.name}${outage.isStatus ? ' with status 503' : ''}.`)
    return []
  }

  const hasExited = () => running.some(({ outcome }) => outcome !== null)
  const hasGivenUp = () => hasExited() || ledger.seen.deadLetterCount > deadLetterCount + DEAD_LETTERS_MAX
  const isCutShort = await trial.until('an outage', hasGivenUp, { timeoutMs: plan.outageMs })
  // A consumer with an exponential backoff may now wait for as long again.
  await outlastError(trial, relay, plan.outageMs)
  const seconds = `${plan.outageMs / 1000} s`
  if (!isCutShort) trial.untried.add(`an outage of more than ${seconds}. If the retries can end, raise --outage.`)

  const notes = [isCutShort ? 'then all until the consumer gave up' : `then all for ${seconds}`]
  for (const to of ledger.seen.deadLetterCount > deadLetterCount ? (plan.deadLetters ?? []) : []) {
    // If a retry goes back to its own topic, that is the record's second write there.
    for (let skip = 0; skip < (ledger.seen.sources.get(to)?.has(to) ? 2 : 1); skip++) {
      const from = await refuseMove(trial, relay, outage, to, skip)
      if (from === undefined) continue
      trial.refusedMoves.push({ from, to })
      notes.push(`refused a dead letter from ${from} to ${to}`)
    }
  }
  return notes
}

/**
 * Repeats the outage of `sink`, and refuses the write to the topic `to` that follows `skip` others. Returns the topic
 * from which that record came, or undefined if there was no such write, or if we cannot tell. A write does not show its
 * source. So if the consumer reads retries, we let it run out of work, and follow a single record.
 */
async function refuseMove(trial: Trial, sink: Sink, outage: SinkFaultOptions, to: string, skip: number) {
  const { plan, target, ledger, watch } = trial
  const hasRetries = () => ledger.retries.some(({ passed }) => passed === undefined)
  const isIdle = () => ledger.waiting.length === 0 && !hasRetries()
  trial.isFeeding = watch.followedTopics.size === 0 && !watch.writesBack
  trial.isFeeding ||= !(await trial.until('retries', isIdle, { timeoutMs: DRAIN_MS.max }))

  const deadLetters = outputSink(to, target)
  const fault = trial.addFault(sink, outage)
  const refusal = trial.addFault(deadLetters, { skip }, 'a refused dead letter', 'deadLetter')
  const [entry] = await trial.write(1)
  trial.isFeeding ||= !(await trial.until('work', () => fault.hits > 0, { timeoutMs: IGNORED_MS }))
  const hasHit = await trial.until('an outage', () => refusal.hits > 0, { timeoutMs: plan.outageMs })
  await trial.refresh()

  // The consumer may have repeated the refused write already. Then the route has that stop too.
  const route = entry!.stops?.map(({ topic }) => topic) ?? [plan.topic]
  const ownSource = route.filter((_, index) => (route[index + 1] ?? to) === to)[skip]
  const source = trial.isFeeding ? (hasRetries() ? undefined : plan.topic) : ownSource
  trial.isFeeding = true
  // The error may have stopped only the consumer of retries, while the rest of the program goes on.
  const retries = hasHit && source !== plan.topic ? ledger.retries : []
  await outlastError(trial, hasHit ? deadLetters : sink, plan.outageMs, retries)
  return hasHit ? source : undefined
}

/**
 * Waits until the records that an error may have hit are finished or committed. A consumer that does neither has lost
 * nothing, so we restart it, as a liveness probe would. Returns true in that case.
 */
async function outlastError(trial: Trial, sink: Sink, backoffMs: Millis = 0, retries: Entry[] = []): Promise<boolean> {
  const { ledger, watch } = trial
  trial.removeFaults()
  const { backlog } = ledger
  const { finishedCount } = ledger.seen
  // The supply has stopped if the consumer has committed many records without a result.
  if (ledger.waiting.length >= BACKLOG.max) await trial.write(BACKLOG.min)
  const countLeft = () =>
    backlog.filter(entry => ledger.isInBacklog(entry)).length +
    retries.filter(entry => ledger.open.has(entry) && entry.passed === undefined).length
  const hasRecovered = () => ledger.seen.finishedCount > finishedCount && countLeft() === 0
  const patienceMs = RETRY_MS_MAX + backoffMs + trial.examiner.commitIntervalMs
  let [left, changedAt] = [countLeft(), now()]
  const isOver = (): boolean => {
    const count = countLeft()
    const isStarting = watch.fetched.size === 0
    if (count < left || isStarting) [left, changedAt] = [count, now()]
    return hasRecovered() || now() - changedAt > patienceMs || (!isStarting && now() - watch.leftAt > LEFT_MS_MAX)
  }
  await trial.until('the consumer to handle an error', isOver, { timeoutMs: trial.plan.timeoutMs + patienceMs })
  if (hasRecovered()) return false

  trial.warnings.add(
    `After a request to ${sink.name} failed, the consumer neither finished the record nor exited soon, so the check ` +
      'restarted it. Unless it has a long backoff, it must reconnect and retry, or exit.',
  )
  await trial.restart('a restart after an error')
  await trial.recover([])
  return true
}

function namesOf(sinks: readonly Sink[]): string {
  return sinks.map(({ name }) => name).join(' and ')
}
