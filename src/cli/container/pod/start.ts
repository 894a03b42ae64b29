/** `ottla pod place` and `ottla pod start`: the init container and the main container of a pod. */

import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { nodeDisk } from '#storage/system/node-disk.js'
import type { BrokerConfig } from '../../../config/broker-config.js'
import type { Logger } from '../../../runtime/ports.js'
import { json, type Route } from '../../../services/http/route.js'
import { startHttpServer } from '../../../services/http/server.js'
import type { PodMonitoring } from '../../../services/http/service.js'
import { loadConfig } from '../../node/load-config.js'
import { createLogger } from '../../node/logger.js'
import { listenForStop, runBroker, type StopRequests } from '../../node/start.js'
import { complain, say } from '../../output.js'
import { inspectVolumes, type Peers, tryToFormat } from './founding.js'
import { KeyStore } from './key-store.js'
import { writeCommandConfig, writeNodeOptions } from './node-options.js'
import { fetchReadiness, REVISIONS_PATH, type Readiness, withClient } from './peers.js'
import { apiOf, findPlacement, type PodPlacement, readPlacement, writePlacement } from './placement.js'
import { ownRevisions, RolloutPause, surveyPods } from './rollout.js'
import { hostOf, keyStoreOf, nodeIdOf, PORTS, type Pod } from './settings.js'

const ATTEMPT_PAUSE_MS = 1000
const KEY_STORE_CHECK_MS = 10_000

/** Waits until the pod's rack and external address are known, and stores them. Resolves with the exit status. */
export async function place(pod: Pod): Promise<number> {
  const { env } = process
  const nodeId = nodeIdOf(pod.settings(), env.POD_NAME)
  await repeat(listenForStop(), say, async () => {
    try {
      const placement = await findPlacement(pod.settings(), nodeId, env, apiOf(pod, env))
      writePlacement(pod, placement)
      return { isDone: true, line: JSON.stringify(placement) }
    } catch (error) {
      return { isDone: false, line: `waiting: ${(error as Error).message}` }
    }
  })
  return 0
}

/** Runs the node of a pod. Resolves with the exit status. */
export async function start(pod: Pod): Promise<number> {
  const stopRequests = listenForStop()
  const settings = pod.settings()
  const nodeId = nodeIdOf(settings, process.env.POD_NAME)
  const placement = readPlacement(pod)
  writeCommandConfig(pod, 'admin')
  writeCommandConfig(pod, 'node')
  const loaded = loadConfig(writeNodeOptions(pod, nodeId, placement), { override: {} })
  if (!loaded.ok) return complain(loaded.lines)
  const logging = await createLogger(settings.logLevel)
  const { logger } = logging
  for (const line of loaded.warnings) logger.warn({}, line)
  if (placement.warning && !loaded.config.get('broker.rack')) logger.warn({}, placement.warning)
  if (!settings.hasAuthority) followTlsSecret(pod, nodeId, placement, logger)
  else if (!(await waitForCertificate(pod, logger, stopRequests))) return 0
  if (!(await prepareVolumes(pod, loaded.config, logger, stopRequests))) return 0
  const seed = settings.hasSeed ? `${pod.mounts}/seed/seed.yaml` : undefined
  const podMonitoring = createPodMonitoring(pod, nodeId, logger)
  return runBroker(loaded.config, {}, logging, stopRequests, { seed, isImage: true, podMonitoring })
}

/** Copies the existing certificate to the key store, now and whenever its Secret changes. */
function followTlsSecret(pod: Pod, nodeId: number, placement: PodPlacement, logger: Logger): void {
  const keyStore = new KeyStore(pod, nodeId, placement)
  keyStore.refresh(Date.now())
  setInterval(() => {
    try {
      keyStore.refresh(Date.now())
    } catch (error) {
      logger.warn({}, `keeping the current certificate: ${(error as Error).message}`)
    }
  }, KEY_STORE_CHECK_MS).unref()
}

/** The issuer starts at the same time as the node. Resolves with false if the pod is stopped first. */
function waitForCertificate(pod: Pod, logger: Logger, stop: StopRequests): Promise<boolean> {
  const attempt = async (): Promise<Attempt> =>
    existsSync(keyStoreOf(pod))
      ? { isDone: true, line: 'the node has its certificate' }
      : { isDone: false, line: 'waiting for a certificate; if this lasts, read the log of the container "issuer"' }
  return repeat(stop, line => logger.info({}, line), attempt)
}

function createPodMonitoring(pod: Pod, nodeId: number, logger: Logger): PodMonitoring {
  const pause = new RolloutPause(
    () => pod.settings(),
    () => surveyPods(pod, nodeId, 'kubernetes'),
    line => logger.warn({}, line),
  )
  return {
    routes: [{ method: 'GET', path: REVISIONS_PATH, handle: () => json(ownRevisions()) }],
    isRolloutPaused: () => pause.isPaused(),
    reportMetrics: report => {
      const { backupIntervalSeconds } = pod.settings()
      if (backupIntervalSeconds) report('ottla_backup_expected_interval_seconds', backupIntervalSeconds)
    },
  }
}

/**
 * Waits until the node may start: it is not paused, and its volumes are formatted. Meanwhile, a temporary HTTP server
 * answers Kubernetes probes and tells node 0 whether the volumes are empty. Resolves with false if the pod is stopped
 * first.
 */
async function prepareVolumes(pod: Pod, config: BrokerConfig, logger: Logger, stop: StopRequests): Promise<boolean> {
  const { nodeId } = config.node
  const disk = nodeDisk()
  const isPaused = (): boolean => pod.settings().paused.includes(nodeId)
  if (!isPaused() && inspectVolumes(config, disk) === 'formatted') return true
  const readiness = (): Readiness => ({
    reasons: [{ code: 'starting', message: 'the pod has not started its node: see its log' }],
    ...(!isPaused() && inspectVolumes(config, disk) === 'empty' ? { emptyPod: hostOf(pod.settings(), nodeId) } : {}),
  })
  const routes: Route[] = [
    { method: 'GET', path: '/livez', isPublic: true, handle: () => json({ ok: true, reasons: [] }) },
    { method: 'GET', path: '/readyz', isPublic: true, handle: () => json({ ok: false, ...readiness() }, 503) },
  ]
  const server = await startHttpServer({ host: '', port: PORTS.HTTP, routes, logger })
  const attempt = async (): Promise<Attempt> => {
    if (isPaused()) return { isDone: false, line: `node ${nodeId} is listed in the value "paused", and does not start` }
    if (inspectVolumes(config, disk) === 'formatted') return { isDone: true, line: 'the pause has ended' }
    return tryToFormat(config, pod.settings().replicas, peersOf(pod), disk)
  }
  return repeat(stop, line => logger.info({}, line), attempt).finally(() => server.close())
}

function peersOf(pod: Pod): Peers {
  return {
    clusterId: () =>
      withClient(writeCommandConfig(pod, 'node'), async client => (await client.metadata([])).clusterId!),
    saysItIsEmpty: async nodeId => {
      const host = hostOf(pod.settings(), nodeId)
      return (await fetchReadiness(host, PORTS.HTTP))?.emptyPod === host
    },
  }
}

interface Attempt {
  readonly isDone: boolean
  readonly line: string
}

/** Repeats `attempt` until it is done, logging its message when that changes. Returns false on a stop request. */
async function repeat(stop: StopRequests, log: (line: string) => void, attempt: () => Promise<Attempt>) {
  let isStopped = false
  void stop.first.then(() => (isStopped = true))
  for (let logged = ''; !isStopped; await sleep(ATTEMPT_PAUSE_MS)) {
    const { isDone, line } = await attempt()
    if (line !== logged) log(line)
    logged = line
    if (isDone) return true
  }
  return false
}
