/*
 * Keeps a rollout from stopping a pod while another one is down.
 *
 * Kubernetes replaces the outdated pods from the highest id downward, and waits until each new pod is ready. With the
 * policy Parallel, it ignores the pods that it has not reached yet. Here it would delete pod 1, and end the quorum:
 *
 *     pod 0          pod 1               pod 2
 *     down           ready, outdated     ready, replaced       <-- direction of the rollout
 *
 * A deleted pod can only delay its stop, so the check must come before the deletion. The Job before an upgrade checks
 * for the first pod. Each new pod checks for the next one, by staying unready.
 */
import { abridged } from '../../../runtime/text.js'
import { fetchReadiness, fetchRevisions, type Readiness, type Revisions } from './peers.js'
import { hostOf, idsBelow, PORTS, type Pod, type PodSettings } from './settings.js'

export interface PodState {
  /** The response to the pod's readiness probe; null if the pod does not respond. */
  readonly readiness: Readiness | null
  readonly isOutdated: boolean
}

/** Reads the revisions of this pod. The Job has those of the upgrade. */
export function ownRevisions(): Revisions {
  return { chart: process.env.POD_CHART_REVISION ?? '', kubernetes: process.env.POD_REVISION ?? '' }
}

/** Asks the first `count` pods for their states. A pod is outdated unless it shows the same revision as this one. */
export function surveyPods(pod: Pod, count: number, kind: keyof Revisions): Promise<PodState[]> {
  const [settings, own] = [pod.settings(), ownRevisions()[kind]]
  const token = pod.secret('auth', 'metrics-token')?.trim() ?? ''
  const survey = async (nodeId: number): Promise<PodState> => {
    const host = hostOf(settings, nodeId)
    const [readiness, revisions] = await Promise.all([
      fetchReadiness(host, PORTS.HTTP, '?in-sync'),
      fetchRevisions(host, PORTS.HTTP, token),
    ])
    return { readiness, isOutdated: revisions?.[kind] !== own }
  }
  return Promise.all(idsBelow(count).map(survey))
}

/** Explains why an upgrade must not begin. Without any ready pod, there is nothing to protect, and all may change. */
export function findUpgradeBlocker(settings: PodSettings, pods: readonly PodState[]): string | null {
  return pods.some(isReady) ? findBlocker(settings, pods) : null
}

/** Keeps a new pod unready until the rollout may go on to the pods with lower ids. */
export class RolloutPause {
  readonly #settings: () => PodSettings
  readonly #surveyLowerPods: () => Promise<readonly PodState[]>
  readonly #warn: (line: string) => void
  #answer: Promise<boolean> | null = null
  #warned = ''

  constructor(
    settings: () => PodSettings,
    surveyLowerPods: () => Promise<readonly PodState[]>,
    warn: (line: string) => void,
  ) {
    this.#settings = settings
    this.#surveyLowerPods = surveyLowerPods
    this.#warn = warn
  }

  /** Concurrent probes share one survey. The first false is final, because Kubernetes has then moved on. */
  isPaused(): Promise<boolean> {
    this.#answer ??= this.#check().then(
      isPaused => {
        if (isPaused) this.#answer = null
        return isPaused
      },
      error => {
        this.#answer = null
        throw error
      },
    )
    return this.#answer
  }

  async #check(): Promise<boolean> {
    const blocker = findBlocker(this.#settings(), await this.#surveyLowerPods())
    if (blocker === null) return false
    if (blocker !== this.#warned) this.#warn(`this pod stays unready to pause the rollout: ${blocker}`)
    this.#warned = blocker
    return true
  }
}

function findBlocker(settings: PodSettings, pods: readonly PodState[]): string | null {
  const { name, namespace, upgradeWhileDown } = settings
  const next = pods.findLastIndex(pod => pod.isOutdated && hasStarted(pod))
  const down = idsBelow(Math.max(next, 0)).filter(id => !isReady(pods[id]!))
  if (down.every(id => upgradeWhileDown.includes(id))) return null
  const names = down.map(id => `${name}-${id}`)
  return (
    `Kubernetes would stop ${name}-${next} while ${abridged(names)} ${down.length === 1 ? 'is' : 'are'} not ready. ` +
    `Repair that first, or accept an outage with helm upgrade --set 'upgradeWhileDown={${down}}'. ` +
    `If the new values are the repair, then run at once: kubectl -n ${namespace} delete pod ${names.join(' ')}`
  )
}

/** A pod that only pauses a rollout serves its clients and is in sync. */
function isReady({ readiness }: PodState): boolean {
  return readiness?.reasons.every(({ code }) => code === 'rollout-paused') ?? false
}

function hasStarted({ readiness }: PodState): boolean {
  return readiness?.reasons.every(({ code }) => code !== 'starting') ?? false
}
