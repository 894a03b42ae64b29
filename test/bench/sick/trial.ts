/** The process of one trial. It runs in the namespace of the clients, and sends its outcome to its parent. */
import { setTimeout as pause } from 'node:timers/promises'
import { endAllProcesses } from '../../harness/process.js'
import { until } from '../../support/wait.js'
import { removeDirectory } from '../brokers.js'
import { findController, untilHealthy } from './admin.js'
import { Cluster } from './cluster.js'
import { FAULTS, VARIANTS } from './faults.js'
import { HARMLESS } from './harmless.js'
import { countChanges } from './metadata-changes.js'
import type { Outcome, Plan } from './plan.js'
import type { Fault } from './scene.js'
import { Workload } from './workload.js'

async function measure(plan: Plan, fault: Fault, cluster: Cluster): Promise<Outcome> {
  const workload = new Workload(cluster, plan)
  const isFlowing = () => workload.meter.hasProgressed(Date.now() - 1000)
  await cluster.start()
  await untilHealthy(cluster)
  await workload.start()
  await fault.prepare?.(cluster)
  await pause(plan.warmMs)
  await untilHealthy(cluster)
  await until(isFlowing, Boolean, { what: 'progress of all clients before the fault', pause: 50 })

  const controllerId = await findController(cluster)
  const victim = plan.victim === 'controller' ? controllerId : cluster.after(controllerId)
  const peers = cluster.ids.slice(0, -1).map(places => cluster.after(victim, places))
  const notes: string[] = []
  const startedAt = Date.now()
  const doctor = plan.runsDoctor ? pause(plan.faultMs / 3).then(() => cluster.runDoctor()) : null
  await fault.run({ cluster, workload, folder: plan.folder, victim, peers, notes, endsAt: startedAt + plan.faultMs })

  // The fault is healed just after this time. A client that resumes only because of that must not count as recovered.
  const healedAt = startedAt + plan.faultMs
  await pause(plan.afterMs)
  while (!isFlowing() && Date.now() < healedAt + plan.afterMsMax) await pause(100)
  const during = workload.meter.longest(startedAt, healedAt)
  const after = workload.meter.longest(healedAt, Date.now())
  for (const { name, isRunning } of [...cluster.programs.values(), ...workload.programs]) {
    if (!isRunning) notes.push(`**${name} has exited**`)
  }
  await workload.stop()

  const directories = cluster.ids.map(id => cluster.metadataDirectory(id))
  const changes = countChanges(directories, startedAt)
  const records = await workload.ledger.check(cluster).catch((error: Error) => {
    notes.push(`the records could not be read back: ${error.message.split('\n')[0]}`)
    return null
  })
  const pauses = { startedAt, healedAt, during, after }
  return { controllerId, victimId: victim, ...pauses, changes, records, notes, doctor: await doctor }
}

const plan = JSON.parse(process.argv[2]!) as Plan
for (const event of ['SIGINT', 'SIGTERM', 'SIGHUP', 'disconnect']) process.on(event, () => process.exit(1))
process.once('exit', () => {
  endAllProcesses()
  if (!plan.keepsFolder) removeDirectory(plan.folder)
})
const fault = { ...FAULTS, ...VARIANTS, ...HARMLESS }[plan.fault]!
const cluster = new Cluster(plan, fault)
const outcome = await measure(plan, fault, cluster).finally(() => cluster.stop())
process.send!(outcome, () => process.exit(0))
