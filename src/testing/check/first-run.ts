/** The run without faults with which each check begins. It learns what is normal for the consumer. */
import { listed, shown } from '../../base/place.js'
import { now } from '../../runtime/node/real-time.js'
import { counted } from '../../runtime/text.js'
import { NotShown } from './check-target.js'
import type { Trial } from './trial.js'

export const RARE = 'If it commits rarely, shorten its commit interval, or raise the timeout'

/** Starts the consumer, and waits until it has committed an offset for each partition that has records. */
export async function runWithoutFaults(trial: Trial): Promise<void> {
  const { plan, ledger, target } = trial
  const { partitions } = target.inside.topic(plan.topic)!
  await start(trial, partitions)

  trial.isFeeding = true
  trial.startedAt = now()
  try {
    const untilCommits = () => trial.until('commits', () => ledger.counts.written > 1 && ledger.uncommitted.size === 0)
    // Filling a large batch may have used up most of the timeout.
    if (!((await untilCommits()) || (trial.needsBatches && ledger.seen.finishedCount > 0 && (await untilCommits())))) {
      if (ledger.seen.finishedCount === 0 && ledger.open.size > 0) throw trial.examiner.noKeysError()
      const missing =
        trial.examiner.commitCount === 0 ? '' : ` for partition ${listed([...ledger.uncommitted].map(String))}`
      throw new NotShown(`${within(trial)}, no commit of the group ${shown(plan.group)} was seen${missing}. ${RARE}`)
    }
    if (ledger.seen.finishedCount === 0) await trial.recover([])
    if (!(await trial.until('a result', () => ledger.seen.hasResults))) {
      throw new NotShown(
        'every record went to a dead letter topic. Pass records that the consumer accepts with --input',
      )
    }
    if (plan.done === undefined || trial.relays.length > 0) await learnResults(trial)
    trial.members = await trial.countMembers()
  } finally {
    if (ledger.seen.finishedCount > 0) trial.supply.learn(partitions)
  }
}

async function start(trial: Trial, partitions: number): Promise<void> {
  const { plan, watch, target } = trial
  // A share group ignores the client's auto.offset.reset, so set the group config. For other groups, we write one
  // record before the consumer starts, to see whether it starts at the beginning or the end.
  await target.kafka.configureGroup(plan.group, { 'share.auto.offset.reset': 'earliest' })
  await trial.write(1)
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
}

/**
 * Learns how many requests and results a record causes. The connections are open by now, so their handshakes do not
 * count. A record that is already committed, and has no result after the grace period, shows that there is a filter.
 */
async function learnResults(trial: Trial): Promise<void> {
  const { ledger, relays, plan } = trial
  const finishedBefore = ledger.seen.finishedCount
  const before = relays.map(({ requests, httpRequests }) => ({ requests, httpRequests }))
  await trial.until('the run without faults', () => ledger.seen.hasFinishedLate, { timeoutMs: plan.graceMs })
  const finished = Math.max(1, ledger.seen.finishedCount - finishedBefore)
  for (const [index, relay] of relays.entries()) {
    const perRecord = (count: 'requests' | 'httpRequests') =>
      Math.max(1, Math.round((relay[count] - before[index]![count]) / finished))
    relay.steps = perRecord('requests')
    relay.httpSteps = perRecord('httpRequests')
  }
  if (plan.done === undefined) ledger.learn(plan.mayFilter)
}

export function within({ plan }: Trial): string {
  return `within the timeout of ${plan.timeoutMs / 1000} s`
}
