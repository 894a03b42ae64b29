import type { BrokerPorts } from '../../../broker/ports.js'
import type { QuorumVoter } from '../../../config/broker-config.js'
import type { RebalanceListener } from '../../../coordinator/group/group-turn.js'
import type { Clock } from '../../../runtime/ports.js'
import type { FrameHandler, ServerConnection } from '../../../server/connection.js'
import type { RequestTap } from '../../../server/dispatcher.js'
import { OPENING_APIS } from '../../../services/trace/client-apis.js'
import { readClientRequest } from '../../../services/trace/client-request.js'
import { TraceLog } from '../../../services/trace/trace-log.js'
import type { Trace, TraceControls, TraceOptions } from '../../../services/trace/trace-types.js'
import { FaultList } from './fault-list.js'
import { parseFaultRule } from './fault-rule.js'
import type { Fault, FaultControls, FaultOptions } from './fault-types.js'
import { NetworkCuts } from './network-cuts.js'
import { NodeAddresses } from './node-addresses.js'
import { checkOptions, FILTER_OPTIONS, parseRequestFilter } from './request-filter.js'
import { type RequestWatcher, type TapParts, TappedConnection } from './tapped-connection.js'
import { TransientErrors } from './transient-errors.js'

/** A cluster's faults, network cuts and trace. They hook into each node's `BrokerPorts`, and survive restarts. */
export class Traffic implements FaultControls, TraceControls {
  readonly #clock: Clock
  readonly #nodeIds = new Set<number>()
  readonly #faults = new FaultList()
  readonly #transientErrors: TransientErrors | null
  readonly #addresses = new NodeAddresses()
  readonly cuts = new NetworkCuts(this.#addresses)
  readonly #trace: TraceLog
  readonly #watchers = new Set<RequestWatcher>()

  /** `clock` must run in real time. It is used for delays and durations. */
  constructor(clock: Clock, hasTransientErrors = false) {
    this.#clock = clock
    this.#transientErrors = hasTransientErrors ? new TransientErrors() : null
    this.#trace = new TraceLog(clock)
  }

  /** Adds fault injection, network cuts and tracing to a node. `voters` is its `controller.quorum.voters`. */
  portsOf(nodeId: number, ports: BrokerPorts, voters: readonly QuorumVoter[] = []): BrokerPorts {
    this.#nodeIds.add(nodeId)
    const trace = this.#trace
    const wallTime = () => ports.clock.wallTime()
    const tap: RequestTap = node => {
      this.#addresses.onNode(nodeId, node.image, voters)
      trace.topicNames.setImage(nodeId, node.image)
      const shared = { faults: this.#faults, watchers: this.#watchers, clock: this.#clock }
      return tappedFrames(nodeId, { ...node, ...shared, transientErrors: this.#transientErrors, trace, wallTime })
    }
    const onRebalance: RebalanceListener = ({ groupId, epoch, reason }) =>
      trace.addRebalance({ timestamp: wallTime(), nodeId, group: groupId, generation: epoch, reason })
    return { ...ports, tap, onRebalance, network: this.cuts.networkOf(nodeId, ports.network, ports.clock) }
  }

  fault(options: FaultOptions): Fault {
    return this.#faults.add(parseFaultRule(options, this.#nodeIds))
  }

  /** Calls `watcher` for each client request. Returns a function that stops the calls. */
  watch(watcher: RequestWatcher): () => void {
    this.#watchers.add(watcher)
    return () => this.#watchers.delete(watcher)
  }

  trace(options: TraceOptions = {}): Trace {
    return this.#trace.read(parseRequestFilter('trace', checkOptions('trace', options, FILTER_OPTIONS), this.#nodeIds))
  }

  /** Clears all faults, network cuts and the trace. Call it before stopping nodes, as a cut keeps sockets open. */
  reset(): void {
    this.#faults.clear()
    this.#transientErrors?.reset()
    this.cuts.heal()
    this.#trace.clear()
  }
}

/** Passes the requests of clients to a `TappedConnection`, and all others to the dispatcher. */
function tappedFrames(nodeId: number, parts: TapParts): FrameHandler {
  const { frames } = parts
  const connections = new WeakMap<ServerConnection, TappedConnection>()
  return {
    orderOf: (kind, apiKey) => frames.orderOf(kind, apiKey),
    onFrame: (connection, buffer, start, end) => {
      const { listenerKind, login, gate } = connection
      const frame = buffer.subarray(start, end)
      const mayBeClient = listenerKind === 'broker' && !login?.expectsBareMessage
      const request = mayBeClient ? readClientRequest(nodeId, frame) : null
      if (request !== null && (gate === null || OPENING_APIS.has(request.api.name))) {
        if (!connections.has(connection)) connections.set(connection, new TappedConnection(connection, parts))
        connections.get(connection)!.onRequest(request, frame)
      } else if (!connections.get(connection)?.isSilent) frames.onFrame(connection, buffer, start, end)
    },
  }
}
