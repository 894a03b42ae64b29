/** The process of one trial. It runs in the namespace of the clients, and sends its outcome to its parent. */
import { setTimeout as pause } from 'node:timers/promises'
import { until } from '../../support/wait.js'
import { findController, placePartition, untilHealthy } from './admin.js'
import { Cluster } from './cluster.js'
import { FAULTS, VARIANTS } from './faults.js'
import { HARMLESS } from './harmless.js'
import { countChanges } from './metadata-changes.js'
import type { Outcome, Plan } from './plan.js'
import type { Fault } from './scene.js'
import { receivePlan, sendOutcome } from './trial-process.js'
import { Workload } from './workload.js'

/** A longer pause in a healthy cluster means that the machine is too busy for exact figures. */
const HEALTHY_PAUSE_MS_MAX = 2000

/** Lets the clients run on the healthy cluster. Returns a note if they pause even there. */
async function warmUp(plan: Plan, cluster: Cluster, { meter }: Workload): Promise<string[]> {
  const startedAt = Date.now()
  await pause(plan.warmMs)
  await untilHealthy(cluster)
  const recently = Date.now() - 500
  await until(() => meter.hasProgressed(recently), Boolean, { what: 'progress before the fault', pause: 50 })

  const now = Date.now()
  const longestMs = Math.max(...Object.values(meter.longest(startedAt, now, now)).map(({ ms }) => ms))
  if (longestMs <= HEALTHY_PAUSE_MS_MAX) return []
  return [`a client paused for ${(longestMs / 1000).toFixed(1)} s before the fault, so the machine may be too busy`]
}

async function measure(plan: Plan, fault: Fault, cluster: Cluster): Promise<Outcome> {
  const workload = new Workload(cluster, plan)
  const isFlowing = () => workload.meter.hasProgressed(Date.now() - 1000)
  await cluster.start()
  await untilHealthy(cluster)
  await workload.start()
  await fault.prepare?.(cluster)
  const notes = await warmUp(plan, cluster, workload)

  const controllerId = await findController(cluster)
  const victim = plan.victim === 'controller' ? controllerId : cluster.after(controllerId)
  const peers = cluster.ids.slice(0, -1).map(places => cluster.after(victim, places))
  const startedAt = Date.now()
  const doctor = plan.runsDoctor ? pause(plan.faultMs / 3).then(() => cluster.runDoctor()) : null
  await fault.run({ cluster, workload, folder: plan.folder, victim, peers, notes, endsAt: startedAt + plan.faultMs })

  // The fault is healed just after this time. A client that resumes only because of that must not count as recovered.
  const healedAt = startedAt + plan.faultMs
  await pause(plan.afterMs)
  while (!isFlowing() && Date.now() < healedAt + plan.afterMsMax) await pause(100)
  const now = Date.now()
  const during = workload.meter.longest(startedAt, healedAt, now)
  const after = workload.meter.longest(healedAt, now, now)
  const isLed = (track: string) => placePartition(cluster, Number(track.split('-').at(-1)))[0] === victim
  const probe = {
    led: workload.meter.longest(startedAt, healedAt, now, isLed).probe!,
    followed: workload.meter.longest(startedAt, healedAt, now, track => !isLed(track)).probe!,
  }
  for (const { name, isRunning } of [...cluster.nodes.values(), ...workload.programs]) {
    if (!isRunning) notes.push(`**${name} has exited**`)
  }
  await workload.stop()

  const directories = cluster.ids.map(id => cluster.metadataDirectory(id))
  const changes = countChanges(directories, startedAt)
  const records = await workload.ledger.check(cluster).catch((error: Error) => {
    notes.push(`the records could not be read back: ${error.message.split('\n')[0]}`)
    return null
  })
  const pauses = { startedAt, healedAt, during, after, probe }
  return { controllerId, victimId: victim, ...pauses, changes, records, notes, doctor: await doctor }
}

const plan = receivePlan<Plan>()
const fault = { ...FAULTS, ...VARIANTS, ...HARMLESS }[plan.fault]!
const cluster = new Cluster(plan, fault)
const outcome = await measure(plan, fault, cluster).finally(() => cluster.stop())
sendOutcome(outcome)
