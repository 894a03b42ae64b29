import type { ListenerKind } from '#protocol/schema.js'
import type { BufferPool } from '../runtime/buffer-pool.js'
import type { MemoryBudget } from '../runtime/memory-budget.js'
import { OnceLog } from '../runtime/once-log.js'
import type { Clock, Connection, Listener, Logger, Millis, Network, Timer } from '../runtime/ports.js'
import type { RequestBuffers } from '../runtime/request-buffers.js'
import type { Turn } from '../runtime/turn.js'
import type { ConnectionRates } from '../security/quota/connection-rates.js'
import {
  type ConnectionHost,
  type ConnectionLimits,
  type FrameHandler,
  PEEK_BYTES,
  ServerConnection,
  WIDE_BYTES,
} from './connection.js'
import {
  addressLimit,
  type ConnectionCountLimits,
  ConnectionCounts,
  type CountedConnection,
} from './connection-counts.js'
import { Gate, type ListenerSecurity } from './gate.js'
import { RateLimitedLog } from './rate-limited-log.js'

export interface ServerLimits extends ConnectionLimits, ConnectionCountLimits {
  /** `connections.max.idle.ms`; Infinity for never. */
  readonly idleMs: Millis
  /** `queued.max.request.bytes`; Infinity for no limit. */
  readonly queuedBytesMax: number
  /** The kind of listener that the node is not ready to serve. Its new connections wait without being read. */
  readonly closedTo?: ListenerKind | null
}

export interface ServerOptions {
  readonly network: Network
  readonly clock: Clock
  readonly logger: Logger
  readonly turn: Turn
  readonly pool: BufferPool
  /** Memory for requests and responses of all connections. */
  readonly budget: MemoryBudget
  readonly frames: FrameHandler
  readonly limits: ServerLimits
  readonly rates?: ConnectionRates
}

export interface ListenerOptions {
  /** The listener's name in the `listeners` option, such as 'PLAINTEXT'. */
  readonly name: string
  readonly kind: ListenerKind
  readonly host: string
  /** The port to listen on; 0 chooses a free port. */
  readonly port: number
  /** `socket.listen.backlog.size`. */
  readonly backlog: number
  /** The TLS and SASL settings; null for PLAINTEXT. */
  readonly security?: ListenerSecurity | null
}

/** Counts connections, and why they were closed. */
class ConnectionCounters {
  open = 0
  accepted = 0
  /** The number of connections closed because of `max.connections.per.ip`. */
  refusedByIp = 0
  /** The number of connections closed because of `max.connections`. */
  refusedByCount = 0
  closedIdle = 0
  /** The number of connections closed for holding memory without making progress while memory was short. */
  closedStalled = 0
  /** The number of connections closed because of an invalid request. */
  closedBad = 0
}

/** An accepted connection that waits because of `max.connections` or `max.connection.creation.rate`. */
interface WaitingConnection {
  readonly transport: Connection
  readonly options: ListenerOptions
}

/** The maximum number of waiting connections. */
const WAITING_MAX = 1000
/** The upper and lower bounds on the interval between checks for idle connections, in milliseconds. */
const SWEEP_MS_MAX = 5000
const SWEEP_MS_MIN = 50
/** Under memory pressure, a connection that holds memory is closed after this long without progress. */
const STALLED_MS = 10_000
/** The maximum number of log lines per second about refused connections. */
const REFUSALS_PER_SECOND = 5

/** Manages a node's listeners and their connections. A single timer detects idle connections. */
export class Server implements ConnectionHost {
  readonly pool: BufferPool
  readonly budget: MemoryBudget
  readonly buffers: RequestBuffers
  readonly clock: Clock
  readonly queued = { count: 0 }
  readonly turn: Turn
  /** The request handler. The web console wraps it while recording a request timeline. */
  frames: FrameHandler
  readonly peekBuffer = Buffer.allocUnsafeSlow(PEEK_BYTES)
  coarseNow: Millis = 0
  readonly counters = new ConnectionCounters()
  #limits: ServerLimits
  readonly #network: Network
  readonly #logger: Logger
  readonly #refusals: RateLimitedLog
  readonly #mistakes: OnceLog
  readonly #rates: ConnectionRates | null
  /** The authentication gate of each TLS or SASL listener, by listener name. */
  readonly #gates = new Map<string, Gate>()
  /** Connections over `connection_creation_rate`, and the timers that close them. */
  readonly #throttled = new Map<Connection, Timer>()
  #rateTimer: Timer | null = null
  #listeners: { readonly kind: ListenerKind; readonly listener: Listener }[] = []
  readonly #connections = new Set<ServerConnection>()
  readonly #counts = new ConnectionCounts()
  #waiting: WaitingConnection[] = []
  #nextId = 1
  #wideBuffer: Buffer | null = null
  #closing = false
  #sweepTimer: Timer | null = null

  #toFlush: ServerConnection[] = []
  #toResume: ServerConnection[] = []
  /** Request buffers to free once their records are written, and the memory charged for each. */
  #written: Buffer[] = []
  #writtenBytes: number[] = []

  constructor(options: ServerOptions) {
    this.#network = options.network
    this.clock = options.clock
    this.#logger = options.logger
    this.turn = options.turn
    this.pool = options.pool
    this.budget = options.budget
    this.buffers = options.budget.buffers
    this.buffers.queuedBytesMax = options.limits.queuedBytesMax
    this.frames = options.frames
    this.#limits = options.limits
    this.#refusals = new RateLimitedLog(options.clock, options.logger, REFUSALS_PER_SECOND)
    this.#mistakes = new OnceLog(options.clock, (fields, message) => this.#refusals.warn(fields, message))
    this.#rates = options.rates ?? null
    this.turn.add('response', () => this.#sendResponses())
    this.turn.add('input', () => this.#resumeConnections())
    this.#sweepLater()
  }

  get wideBuffer(): Buffer {
    return (this.#wideBuffer ??= Buffer.allocUnsafeSlow(WIDE_BYTES))
  }

  get limits(): ServerLimits {
    return this.#limits
  }

  /** Applies new limits to future connections. Immediately closes connections in excess of `connectionsMax`. */
  updateLimits(limits: ServerLimits): void {
    this.#limits = limits
    this.buffers.queuedBytesMax = limits.queuedBytesMax
    this.buffers.serve()
    this.#closeExcess('broker')
    this.#closeExcess('controller')
    this.#admitWaiting()
  }

  /** Opens a listener; resolves with its port. */
  async listen(options: ListenerOptions): Promise<number> {
    const { name, host, port, backlog, security = null } = options
    if (security !== null) this.#gates.set(name, new Gate(security, this.clock, this.#mistakes, this.budget.bytesMax))
    const onAcceptError = (error: Error): void => {
      this.#refusals.error({ listener: name }, `cannot accept a connection: ${error.message}`)
    }
    const addressed = { host, port, backlog, onAcceptError }
    const listener = await this.#network.listen(addressed, transport => this.#accept(transport, options))
    // If the server was closed during the await, it missed this listener, so close the listener here.
    if (this.#closing) await listener.close()
    else this.#listeners.push({ kind: options.kind, listener })
    return listener.port
  }

  connections(): IterableIterator<ServerConnection> {
    return this.#connections.values()
  }

  /** Closes the listeners of a kind. `end` ends each of their connections, by default at once. */
  async closeListeners(kind: ListenerKind, end = (connection: ServerConnection) => connection.close()): Promise<void> {
    const isMeant = (one: { readonly kind: ListenerKind }): boolean => one.kind === kind
    const listeners = this.#listeners.filter(isMeant)
    this.#listeners = this.#listeners.filter(one => !isMeant(one))
    const closed = Promise.all(listeners.map(({ listener }) => listener.close()))
    for (const { transport } of this.#waiting.filter(({ options }) => isMeant(options))) transport.destroy()
    this.#waiting = this.#waiting.filter(({ options }) => !isMeant(options))
    for (const connection of [...this.#connections]) if (connection.listenerKind === kind) end(connection)
    await closed
  }

  /** Stops listening and closes every connection. */
  async close(): Promise<void> {
    this.#closing = true
    this.#sweepTimer?.cancel()
    this.#rateTimer?.cancel()
    for (const transport of this.#throttled.keys()) this.#closeThrottled(transport)
    const listeners = this.#listeners.splice(0)
    await Promise.all(listeners.map(({ listener }) => listener.close()))
    for (const { transport } of this.#waiting) transport.destroy()
    this.#waiting = []
    for (const connection of [...this.#connections]) connection.close()
  }

  #accept(transport: Connection, options: ListenerOptions): void {
    this.counters.accepted++
    if (this.#closing) {
      transport.destroy()
      return
    }
    const counted = countedOf(transport, options)
    const throttleMs = this.#rates?.takeForAddress(counted.address) ?? 0
    if (throttleMs > 0) {
      this.#throttle(transport, throttleMs)
    } else if (this.#takePlace(transport, options)) {
      this.#admit(transport, options)
    } else if (!this.#counts.mayHave(counted, this.#limits)) {
      this.#refuseByIp(transport)
    } else if (this.#waiting.length < WAITING_MAX) {
      this.#waiting.push({ transport, options })
    } else {
      this.counters.refusedByCount++
      const { connectionsMax } = this.#limits
      this.#refusals.warn(
        { connections: connectionsMax },
        'closed a new connection: max.connections is reached, and too many connections wait',
      )
      transport.destroy()
    }
  }

  /** Returns whether a connection may start now, and if so counts it against `max.connection.creation.rate`. */
  #takePlace(transport: Connection, options: ListenerOptions): boolean {
    const { name, kind } = options
    const limits = this.#limits
    if (limits.closedTo === kind || !this.#counts.hasPlace(countedOf(transport, options), limits)) return false
    const waitMs = this.#rates?.takeForListener(name, name === limits.protectedListener ? null : kind) ?? 0
    if (waitMs === 0) return true
    this.#rateTimer ??= this.clock.at(this.clock.now() + waitMs, () => {
      this.#rateTimer = null
      this.#admitWaiting()
    })
    return false
  }

  /** Closes a connection after a delay, so that its client does not try again at once. */
  #throttle(transport: Connection, throttleMs: Millis): void {
    const client = transport.remoteAddress
    this.#mistakes.warn({ client }, `closing new connections of client ${client}: connection_creation_rate is reached`)
    const close = (): void => this.#closeThrottled(transport)
    if (this.#throttled.size >= WAITING_MAX) close()
    else this.#throttled.set(transport, this.clock.at(this.clock.now() + throttleMs, close))
  }

  #closeThrottled(transport: Connection): void {
    this.#throttled.get(transport)?.cancel()
    this.#throttled.delete(transport)
    transport.destroy()
  }

  #refuseByIp(transport: Connection): void {
    const client = transport.remoteAddress
    const allowed = addressLimit(this.#limits, client)
    this.counters.refusedByIp++
    this.#refusals.info({ client, allowed }, 'closed a new connection: max.connections.per.ip is reached')
    transport.destroy()
  }

  /** Starts to serve a connection, or closes it if its address has reached `max.connections.per.ip`. */
  #admit(transport: Connection, options: ListenerOptions): void {
    const counted = countedOf(transport, options)
    if (!this.#counts.mayHave(counted, this.#limits)) {
      this.#refuseByIp(transport)
      return
    }
    const gate = this.#gates.get(options.name)
    const secured = gate?.transportOf(transport) ?? transport
    const connection = new ServerConnection(this.#nextId++, secured, options.name, options.kind, this)
    gate?.enter(connection)
    this.#connections.add(connection)
    this.#counts.add(counted)
    this.counters.open = this.#connections.size
    secured.start(connection)
    this.#closeExcess(options.kind)
  }

  #admitWaiting(): void {
    if (this.#waiting.length === 0) return
    const left: WaitingConnection[] = []
    for (const one of this.#waiting.splice(0)) {
      const { transport, options } = one
      if (!this.#closing && this.#takePlace(transport, options)) this.#admit(transport, options)
      else left.push(one)
    }
    this.#waiting.unshift(...left)
  }

  /** If there are too many connections, closes those that have been idle longest, except connections of brokers. */
  #closeExcess(kind: ListenerKind): void {
    const excess = this.#counts.excess(kind, this.#limits)
    if (excess === 0) return
    // Connections that are already closing still count as excess, so subtract them from the number to close.
    let closing = 0
    let longestIdle: ServerConnection | null = null
    for (const connection of this.#connections) {
      if (!this.#mayMakeRoom(connection, kind)) continue
      if (connection.closed) closing++
      else if (longestIdle === null || connection.activity.lastActive < longestIdle.activity.lastActive)
        longestIdle = connection
    }
    const needed = excess - closing
    // Usually only one connection must be closed. Avoid sorting all connections in that case.
    if (needed === 1 && longestIdle !== null) this.#closeForRoom(longestIdle)
    if (needed <= 1) return
    const open = [...this.#connections].filter(each => !each.closed && this.#mayMakeRoom(each, kind))
    open.sort((a, b) => a.activity.lastActive - b.activity.lastActive)
    for (const connection of open.slice(0, needed)) this.#closeForRoom(connection)
  }

  #mayMakeRoom({ listenerKind, listenerName }: ServerConnection, kind: ListenerKind): boolean {
    return listenerKind === kind && listenerName !== this.#limits.protectedListener
  }

  #closeForRoom(connection: ServerConnection): void {
    this.counters.refusedByCount++
    this.#refusals.warn(
      { client: connection.clientAddress },
      'closed the connection that was idle longest: max.connections is reached',
    )
    connection.close()
  }

  flushLater(connection: ServerConnection): void {
    if (!connection.isFlushQueued) {
      connection.isFlushQueued = true
      this.#toFlush.push(connection)
    }
    this.turn.request()
  }

  resumeLater(connection: ServerConnection): void {
    if (!connection.isResumeQueued) {
      connection.isResumeQueued = true
      this.#toResume.push(connection)
    }
    this.turn.request()
  }

  releaseAfterWrites(frame: Buffer, requestBytes: number): void {
    this.#written.push(frame)
    this.#writtenBytes.push(requestBytes)
    this.turn.request()
  }

  /** Frees request buffers and sends the responses. Runs at the end of an event loop turn, after the log writes. */
  #sendResponses(): void {
    if (this.#written.length > 0) this.#releaseWritten()
    if (this.#toFlush.length === 0) return
    const toFlush = this.#toFlush
    this.#toFlush = []
    for (const connection of toFlush) {
      connection.isFlushQueued = false
      connection.responses.flush()
    }
  }

  #releaseWritten(): void {
    const written = this.#written
    const bytes = this.#writtenBytes
    this.#written = []
    this.#writtenBytes = []
    for (let i = 0; i < written.length; i++) {
      const frame = written[i]!
      const requestBytes = bytes[i]!
      if (requestBytes === 0) this.pool.giveCharged(frame, this.budget)
      else this.pool.giveCharged(frame, this.buffers, requestBytes)
    }
  }

  /** Resumes the paused connections whose requests may now start. It runs at the end of the turn. */
  #resumeConnections(): void {
    if (this.#toResume.length === 0) return
    const toResume = this.#toResume
    this.#toResume = []
    for (const connection of toResume) {
      connection.isResumeQueued = false
      connection.resume()
    }
  }

  onRefused(connection: ServerConnection, why: string, protocol: string | null): void {
    this.counters.closedBad++
    const { clientAddress: client, listenerName: listener } = connection
    if (protocol !== null) this.#warnOfProtocol(connection, protocol)
    else if (connection.gate !== null) connection.gate.logFailure(connection, why)
    else this.#refusals.info({ client, listener }, `closed a connection: ${why}`)
  }

  #warnOfProtocol(
    { clientAddress: client, listenerName: listener, session }: ServerConnection,
    protocol: string,
  ): void {
    const { securityProtocol } = session
    const advice = protocol === 'TLS' ? `set security.protocol=${securityProtocol} in the client` : 'check the port'
    const own = `Kafka ${securityProtocol.endsWith('SSL') ? 'with' : 'without'} TLS`
    const text = `client ${client} speaks ${protocol}, but listener ${listener} speaks ${own}: ${advice}`
    this.#mistakes.warn({ client, listener }, text)
  }

  onClosed(connection: ServerConnection, error: Error | null): void {
    if (!this.#connections.delete(connection)) return
    this.counters.open = this.#connections.size
    const { listenerKind: kind, listenerName: listener, clientAddress: address } = connection
    connection.gate?.onClosed(connection, error)
    this.#counts.remove({ kind, listener, address })
    if (error !== null) this.#logger.debug({ client: address, err: error }, 'a connection failed')
    this.#admitWaiting()
  }

  #sweepLater(): void {
    const { idleMs } = this.#limits
    const interval = Math.min(SWEEP_MS_MAX, Math.max(SWEEP_MS_MIN, idleMs / 4))
    // Until the next sweep, activity is stamped with that sweep's time, so no connection is closed as idle too early.
    this.coarseNow = this.clock.now() + interval
    this.#sweepTimer = this.clock.at(this.coarseNow, () => this.#sweep())
  }

  /** Closes idle connections. While memory is short, also closes connections that hold memory but make no progress. */
  #sweep(): void {
    const now = this.clock.now()
    const idleBefore = now - this.#limits.idleMs
    for (const connection of this.#connections) {
      connection.activity.check(connection.transport.bytesLeaving, connection.stalledBytes, this.coarseNow)
      if (connection.activity.lastActive >= idleBefore) continue
      if (connection.responses.pending > 0 && !connection.isRefused) continue
      this.counters.closedIdle++
      connection.close()
    }
    if (this.budget.isShort || this.buffers.isShort) this.#closeStalled(now)
    this.pool.trim()
    if (!this.#closing) this.#sweepLater()
  }

  /**
   * Frees memory by closing stalled connections, starting with those that hold the most. Connections that are waiting
   * for memory are closed last, because their clients may not be at fault.
   */
  #closeStalled(now: Millis): void {
    const stalled = [...this.#connections]
      .filter(({ activity, stalledBytes }) => activity.lastProgress < now - STALLED_MS && stalledBytes > 0)
      .sort(
        (a, b) =>
          Number(this.budget.isWaiting(a)) - Number(this.budget.isWaiting(b)) || b.stalledBytes - a.stalledBytes,
      )
    for (const connection of stalled) {
      if (!this.budget.isShort && !(this.buffers.isShort && connection.holdsRequestBuffer)) continue
      this.counters.closedStalled++
      this.#refusals.warn(
        { client: connection.clientAddress },
        'closed a slow connection: other connections wait for its memory',
      )
      connection.close()
    }
  }
}

function countedOf(
  { remoteAddress: address }: Connection,
  { kind, name: listener }: ListenerOptions,
): CountedConnection {
  return { kind, listener, address }
}
