import type { Connection, ConnectOptions, Listener, ListenOptions, Network } from '../../../runtime/ports.js'
import { MovableConnection } from './movable-connection.js'

/** The most connections that may wait for a restart to end. Further connections are closed. */
const WAITING_MAX = 10_000

type Accept = (connection: Connection) => void

interface Owner {
  readonly nodeId: number
  readonly isPlaintext: boolean
}

/** A listening port that outlives restarts. Its callbacks are replaced each time, so old brokers can be freed. */
interface Port extends Owner {
  options: ListenOptions
  /** The underlying listener; null while the port is still being opened. */
  listener: Listener | null
  /** Hands a connection to the node. It is null while the node is down. */
  accept: Accept | null
}

/**
 * Keeps the nodes' ports open during a restart, so that no other process takes them and no client is refused. While the
 * gate is shut, client connections wait for the restore to finish, but the nodes can connect to each other.
 */
export class RestartGate {
  /** The listening ports, in the order in which they were opened. */
  readonly #ports = new Set<Port>()
  readonly #waiting = new Map<Connection, Port>()
  /** The connections that nodes have opened during the restart, as 'localPort remotePort'. They may pass the gate. */
  readonly #ownConnections = new Set<string>()
  #isShut = false

  get isShut(): boolean {
    return this.#isShut
  }

  /** Wraps a node's network with the gate. With `isPlaintext`, the node's idle connections survive a restart. */
  networkOf(nodeId: number, network: Network, isPlaintext: boolean): Network {
    return {
      listen: (options, accept) => this.#listen(network, { nodeId, isPlaintext }, options, accept),
      connect: options => (this.#isShut ? this.#connect(network, options) : network.connect(options)),
      addressOf: host => network.addressOf(host),
      loadTls: network.loadTls,
    }
  }

  /** Begins to hold back client connections. Call it before the nodes are killed. */
  shut(): void {
    this.#isShut = true
  }

  /** Passes the waiting clients to their nodes, and closes the ports on which no restarted node listens. */
  async open(): Promise<void> {
    this.#isShut = false
    this.#ownConnections.clear()
    this.#admit()
    for (const connection of this.#waiting.keys()) connection.destroy()
    this.#waiting.clear()
    await Promise.all([...this.#ports].filter(({ accept }) => accept === null).map(port => this.#close(port)))
  }

  async #listen(network: Network, owner: Owner, options: ListenOptions, accept: Accept): Promise<Listener> {
    // Reuse the first matching port that was kept open. A node always opens its listeners in the same order, so each
    // listener on port 0 gets its previous port back.
    const isSame = (kept: Port): boolean =>
      kept.accept === null &&
      kept.nodeId === owner.nodeId &&
      kept.options.host === options.host &&
      [kept.options.port, kept.listener?.port].includes(options.port)
    const port: Port = [...this.#ports].find(isSame) ?? { ...owner, options, listener: null, accept }
    port.options = options
    port.accept = accept
    port.listener ??= await this.#openListener(network, port)
    this.#ports.add(port)
    this.#admit()
    return { port: port.listener.port, close: async () => (port.accept === accept ? this.#close(port) : undefined) }
  }

  #openListener(network: Network, port: Port): Promise<Listener> {
    const onAcceptError = (error: Error): void => port.options.onAcceptError?.(error)
    return network.listen({ ...port.options, onAcceptError }, connection => this.#onConnection(connection, port))
  }

  async #close(port: Port): Promise<void> {
    port.accept = null
    if (!this.#isShut && this.#ports.delete(port)) await port.listener?.close()
  }

  async #connect(network: Network, { tls, ...options }: ConnectOptions): Promise<Connection> {
    // Connect over plain TCP first, and register the connection as a node's own. Until then the gate holds it back like
    // a client's, so the TLS handshake would hang.
    const connection = await network.connect(options)
    if (this.#isShut) this.#ownConnections.add(`${connection.localPort} ${options.port}`)
    this.#admit()
    try {
      return (await tls?.connect(connection, options.host, options.timeoutMs)) ?? connection
    } catch (error) {
      connection.destroy()
      throw error
    }
  }

  #onConnection(accepted: Connection, port: Port): void {
    const keep = (idle: Connection): boolean => port.accept === null && this.#hold(idle, port)
    const connection = port.isPlaintext ? new MovableConnection(accepted, keep) : accepted
    if (this.#mayEnter(connection, port)) port.accept!(connection)
    else if (!this.#hold(connection, port)) connection.destroy()
  }

  #hold(connection: Connection, port: Port): boolean {
    if (!this.#isShut || this.#waiting.size >= WAITING_MAX) return false
    this.#waiting.set(connection, port)
    return true
  }

  #admit(): void {
    for (const [connection, port] of this.#waiting) {
      if (!this.#mayEnter(connection, port)) continue
      this.#waiting.delete(connection)
      port.accept!(connection)
    }
  }

  #mayEnter({ remotePort, localPort }: Connection, { accept }: Port): boolean {
    return accept !== null && (!this.#isShut || this.#ownConnections.has(`${remotePort} ${localPort}`))
  }
}
