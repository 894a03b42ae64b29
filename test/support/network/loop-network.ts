import type {
  Connection,
  ConnectionHandler,
  ConnectOptions,
  Listener,
  ListenOptions,
  Network,
} from '#src/runtime/ports.js'
import type { VirtualClock } from '../virtual-clock.js'
import { FakeTransport } from './fake-network.js'

const SHARED_BYTES = 65_536

/** Connects nodes in one process by host name, with latency. The test can cut links between them. */
export class LoopNetwork {
  readonly clock: VirtualClock
  latencyMs: () => number = () => 1
  readonly #hosts = new Map<string, Map<number, (connection: Connection) => void>>()
  readonly #ends = new Set<LoopEnd>()
  readonly #cut = new Set<string>()

  constructor(clock: VirtualClock) {
    this.clock = clock
  }

  /** The network port of a node. */
  of(host: string): Network {
    return {
      listen: (options, onConnection) => this.#listen(host, options, onConnection),
      connect: options => this.#connect(host, options),
      addressOf: name => Promise.resolve(name),
    }
  }

  /** Connects a client of the test to a node. */
  dial(host: string, port: number): FakeTransport {
    const onConnection = this.#hosts.get(host)?.get(port)
    if (onConnection === undefined) throw new Error(`nobody listens on ${host}:${port}`)
    const transport = new FakeTransport()
    onConnection(transport)
    return transport
  }

  /** Closes all connections and listeners of a node. */
  remove(host: string): void {
    this.#hosts.delete(host)
    for (const end of [...this.#ends]) if (end.host === host || end.peerHost === host) end.break()
  }

  /** Cuts the link between two nodes, or only its connections to a port. They stay open, as with lost packets. */
  cut(a: string, b: string, port: number | 'all' = 'all'): void {
    this.#cut.add(`${a} ${b} ${port}`)
    this.#cut.add(`${b} ${a} ${port}`)
  }

  /** Drops all further bytes of the open connections, like a firewall that has lost its state. New ones work. */
  silenceOpenConnections(): void {
    for (const end of this.#ends) end.isSilenced = true
  }

  heal(): void {
    this.#cut.clear()
    // What was held back is lost with its connections.
    for (const end of [...this.#ends]) {
      if (!end.hasLost) continue
      end.break()
      end.peer?.break()
    }
  }

  isCut(a: string, b: string, port: number): boolean {
    return this.#cut.has(`${a} ${b} all`) || this.#cut.has(`${a} ${b} ${port}`)
  }

  #listen(host: string, { port }: ListenOptions, onConnection: (connection: Connection) => void): Promise<Listener> {
    const ports = this.#hosts.get(host) ?? new Map<number, (connection: Connection) => void>()
    this.#hosts.set(host, ports)
    ports.set(port, onConnection)
    return Promise.resolve({ port, close: () => Promise.resolve(void ports.delete(port)) })
  }

  async #connect(from: string, { host, port, timeoutMs }: ConnectOptions): Promise<Connection> {
    const cut = this.isCut(from, host, port)
    await this.#wait(cut ? timeoutMs : this.latencyMs())
    const onConnection = this.#hosts.get(host)?.get(port)
    if (cut || onConnection === undefined) throw new Error(`cannot connect to ${host}:${port}`)
    const here = new LoopEnd(this, from, host, port)
    const there = new LoopEnd(this, host, from, port)
    here.peer = there
    there.peer = here
    this.#ends.add(here).add(there)
    onConnection(there)
    return here
  }

  #wait(ms: number): Promise<void> {
    return new Promise(resolve => this.clock.at(this.clock.now() + ms, resolve))
  }

  forget(end: LoopEnd): void {
    this.#ends.delete(end)
  }
}

/** One end of a connection between two nodes. */
class LoopEnd implements Connection {
  readonly remoteAddress = '127.0.0.1'
  readonly remotePort = 1
  readonly localPort = 1
  readonly bytesWaiting = 0
  readonly bytesLeaving = 0
  readonly host: string
  readonly peerHost: string
  peer: LoopEnd | null = null
  hasLost = false
  isSilenced = false
  readonly #network: LoopNetwork
  readonly #serverPort: number
  #handler: ConnectionHandler | null = null
  readonly #incoming: Buffer[] = []
  #isPaused = false
  #isClosed = false
  #lastAt = 0
  readonly #shared = Buffer.alloc(SHARED_BYTES)

  constructor(network: LoopNetwork, host: string, peerHost: string, serverPort: number) {
    this.#serverPort = serverPort
    this.#network = network
    this.host = host
    this.peerHost = peerHost
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler
    if (this.#isClosed) handler.onClose(null)
    else this.#deliver()
  }

  write(chunks: readonly Uint8Array[], done?: () => void): boolean {
    const bytes = Buffer.concat(chunks)
    done?.()
    const { peer } = this
    if (this.#isClosed || peer === null) return false
    if (this.isSilenced || this.#network.isCut(this.host, this.peerHost, this.#serverPort)) {
      this.hasLost = true
      return true
    }
    const { clock, latencyMs } = this.#network
    // Deliver in order, even if the latency changes.
    this.#lastAt = Math.max(this.#lastAt, clock.now() + latencyMs())
    clock.at(this.#lastAt, () => peer.#receive(bytes))
    return true
  }

  #receive(bytes: Buffer): void {
    if (this.#isClosed) return
    if (this.#network.isCut(this.host, this.peerHost, this.#serverPort)) {
      this.hasLost = true
      return
    }
    this.#incoming.push(bytes)
    this.#deliver()
  }

  #deliver(): void {
    const handler = this.#handler
    while (handler !== null && !this.#isPaused && !this.#isClosed && this.#incoming.length > 0) {
      const bytes = this.#incoming.shift()!
      const direct = handler.nextBuffer?.() ?? null
      const target = direct ?? this.#shared
      const length = Math.min(bytes.length, target.length)
      bytes.copy(target, 0, 0, length)
      if (length < bytes.length) this.#incoming.unshift(bytes.subarray(length))
      if (!handler.onData(target, 0, length)) this.#isPaused = true
      if (direct === null) this.#shared.fill(0xee, 0, length)
    }
  }

  resume(): void {
    this.#isPaused = false
    this.#network.clock.soon(() => this.#deliver())
  }

  end(): void {
    this.destroy()
  }

  destroy(): void {
    if (this.#isClosed) return
    this.#close()
    const { peer } = this
    const { clock, latencyMs } = this.#network
    // A cut link does not deliver the end of a connection either.
    if (peer !== null && !this.#network.isCut(this.host, this.peerHost, this.#serverPort)) {
      this.#lastAt = Math.max(this.#lastAt, clock.now() + latencyMs())
      clock.at(this.#lastAt, () => peer.break())
    } else if (peer !== null) peer.hasLost = true
  }

  /** Ends the connection without notifying the handler of this end. */
  break(): void {
    this.#close()
  }

  #close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#network.forget(this)
    this.#network.clock.soon(() => this.#handler?.onClose(null))
  }
}
