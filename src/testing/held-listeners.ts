import type { Connection, Listener, ListenOptions, Network } from '../runtime/ports.js'

const HOST = '127.0.0.1'
const BACKLOG = 128
/** The most connections that may wait at a reserved port until its node starts. */
const WAITING_MAX = 100

interface HeldPort {
  readonly listener: Listener
  readonly waiting: Connection[]
  take: ((connection: Connection) => void) | null
}

/**
 * A network with reserved ports. The nodes of a cluster must know each other's ports before they start, and no other
 * process may take these ports. `listen` on a reserved port takes over the open listener.
 */
export class HeldListeners implements Network {
  readonly #network: Network
  readonly #held = new Map<number, HeldPort>()

  constructor(network: Network) {
    this.#network = network
  }

  /** Reserves a port; 0 for any free port. Returns its number. Throws Error if the port is in use. */
  async hold(port = 0): Promise<number> {
    const waiting: Connection[] = []
    const onConnection = (connection: Connection): void => {
      if (held.take !== null) held.take(connection)
      else if (waiting.length < WAITING_MAX) waiting.push(connection)
      else connection.destroy()
    }
    const listener = await this.#network.listen({ host: HOST, port, backlog: BACKLOG }, onConnection)
    const held: HeldPort = { listener, waiting, take: null }
    this.#held.set(listener.port, held)
    return listener.port
  }

  listen(options: ListenOptions, onConnection: (connection: Connection) => void): Promise<Listener> {
    const held = this.#held.get(options.port)
    if (held === undefined) return this.#network.listen(options, onConnection)
    this.#held.delete(options.port)
    held.take = onConnection
    for (const connection of held.waiting.splice(0)) onConnection(connection)
    return Promise.resolve(held.listener)
  }

  connect: Network['connect'] = options => this.#network.connect(options)

  get loadTls(): Network['loadTls'] {
    return this.#network.loadTls
  }

  addressOf: Network['addressOf'] = host => this.#network.addressOf(host)

  /** Closes the given reserved ports, or all if none is given. Ports that a node has taken over stay open. */
  async release(...ports: readonly number[]): Promise<void> {
    const held = [...this.#held].filter(([port]) => ports.length === 0 || ports.includes(port))
    for (const [port, { waiting }] of held) {
      this.#held.delete(port)
      for (const connection of waiting) connection.destroy()
    }
    await Promise.all(held.map(([, { listener }]) => listener.close()))
  }
}
