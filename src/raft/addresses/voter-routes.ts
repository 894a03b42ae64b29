import { BackOff, doubling } from '../../base/back-off.js'
import { addressOn, endpointsOf, type ReplicaKey, sameAddress, type VoterSet } from '../../metadata/voters.js'
import { type Address, addressText } from '../../runtime/host-addresses.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import type { RaftConfig } from '../machine/raft-config.js'
import type { ProbeResult } from './voter-probe.js'

/** The exponential backoff between searches for a node's address. */
const BACK_OFF = doubling(100, 4000)
const ROUTES_MAX = 100

export interface RouteParts {
  readonly config: RaftConfig
  readonly clock: Clock
  readonly logger: Logger
  readonly voters: () => VoterSet
  readonly probe: (voter: ReplicaKey, address: Address) => Promise<ProbeResult>
}

interface Route {
  detour: Address | null
  /** Whether the node has answered at its listed address (`named`) since the last search for it began. */
  isDirect: boolean
  /** The earliest time of the next search for the voter's address; Infinity during a search. */
  searchAt: Millis
  readonly backOff: BackOff
}

/**
 * Finds voters whose address has changed. The raft machine calls a node at its listed address (`named`), from the
 * voter set or from the leader. Only a leader can correct the voter set, so elections must work with stale addresses.
 *
 * When a call fails, this class probes the voter's other configured addresses. An address at which the voter confirms
 * its identity becomes a *detour*. The detour ends when the machine names another address, or when the voter answers at
 * the listed one again. Routes do not affect safety, because each vote request names its receiver.
 */
export class VoterRoutes {
  readonly #parts: RouteParts
  /** The routes, by node id and the address that the machine uses for the node. */
  readonly #routes = new Map<string, Route>()

  constructor(parts: RouteParts) {
    this.#parts = parts
  }

  /** Returns the address to connect to: the node's listed address (`named`), unless the node was found elsewhere. */
  resolve(nodeId: number, named: Address): Address {
    return this.#routes.size === 0 ? named : (this.#routes.get(routeKey(nodeId, named))?.detour ?? named)
  }

  /** Lists where else the node might be reachable, besides its listed address (`named`). */
  alternatives(nodeId: number, named: Address): Address[] {
    const { staticVoters, bootstrapServers, listenerName } = this.#parts.config
    const withId = staticVoters.flatMap(voter => voter.endpoints)
    const all = [
      ...[staticVoters, this.#parts.voters()].flatMap(set => addressOn(endpointsOf(set, nodeId), listenerName) ?? []),
      ...bootstrapServers.filter(server => !withId.some(other => sameAddress(server, other))),
    ]
    return all.filter((one, at) => !sameAddress(one, named) && all.findIndex(two => sameAddress(one, two)) === at)
  }

  /** Records that the node has answered at its listed address (`named`), and stops using an alternative one. */
  confirm(nodeId: number, named: Address): void {
    const route = this.#routes.get(routeKey(nodeId, named))
    if (route === undefined) return
    route.detour = null
    route.isDirect = true
    route.backOff.reset()
  }

  /** Looks for a node by probing all its addresses in parallel. Does nothing during the backoff after a search. */
  async search(voter: ReplicaKey, named: Address): Promise<void> {
    const { clock, logger, probe } = this.#parts
    const key = routeKey(voter.id, named)
    const route = this.#routes.get(key) ?? {
      detour: null,
      isDirect: false,
      searchAt: 0,
      backOff: new BackOff(BACK_OFF),
    }
    const alternatives = route.searchAt > clock.now() ? [] : this.alternatives(voter.id, named)
    if (route.searchAt > clock.now() || (alternatives.length === 0 && route.detour === null)) return

    this.#routes.set(key, route)
    if (this.#routes.size > ROUTES_MAX) this.#routes.delete(this.#routes.keys().next().value!)
    const before = route.detour
    if (before !== null && !alternatives.some(address => sameAddress(address, before))) route.detour = null
    route.searchAt = Infinity
    route.isDirect = false

    const tryAddress = async (address: Address): Promise<void> => {
      if (!(await probe(voter, address)).isConfirmed) {
        if (sameAddress(route.detour, address)) route.detour = null
      } else if (address === named) this.confirm(voter.id, named)
      else if (!route.isDirect) route.detour ??= address
    }
    await Promise.all([named, ...alternatives].map(tryAddress))
    route.searchAt = clock.now() + route.backOff.next()

    if (route.detour === null || sameAddress(route.detour, before)) return
    const address = addressText(route.detour)
    logger.warn(
      { voterId: voter.id, address },
      `found voter ${voter.id} at ${address} instead of ${addressText(named)}`,
    )
  }
}

function routeKey(nodeId: number, named: Address): string {
  return `${nodeId}@${addressText(named)}`
}
