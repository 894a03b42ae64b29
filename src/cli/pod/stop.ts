/** `ottla pod stop`: the preStop hook, which delays the stop of a node until the cluster can do without it. */
import { setTimeout as sleep } from 'node:timers/promises'
import { complain } from '../start.js'
import { runCommand } from './own-command.js'
import { isGone, type Readiness, readinessOf } from './peers.js'
import { hostOf, nodeIdOf, PORTS, type Pod } from './settings.js'

/** An election or a short fencing ends within this time. A node that is unready for longer serves nobody. */
const UNREADY_MS_MAX = 20_000
const PAUSE_MS = 1000

export interface StopChecks {
  now(): number
  pause(): Promise<void>
  ownReadiness(): Promise<Readiness | null>
  /** Whether the headless Service has been deleted. */
  isUninstalled(): Promise<boolean>
  /** Waits a few seconds for the cluster to become safe. */
  isSafe(): Promise<boolean>
}

/** Resolves with true when waiting longer is of no use, and with false if the time has run out. */
export async function waitUntilSafe(waitMs: number, checks: StopChecks): Promise<boolean> {
  const began = checks.now()
  for (let readyAt = began; checks.now() - began < waitMs; await checks.pause()) {
    const reasons = (await checks.ownReadiness())?.reasons
    if (reasons?.some(({ code }) => code === 'starting') || (await checks.isUninstalled())) return true
    if (reasons?.length === 0) readyAt = checks.now()
    if (checks.now() - readyAt >= UNREADY_MS_MAX || (await checks.isSafe())) return true
  }
  return false
}

/** Resolves with the exit status. Kubernetes stops the pod after any status, and shows a failure as an event. */
export async function stop(pod: Pod): Promise<number> {
  const settings = pod.settings()
  const { replicas, stopWaitSeconds } = settings
  const nodeId = nodeIdOf(settings, process.env.POD_NAME)
  // No other node will ever take over from a single one.
  if (replicas === 1 || stopWaitSeconds === 0) return 0
  const command = ['cluster', 'safe-to-stop', String(nodeId), '--wait', '5s', '--timeout', '5s']
  const isDone = await waitUntilSafe(stopWaitSeconds * 1000, {
    now: () => performance.now(),
    pause: () => sleep(PAUSE_MS),
    ownReadiness: () => readinessOf('127.0.0.1', PORTS.HTTP),
    isUninstalled: () => isGone(hostOf(settings, nodeId)),
    isSafe: async () => (await runCommand(command, `${pod.run}/node.properties`, 'ignore')) === 0,
  })
  if (isDone) return 0
  return complain([`node ${nodeId} stops although that was not safe for ${stopWaitSeconds} s`])
}
