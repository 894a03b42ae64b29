import { isActiveBroker } from '../controller/cluster-view.js'
import type { MetadataSubscriber } from '../metadata/delta.js'
import type { MetadataImage } from '../metadata/image.js'
import { pauseUntil } from '../runtime/pause.js'
import type { Clock, Millis } from '../runtime/ports.js'
import type { Server } from '../server/server.js'

/** How long a stopping broker waits for an active controller. This is long enough for an election. */
const NO_CONTROLLER_MS_MAX = 1000
/** How long a stopping broker waits if most controllers are down. This is long enough for a quick restart. */
const NO_QUORUM_MS_MAX = 250
/** How long a stopping controller waits for other brokers to finish their shutdown. */
const OTHER_BROKERS_MS_MAX = 2000
const CHECK_INTERVAL_MS = 50
const OTHER_BROKERS_CHECK_INTERVAL_MS = 10

export interface ControlledShutdownParts {
  readonly nodeId: number
  readonly clock: Clock
  readonly image: () => MetadataImage
  readonly hasController: () => boolean
  /** Whether most voters are down, so that no controller can complete the shutdown. */
  readonly isQuorumGone: () => boolean
}

/** Resolves when the controlled shutdown is complete, or when no controller is there to complete it. Never rejects. */
export async function waitForControlledShutdown(
  parts: ControlledShutdownParts,
  shutdown: Promise<unknown>,
): Promise<void> {
  const { clock, hasController, isQuorumGone } = parts
  let isDone = false
  const done = shutdown.then(
    () => void (isDone = true),
    () => void (isDone = true),
  )
  let lostAt: Millis | null = null
  let goneAt: Millis | null = null
  while (!isDone) {
    const now = clock.now()
    goneAt = isQuorumGone() ? (goneAt ?? now) : null
    lostAt = hasController() ? null : (lostAt ?? now)
    if (goneAt !== null && now - goneAt >= NO_QUORUM_MS_MAX) return
    if (lostAt !== null && now - lostAt >= NO_CONTROLLER_MS_MAX) return
    await pauseUntil(clock, now + CHECK_INTERVAL_MS, done)
  }
}

/**
 * Resolves when no other broker is in controlled shutdown. If all nodes stop at once, the quorum must stay available
 * until the last broker has completed its controlled shutdown.
 */
export async function waitForOtherBrokers(parts: ControlledShutdownParts): Promise<void> {
  const { clock, hasController, isQuorumGone } = parts
  const end = clock.now() + OTHER_BROKERS_MS_MAX
  while (isAnotherStopping(parts) && hasController() && !isQuorumGone()) {
    const now = clock.now()
    if (now >= end) return
    await pauseUntil(clock, Math.min(end, now + OTHER_BROKERS_CHECK_INTERVAL_MS))
  }
}

/**
 * Closes the broker listeners of a stopping node as soon as no broker is left to lead. It must be called before the
 * replicas and coordinators give up their partitions.
 *
 * Until its controlled shutdown is complete, the broker would otherwise tell clients to look for other leaders and
 * coordinators, and then that there are none. Clients recover from a closed connection, but not always from that:
 *
 * - kafkajs rejoins its group, and stops for good if its FindCoordinator fails.
 * - librdkafka before 2.8 forgets the leader and keeps its epoch. If the node comes back empty, the client takes every
 *   new leader for outdated.
 *
 * Requests in progress get their responses, because a producer would send an unanswered batch again. The exception is
 * a request that waits for a coordinator, whose response would be NOT_COORDINATOR.
 */
export function closeWithoutLeaders(
  server: Pick<Server, 'closeListeners'>,
  isLeaving: () => boolean,
): MetadataSubscriber {
  return {
    name: 'last broker',
    onMetadata: (_, { cluster }) => {
      if (!isLeaving() || [...cluster.brokers.keys()].some(id => isActiveBroker(cluster, id))) return
      void server.closeListeners('broker', one => (one.redirects.size === 0 ? one.closeAfterResponses() : one.close()))
    },
  }
}

function isAnotherStopping({ nodeId, image }: ControlledShutdownParts): boolean {
  for (const broker of image().cluster.brokers.values()) {
    if (broker.id !== nodeId && broker.inControlledShutdown && !broker.fenced) return true
  }
  return false
}
