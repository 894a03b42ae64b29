import type { Clock, Connection, ConnectOptions, Network, TlsEngine } from '../../../runtime/ports.js'
import { CuttableConnection, type Link } from './cuttable-connection.js'
import type { NodeAddresses } from './node-addresses.js'
import { knownNodeId } from './request-filter.js'

/**
 * Simulates network partitions between nodes. A cut acts like dropped packets: open connections go silent, new ones
 * time out, and after `heal` the open ones continue. Only outgoing connections are intercepted, so if nodes run in
 * different processes, each process must be told of the cut.
 */
export class NetworkCuts {
  readonly #addresses: NodeAddresses
  /** The cut links as 'from to', with one entry for each direction. */
  readonly #cuts = new Set<string>()
  readonly #waiting = new Set<() => void>()

  constructor(addresses: NodeAddresses) {
    this.#addresses = addresses
  }

  /** Cuts all links between different sides. If the sides are invalid, it throws and cuts nothing. */
  cut(sides: readonly unknown[]): void {
    if (sides.length < 2 || sides.some(side => !Array.isArray(side) || side.length === 0)) {
      throw new TypeError('partition: pass at least two lists of node ids, such as partition([1], [2, 3])')
    }
    const nodeIds = this.#addresses.nodeIds()
    const sideOf = new Map<number, number>()
    for (const [index, side] of sides.entries()) {
      for (const given of side as unknown[]) {
        const nodeId = knownNodeId('partition', given, nodeIds)
        if ((sideOf.get(nodeId) ?? index) !== index) throw new RangeError(`partition: node ${nodeId} is on two sides`)
        sideOf.set(nodeId, index)
      }
    }
    for (const [from, one] of sideOf) {
      for (const [to, other] of sideOf) if (one !== other) this.#cuts.add(`${from} ${to}`)
    }
  }

  heal(): void {
    this.#cuts.clear()
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const proceed of waiting) proceed()
  }

  /** Wraps a node's network so that its outgoing connections obey the cuts. */
  networkOf(nodeId: number, network: Network, clock: Clock): Network {
    const { loadTls } = network
    return {
      addressOf: host => network.addressOf(host),
      listen: async (options, onConnection) => {
        const listener = await network.listen(options, onConnection)
        this.#addresses.onListen(nodeId, listener.port)
        return listener
      },
      connect: async options => {
        const link: Link = {
          isCut: () => this.#cuts.size > 0 && this.#cuts.has(`${nodeId} ${this.#addresses.nodeAt(options)}`),
          onceHealed: proceed => this.#waiting.add(proceed),
          clock,
        }
        if (link.isCut()) await this.#untilHealed(options, clock)
        return new CuttableConnection(await network.connect(options), link)
      },
      loadTls: loadTls && (async () => belowCuts(await loadTls())),
    }
  }

  #untilHealed({ host, port, timeoutMs }: ConnectOptions, clock: Clock): Promise<void> {
    return new Promise((resolve, reject) => {
      const proceed = (): void => {
        timer.cancel()
        resolve()
      }
      const timer = clock.at(clock.now() + timeoutMs, () => {
        this.#waiting.delete(proceed)
        reject(new Error(`cannot connect to ${host}:${port}: no response within ${timeoutMs} ms`))
      })
      this.#waiting.add(proceed)
    })
  }
}

/**
 * Wraps a TLS engine so that network cuts also affect TLS connections. TLS takes over the raw socket and bypasses the
 * plain connection's wrapper, so the TLS connection needs its own wrapper.
 */
function belowCuts(engine: TlsEngine): TlsEngine {
  return {
    cipherSuites: engine.cipherSuites,
    createContext: settings => {
      const context = engine.createContext(settings)
      return {
        accept: connection => context.accept(connection),
        connect: async (plain, host, timeoutMs): Promise<Connection> =>
          plain instanceof CuttableConnection
            ? new CuttableConnection(await context.connect(plain.inner, host, timeoutMs), plain.link)
            : context.connect(plain, host, timeoutMs),
      }
    },
  }
}
