/** Each trial has a process of its own, which runs in the namespace of the clients and reports to its parent. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { succeeds, systemPackages } from '../../compat/cache.js'
import { endAllProcesses, environmentOf } from '../../harness/process.js'
import { removeDirectory } from '../brokers.js'
import { CLIENT_HOST, PrivateNetwork, whyNoNamespaces } from './network.js'
import type { ClusterPlan } from './plan.js'

export async function installNetworkTools(): Promise<void> {
  const why = whyNoNamespaces()
  assert.ok(why === null, why!)
  await systemPackages([
    { packages: ['nftables'], present: () => succeeds('nft', ['--version']) },
    { packages: ['iproute2'], present: () => succeeds('ip', ['-V']) },
  ])
}

/**
 * Creates the network, and runs the script of a trial in it. Returns null if the trial has failed. The trial stops its
 * processes by itself when this process ends.
 */
export async function runTrial<Outcome>(script: URL, plan: ClusterPlan): Promise<Outcome | null> {
  const network = new PrivateNetwork(plan.network)
  const remove = () => network.remove()
  process.once('exit', remove)
  network.create(plan.nodes)

  const [file, ...args] = network.inside(CLIENT_HOST, [process.execPath, fileURLToPath(script), JSON.stringify(plan)])
  const env = environmentOf(process.execPath, {})
  // Linux may divide the CPU among sessions, so the trial gets its own session, as each node does.
  const child = spawn(file!, args, { stdio: ['ignore', 2, 2, 'ipc'], env, detached: true })
  let outcome: Outcome | null = null
  child.once('message', message => {
    outcome = message as Outcome
  })
  await once(child, 'close')

  process.off('exit', remove)
  remove()
  return outcome
}

/** Returns the plan in the process of a trial, and makes that process clean up when it or its parent ends. */
export function receivePlan<Plan extends ClusterPlan>(): Plan {
  const plan = JSON.parse(process.argv[2]!) as Plan
  for (const event of ['SIGINT', 'SIGTERM', 'SIGHUP', 'disconnect']) process.on(event, () => process.exit(1))
  let hasFailed = false
  process.on('uncaughtExceptionMonitor', () => (hasFailed = true))
  process.once('exit', () => {
    endAllProcesses()
    if (!plan.keepsFolder && !hasFailed) removeDirectory(plan.folder)
  })
  return plan
}

/** Ends the process of a trial. */
export function sendOutcome(outcome: object): void {
  process.send!(outcome, () => process.exit(0))
}
