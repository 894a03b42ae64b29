/** The process of one trial: a new cluster, the crowd, the load and one fault. */
import { writeFileSync } from 'node:fs'
import { setPriority } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { findController, requestTopic, SETUP_MS_MAX, untilHealthy } from '../../bench/sick/admin.js'
import { Cluster } from '../../bench/sick/cluster.js'
import { startBusyProcesses } from '../../bench/sick/harmless.js'
import { type Logs, readTopics } from '../../bench/sick/ledger.js'
import { countChanges } from '../../bench/sick/metadata-changes.js'
import { receivePlan, sendOutcome } from '../../bench/sick/trial-process.js'
import { eventually, until } from '../../support/wait.js'
import { Crowd } from './crowd.js'
import { FAULTS } from './faults.js'
import type { Outcome, Plan } from './plan.js'

/** Healing takes time, so it begins this long before the drawn end of a fault. */
const HEALING_MS = 80
const BETWEEN_TURNS_MS = 1500
/** A node may react to a fault just after its end, so the trial goes on for at least this long. */
const AFTER_MS_MIN = 1000
/** A client is dead if it has not resumed after this time, which exceeds the default request timeouts of 30 and 40 s. */
const RESUME_MS_MAX = 45_000
/** The time for which a partition may lack the last record that was written to it. */
const VISIBLE_MS_MAX = 15_000
const REJOIN_MS_MAX = 15_000
const BURST_RECORDS_PER_MEGABYTE = 100

/** The alerts of config/prometheus-alerts.yml that fire at once, and say that records were lost or damaged. */
const ALERT_METRICS = [
  'kafka_controller_controllerstats_uncleanleaderelections_total',
  'ottla_replica_repairs_total',
  'ottla_set_aside_bytes{.*kind="loss"',
  'ottla_set_aside_given_up_total',
]
const ALERT_SAMPLE = new RegExp(`^(${ALERT_METRICS.join('|')}).* (?!0$)\\S+$`, 'gm')

const plan = receivePlan<Plan>()
const { scenario } = plan
const { load } = scenario
const fault = FAULTS[scenario.fault]
const cluster = new Cluster(plan, {
  hasMetrics: true,
  // This saves each trial three seconds, and only affects the first rebalance, which ends before the fault.
  configs: ['group.initial.rebalance.delay.ms=0'],
  ...(fault.slowDisk && { slowDisk: scenario.hasOneDisk ? 'everything' : 'partitions' }),
})
const crowd = new Crowd(cluster, plan)
const { history } = crowd
const timeline = [{ at: Date.now(), what: 'the nodes start' }]
const note = (what: string) => timeline.push({ at: Date.now(), what })

function untilCrowd(what: string, isDone: () => boolean): Promise<unknown> {
  const read = () => {
    crowd.assertRunning()
    return isDone()
  }
  return until(read, Boolean, { what, pause: 10, timeoutMs: SETUP_MS_MAX })
}

/** Resolves when every client works, and the cluster is healthy. */
async function startCrowd(victim: number): Promise<void> {
  await Promise.all([crowd.start(cluster.after(victim, scenario.coordinatorPlace)), fault.prepare?.(cluster)])
  crowd.startSending()
  await untilCrowd('the first records of all clients', () => history.findBehind(0).length === 0)
  const { value } = crowd
  await untilCrowd('all clients to catch up', () => history.findBehind(value).length === 0)
  await untilHealthy(cluster)
  history.endWarmUp(value)
}

/** Brings the clients and the links into the state in which the fault finds them. */
async function prepareLoad(victim: number): Promise<void> {
  if (scenario.commitsInFault) {
    crowd.tell('hold')
    await untilCrowd('an open transaction', () => history.isHolding)
  }
  if (load.isIdle) {
    crowd.stopSending()
    // The followers' last fetches return meanwhile, and the next ones wait for records.
    await pause(700)
  }
  if (load.megabitsPerSecond) for (const id of cluster.ids) cluster.network.limitRate(id, load.megabitsPerSecond)
  if (load.burstMegabytes) {
    const count = load.burstMegabytes * BURST_RECORDS_PER_MEGABYTE
    note('the burst begins')
    crowd.tell(`burst ${victim - 1} ${count}`)
    await untilCrowd('the results of the burst', () => history.burstResults >= count)
  }
}

/** Asks the nodes in turn to create topics. Failures are not counted, because an admin client would retry. */
async function createTopics(partitions: number, signal: AbortSignal): Promise<void> {
  for (let index = 0; !signal.aborted; index++) {
    const request = requestTopic(cluster, cluster.after(1, index), `new-${index}`, partitions, {}, scenario.replicas)
    await Promise.all([Promise.race([request.catch(() => {}), pause(2000)]), pause(500)])
  }
}

/** Causes and heals the fault, and returns its real length. */
async function runFault(victim: number): Promise<number> {
  const peers = [cluster.after(victim), cluster.after(victim, 2)]
  const startedAt = Date.now()
  note(`FAULT on node ${victim}: ${fault.about}`)
  const endsAt = startedAt + scenario.faultMs - HEALING_MS
  const healed = fault.run({ cluster, folder: plan.folder, victim, peers, notes: [], endsAt })
  crowd.tell('commit')
  await healed
  note('HEALED')
  return Date.now() - startedAt
}

/** Returns the real length of the fault, or of its longest turn. */
async function runFaultUnderLoad(victim: number): Promise<number> {
  const creation = new AbortController()
  if (load.newPartitions) void createTopics(load.newPartitions, creation.signal)
  let faultMs = await runFault(victim)
  for (const places of scenario.fault === 'pause-in-turn' ? [1, 2] : []) {
    await pause(BETWEEN_TURNS_MS)
    faultMs = Math.max(faultMs, await runFault(cluster.after(victim, places)))
  }
  creation.abort()
  if (load.megabitsPerSecond) for (const id of cluster.ids) cluster.network.limitRate(id, null)
  return faultMs
}

/** Lets the clients go on until each has resumed. Returns those that have not. */
async function findDeadClients(): Promise<string[]> {
  const deadline = Date.now() + RESUME_MS_MAX
  crowd.startSending()
  await pause(AFTER_MS_MIN)
  const { value } = crowd
  while (history.findBehind(value).length > 0 && Date.now() < deadline) await pause(20)
  return history.findBehind(value)
}

function readSettledLogs(): Promise<Logs> {
  const deadline = Date.now() + VISIBLE_MS_MAX
  const read = () => eventually(() => readTopics(cluster, history.producers, true), 60_000)
  return until(read, logs => history.isVisibleIn(logs) || Date.now() > deadline, { pause: 300, timeoutMs: 120_000 })
}

async function readAlerts(): Promise<string[]> {
  const running = cluster.ids.filter(id => plan.kafka === null && cluster.nodes.get(id)!.isRunning)
  const read = async (id: number) =>
    ((await cluster.readMetrics(id)).match(ALERT_SAMPLE) ?? []).map(sample => `alert on node ${id}: ${sample}`)
  return (await Promise.all(running.map(read))).flat()
}

function writeTimeline(events: typeof timeline): void {
  const faultAt = timeline.find(({ what }) => what.startsWith('FAULT'))!.at
  const lines = events
    .toSorted((a, b) => a.at - b.at)
    .map(
      ({ at, what }) =>
        `${new Date(at).toISOString().slice(11, 23)} ${((at - faultAt) / 1000).toFixed(2).padStart(7)}  ${what}\n`,
    )
  writeFileSync(join(plan.folder, 'timeline.txt'), lines.join(''))
}

/** Gives this process the CPU first, so that it heals the fault on time. The nodes and clients are already running. */
function raisePriority(): void {
  try {
    setPriority(-10)
    writeFileSync('/proc/self/autogroup', '-10')
  } catch {
    // Not every kernel or container allows this. The outcome still has the real length of the fault.
  }
}

async function runScenario(): Promise<Outcome> {
  await cluster.start()
  await untilHealthy(cluster)
  const controllerId = await findController(cluster)
  const victim = cluster.after(controllerId, scenario.victimPlace)
  const healthyAt = Date.now()
  note(`the clients start; the active controller is node ${controllerId}`)
  const busy = load.isBusy ? startBusyProcesses(plan.folder) : []
  await startCrowd(victim)
  raisePriority()
  await prepareLoad(victim)
  const faultMs = await runFaultUnderLoad(victim)
  for (const program of busy) program.kill()

  const dead = await findDeadClients()
  await crowd.stop()
  note('the clients have stopped')
  const counts = history.count(await readSettledLogs())
  const changes = countChanges(
    cluster.ids.map(id => cluster.metadataDirectory(id)),
    healthyAt,
  )
  // A former leader sets its records aside only when it follows again.
  if (plan.kafka === null && changes.leaders > 0)
    await untilHealthy(cluster, REJOIN_MS_MAX).catch(() => note('an ISR is still incomplete'))
  const alerts = await readAlerts()
  for (const line of [...alerts, 'the records are counted']) note(line)
  writeTimeline([...timeline, ...history.events, ...changes.timeline])

  for (const client of dead) counts[`${client} dead`] = 1
  counts['nodes dead'] = [...cluster.nodes.values()].filter(({ isRunning }) => !isRunning).length
  counts['leader changes'] = changes.leaders
  counts.alerts = alerts.length
  return {
    counts: Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0)),
    acknowledged: history.acknowledged,
    isrChanges: changes.isrs,
    demotions: changes.demotions,
    fencings: changes.fencings,
    faultMs,
  }
}

sendOutcome(await runScenario().finally(() => cluster.stop()))
