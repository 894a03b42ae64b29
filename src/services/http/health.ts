import type { Broker } from '../../broker/create-broker.js'
import type { NodeParts } from '../../broker/node-parts.js'
import { NO_LEADER } from '../../metadata/image.js'
import { isVoter, replicaKey } from '../../metadata/voters.js'

/** Why a node is not ready. The reason is public, so it must not contain names, paths or addresses. */
export interface HealthReason {
  readonly code:
    | 'starting'
    | 'stopping'
    | 'failed'
    | 'no-controller'
    | 'fenced'
    | 'disk-stalled'
    | 'catching-up'
    | 'rollout-paused'
  readonly message: string
}

const FAILED: HealthReason = { code: 'failed', message: 'the node cannot continue: see its log, then restart it' }
const STOPPING: HealthReason = { code: 'stopping', message: 'the node is shutting down' }
const NO_CONTROLLER: HealthReason = {
  code: 'no-controller',
  message: 'no active controller: start a majority of the controllers, and check that this node can reach them',
}
const FENCED: HealthReason = {
  code: 'fenced',
  message: 'the controller has fenced this broker: check its load and its connection to the controller',
}
const DISK_STALLED: HealthReason = {
  code: 'disk-stalled',
  message: 'a log directory has stalled: check its disk, which the log and the metrics of this node name',
}
export const ROLLOUT_PAUSED: HealthReason = {
  code: 'rollout-paused',
  message: 'the node is in sync, but the rollout must wait for another pod: see the log of this node',
}

export class HealthCheck {
  readonly #broker: () => Broker | null
  /** Health history per run of the node. A restart creates a new Broker, and so starts with an empty history. */
  readonly #runs = new WeakMap<Broker, { hasServed: boolean; hasFailed: boolean; wasInSync: boolean }>()
  /** The node has started and has applied its seed. */
  hasStarted = false

  constructor(broker: () => Broker | null) {
    this.#broker = broker
  }

  onStarted(): void {
    this.hasStarted = true
    const broker = this.#broker()
    if (broker !== null) this.#runOf(broker)
  }

  /** The reasons why the node is not alive. The list is empty unless a restart would help. */
  whyNotAlive(): readonly HealthReason[] {
    return this.whyNotReady().filter(reason => reason === FAILED)
  }

  whyNotReady(): readonly HealthReason[] {
    const broker = this.#broker()
    if (broker?.parts == null) return [starting('opening the log directories')]
    const { parts, isServing, nodeId } = broker
    const { hasServed, hasFailed } = this.#runOf(broker)
    const state = parts.broker?.lifecycle.state
    if (hasFailed) return [FAILED]
    if (state === 'stopping' || state === 'stopped' || (hasServed && !isServing)) return [STOPPING]
    const reasons: HealthReason[] = []
    if (!isServing) reasons.push(starting(stepOf(parts)))
    else if (!this.hasStarted) reasons.push(starting('applying the seed'))
    else if (state !== undefined && parts.image().cluster.broker(nodeId)?.fenced !== false) reasons.push(FENCED)
    if (parts.watches.isAnyStalled) reasons.push(DISK_STALLED)
    // A running broker-only node stays ready without a controller, because it can still serve its partitions.
    if (broker.activeControllerId === -1 && (!isServing || parts.controller !== null)) reasons.push(NO_CONTROLLER)
    return reasons
  }

  /**
   * Like `whyNotReady`, but the node must also have caught up once since it started. Later lag is ignored, because a
   * slow leader would otherwise make all its followers unready.
   */
  whyNotInSync(): readonly HealthReason[] {
    const reasons = this.whyNotReady()
    if (reasons.length > 0) return reasons
    const broker = this.#broker()!
    const run = this.#runOf(broker)
    const lag = run.wasInSync ? null : describeLag(broker.nodeId, broker.parts!)
    run.wasInSync = lag === null
    return lag === null ? [] : [{ code: 'catching-up', message: `the node is catching up: ${lag}` }]
  }

  #runOf(broker: Broker) {
    const run = this.#runs.get(broker) ?? { hasServed: false, hasFailed: false, wasInSync: false }
    if (!this.#runs.has(broker)) {
      this.#runs.set(broker, run)
      void broker.failed.then(() => (run.hasFailed = true))
    }
    run.hasServed ||= broker.isServing
    return run
  }
}

function describeLag(nodeId: number, { config, directories, image, quorum }: NodeParts): string | null {
  const own = replicaKey(nodeId, directories.metadata.metaProperties?.directoryId ?? undefined)
  const joins = config().get('controller.quorum.auto.join.enable') && config().node.roles.controller
  if (joins && quorum.kraftVersion > 0 && !isVoter(quorum.voters, own)) return 'it is not a voter yet'
  let behind = 0
  for (const { partitions } of image().topics.all()) {
    for (const { replicas, isr, addingReplicas, leader } of partitions) {
      // Ignore partitions without a leader to catch up with, and replicas that a reassignment is still adding.
      if (leader === NO_LEADER || addingReplicas.includes(nodeId)) continue
      if (replicas.includes(nodeId) && !isr.includes(nodeId)) behind++
    }
  }
  return behind === 0 ? null : `${behind} of its replicas ${behind === 1 ? 'is' : 'are'} not in sync`
}

function starting(step: string): HealthReason {
  return { code: 'starting', message: `the node is starting: ${step}` }
}

function stepOf({ broker }: NodeParts): string {
  if (broker?.lifecycle.state === 'registering') return 'registering with the controller'
  return broker === null || broker.lifecycle.state === 'idle' ? 'opening its listeners' : 'loading metadata and logs'
}
