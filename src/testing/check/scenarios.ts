/** What a check does to a busy consumer. A scenario returns what it has done, or throws Missed. */
import { listed, shown } from '../../base/place.js'
import { now, pause } from '../../runtime/node/real-time.js'
import { counted } from '../../runtime/text.js'
import { chance } from './check-plan.js'
import { NotShown } from './check-target.js'
import type { CheckScenario } from './check-types.js'
import type { Trial } from './trial.js'

/** Thrown if a scenario did not happen. The other scenarios still run. */
export class Missed extends Error {}

/** Clients commit in the background every 5 s by default, even if the application also commits. We watch two turns. */
const COMMITS_WATCHED_MS = 11_000
const COMMITS_WATCHED_MIN = 3
/** If a record takes less time, it is often finished while an early commit is still on its way to the broker. */
const RECORD_MS_MIN = 25
/** How long a consumer may take to end after SIGTERM. `docker stop` allows the same. */
const STOP_MS_MAX = 10_000
const DOWNTIME_MS = 500

export const SCENARIOS: Readonly<Record<CheckScenario, (trial: Trial) => Promise<string>>> = {
  'commit-crash': crashDuringCommit,
  'work-crash': crashBeforeCommit,
  rebalance,
  sigterm,
  'broker-restart': restartBrokers,
  'lost-response': loseResponses,
}

/**
 * Starts the consumer, and waits until it has committed each partition. A group without offsets may rightly start at
 * the end of the log, so we write nothing before the consumer fetches, and cause no fault before its first commits.
 */
export async function warmUp(trial: Trial): Promise<void> {
  const { plan, watch, ledger, target } = trial
  const { partitions } = target.inside.topic(plan.topic)!
  await trial.instances.launch()
  if (!(await trial.until('the consumer to start', () => watch.fetched.size >= partitions))) {
    const fetched = `it fetched ${watch.fetched.size} of the ${counted(partitions, 'partition')} of ${plan.topic}`
    const others = watch.topics.size > 0 ? `, and used the topics ${listed([...watch.topics])}` : ''
    const ignored = 'no client connected. The consumer must use the address in KAFKA_BOOTSTRAP_SERVERS, or a fixed port'
    throw new NotShown(`${within(trial)}, ${watch.signs.size === 0 ? ignored : fetched + others}`)
  }
  if (watch.groups.size > 0 && !watch.groups.has(plan.group)) {
    throw new NotShown(`the consumer uses the group ${listed([...watch.groups])}, not ${shown(plan.group)}`)
  }
  if (watch.isShareGroup) await target.kafka.configureGroup(plan.group, { 'share.auto.offset.reset': 'earliest' })

  trial.isFeeding = true
  trial.startedAt = now()
  if (await trial.until('commits', () => ledger.counts.written > 0 && ledger.uncommitted.size === 0)) return
  const missing = trial.busyCommits === 0 ? '' : ` for partition ${listed([...ledger.uncommitted].map(String))}`
  throw new NotShown(`${within(trial)}, no commit of the group ${shown(plan.group)} was seen${missing}`)
}

/** Lets the consumer work for a time that the seed chooses. */
export async function workAwhile(trial: Trial): Promise<void> {
  await trial.until('work', () => false, 400 * chance(trial.plan.seed, `before ${trial.ledger.scenario}`))
}

async function crashDuringCommit(trial: Trial): Promise<string> {
  const { instances, ledger } = trial
  const isDue = () => trial.busyCommits + 1 >= COMMITS_WATCHED_MIN && now() - trial.startedAt >= COMMITS_WATCHED_MS
  trial.strike = ({ ranges }) => (ranges.length > 0 && isDue() ? 'crash' : null)
  while (instances.running.length > 0) {
    const before = trial.busyCommits
    const hasCommitted = () => trial.busyCommits > before || instances.running.length === 0
    if (await trial.until('commits', hasCommitted)) continue
    if (ledger.fastestMs < RECORD_MS_MIN) throw tooFast()
    throw new Missed(`${within(trial)}, no commit arrived while the consumer had work`)
  }
  const isRare = trial.busyCommits < (now() - trial.startedAt) / 1000
  const note = `killed during a commit, after ${counted(trial.busyCommits, 'commit')} were examined`
  await trial.restart('a crash during a commit')
  if (ledger.fastestMs >= RECORD_MS_MIN) return note
  if (isRare) throw tooFast()
  trial.warnings.add(`A commit in the background could go unnoticed, because ${tooFast().message}.`)
  return note
}

function tooFast(): Missed {
  return new Missed(
    'the consumer finishes a record faster than a commit reaches the broker. ' +
      'Let it wait 50 ms in each record if OTTLA_CHECK_INSTANCE is set',
  )
}

async function crashBeforeCommit(trial: Trial): Promise<string> {
  const { instances, ledger } = trial
  const startedAt = now()
  trial.strike = ({ ranges }) => (ranges.length > 0 ? 'crash before' : null)
  // A consumer that commits rarely is nearly always between work and commit, so we need not wait for its commit.
  const isDue = () => instances.running.length === 0 || (ledger.finishedSinceCommit > 0 && now() - startedAt > 500)
  if (!(await trial.until('work', isDue))) throw new Missed(`${within(trial)}, no record was finished or committed`)
  await trial.restart('a crash between work and commit')
  return 'killed after its work, before the commit'
}

async function rebalance(trial: Trial): Promise<string> {
  const { instances, plan, target } = trial
  if (!trial.watch.hasMembers) throw new Missed('the consumer assigns its partitions itself, and never joins the group')
  trial.ledger.onFault('a rebalance')
  await instances.launch()
  const second = instances.running.at(-1)!
  const isShared = () => target.kafka.groupStable(plan.group, { members: 2, timeout: 0 }).then(Boolean, () => false)
  const hasEnded = await trial.until('the rebalance', async () => instances.running.length < 2 || (await isShared()))
  if (!instances.running.includes(second)) {
    throw new Missed(
      `the second instance ended with ${second.outcome}. If it needs a port or id of its own, use OTTLA_CHECK_INSTANCE`,
    )
  }
  if (!hasEnded) throw new Missed(`${within(trial)}, the group did not become stable with two members`)
  return instances.running.length === 2 ? 'a second instance joined' : 'a second instance took over; the first ended'
}

async function sigterm(trial: Trial): Promise<string> {
  const { instances } = trial
  trial.isSupervising = false
  instances.signal('SIGTERM')
  const isStopped = () => instances.running.every(({ outcome }) => outcome !== null)
  const hasStopped = await trial.until('the stop after SIGTERM', isStopped, STOP_MS_MAX)
  if (!hasStopped) trial.warnings.add(`The consumer still ran ${STOP_MS_MAX / 1000} s after SIGTERM, and was killed.`)
  await trial.restart('a stop by SIGTERM')
  return 'stopped by SIGTERM'
}

async function restartBrokers(trial: Trial): Promise<string> {
  const nodes = trial.target.inside.runningBrokers()
  trial.ledger.onFault('a restart of the broker')
  for (const node of nodes) {
    await node.stop()
    await pause(DOWNTIME_MS)
    await node.start()
  }
  return nodes.length === 1 ? 'restarted the broker' : `restarted ${nodes.length} brokers, one after the other`
}

async function loseResponses(trial: Trial): Promise<string> {
  const kinds = ['commit', 'fetch', ...(trial.watch.writers.size > 0 ? ['write'] : [])]
  const left = new Set(kinds)
  trial.ledger.onFault('a lost response')
  trial.strike = ({ ranges, isFetch, isProduce }) => {
    // The request of a share consumer may be both a commit and a fetch.
    const hits = [ranges.length > 0 && left.delete('commit'), isFetch && left.delete('fetch')]
    return hits.includes(true) || (isProduce && left.delete('write')) ? 'lose response' : null
  }
  await trial.until('commits', () => left.size === 0)
  // A consumer may write only now and then, for example to a dead-letter topic.
  if (left.has('commit') || left.has('fetch')) throw new Missed(`${within(trial)}, no ${[...left][0]} was seen`)
  return `lost the response to ${kinds.flatMap(kind => (left.has(kind) ? [] : `a ${kind}`)).join(', ')}`
}

function within({ plan }: Trial): string {
  return `within the timeout of ${plan.timeoutMs / 1000} s`
}
