/** `ottla pod stop`: the preStop hook, which delays the stop of a node until the cluster can do without it. */

import { setTimeout as sleep } from 'node:timers/promises'
import { risksOfStopping } from '../../../kafka-client/admin/stop-survey.js'
import { complain } from '../../output.js'
import { fetchReadiness, isGone, type Readiness, withClient } from './peers.js'
import { nodeIdOf, PORTS, type Pod } from './settings.js'

/** A node that has been unready for this long may stop at once. The time is longer than a normal election. */
const UNREADY_MS_MAX = 20_000
const PAUSE_MS = 1000

export interface StopChecks {
  now(): number
  pause(): Promise<void>
  ownReadiness(): Promise<Readiness | null>
  /** Whether the headless Service has been deleted. */
  isUninstalled(): Promise<boolean>
  isSafe(): Promise<boolean>
}

/** Waits until stopping is safe, the node is not serving, or the chart is uninstalled. Returns false on timeout. */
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

/** Runs the hook and resolves with its exit status. Kubernetes shows a failure as an event, but still stops the pod. */
export async function stop(pod: Pod): Promise<number> {
  const settings = pod.settings()
  const { stopWaitSeconds } = settings
  const nodeId = nodeIdOf(settings, process.env.POD_NAME)
  // Accept downtime for partitions that have no spare replica, because no amount of waiting would protect them.
  const question = { stopping: [nodeId], acceptsDowntime: true }
  let obstacles: readonly string[] = []
  const isDone = await waitUntilSafe(stopWaitSeconds * 1000, {
    now: () => performance.now(),
    pause: () => sleep(PAUSE_MS),
    ownReadiness: () => fetchReadiness('127.0.0.1', PORTS.HTTP),
    // Look up the Service, not the pod: the pod's own name is in /etc/hosts, so it always resolves.
    isUninstalled: () => isGone(settings.domain),
    isSafe: async () => {
      obstacles = await withClient(`${pod.run}/node.properties`, client => risksOfStopping(client, question)).then(
        risks => risks.filter(({ mayPass }) => mayPass).map(({ message }) => message),
        (error: Error) => [error.message],
      )
      return obstacles.length === 0
    },
  })
  if (isDone || obstacles.length === 0) return 0
  return complain([`node ${nodeId} stops after ${stopWaitSeconds} s, although that is not safe`, ...obstacles])
}
