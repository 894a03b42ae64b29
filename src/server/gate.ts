import type { SecurityProtocol } from '../config/listeners.js'
import { Login } from '../request/login.js'
import type { OnceLog } from '../runtime/once-log.js'
import { pauseUntil } from '../runtime/pause.js'
import type { Clock, Connection, Millis } from '../runtime/ports.js'
import type { Principal } from '../security/principal.js'
import type { ListenerMechanisms } from '../security/sasl/mechanism.js'
import { anonymousSession } from '../security/session.js'
import type { ServerConnection } from './connection.js'
import { PendingLogins, pendingBytesMax } from './pending-logins.js'

export interface GateTls {
  accept(transport: Connection): Connection
  /** Maps a client certificate to a principal. Throws if no rule of `ssl.principal.mapping.rules` applies. */
  principalOf(certificate: Buffer | null): Principal
}

/** How the clients of a listener identify themselves. */
export interface ListenerSecurity {
  readonly protocol: SecurityProtocol
  readonly tls: GateTls | null
  readonly mechanisms: (() => ListenerMechanisms) | null
  /** `sasl.server.max.receive.size`. */
  readonly messageBytesMax: number
  /** `connection.failed.authentication.delay.ms`. */
  readonly failureDelayMs: Millis
  /** Called when a client that claims to be a node has logged in, or has failed to for the given reason. */
  readonly onNodeLogin?: (nodeId: number, connection: ServerConnection, refusal: string | null) => void
}

/** Authenticates a listener's connections through TLS and SASL, and assigns each its principal. */
export class Gate {
  readonly #security: ListenerSecurity
  readonly #clock: Clock
  readonly #log: OnceLog
  readonly #pending: PendingLogins<ServerConnection>

  constructor(security: ListenerSecurity, clock: Clock, log: OnceLog, budgetBytes: number) {
    this.#security = security
    this.#clock = clock
    this.#log = log
    const bytesMax = pendingBytesMax(budgetBytes, security.messageBytesMax)
    this.#pending = new PendingLogins(clock, bytesMax, (connection, why) => this.#close(connection, why))
  }

  get messageBytesMax(): number {
    return this.#security.messageBytesMax
  }

  transportOf(accepted: Connection): Connection {
    return this.#security.tls?.accept(accepted) ?? accepted
  }

  /** Starts the authentication of a connection. Call this before the connection starts to read. */
  enter(connection: ServerConnection): void {
    const { protocol, mechanisms, messageBytesMax } = this.#security
    connection.gate = this
    connection.session = anonymousSession(connection.clientAddress, protocol)
    this.#pending.add(connection)
    if (mechanisms === null) return
    connection.login = new Login({
      mechanisms,
      messageBytesMax,
      now: () => this.#clock.now(),
      wallTime: () => this.#clock.wallTime(),
      onSuccess: (principal, mechanism) => this.#pass(connection, principal, mechanism),
      onRefusal: reason => this.logFailure(connection, reason),
      onFailure: reason => this.#failLater(connection, reason),
    })
  }

  /** Authenticates a client by its certificate after the TLS handshake, unless the listener uses SASL. */
  onSecure(connection: ServerConnection, certificate: Buffer | null): void {
    if (connection.login !== null) return
    try {
      this.#pass(connection, this.#security.tls!.principalOf(certificate), null)
    } catch (error) {
      this.#close(connection, (error as Error).message)
    }
  }

  /** Counts memory that an unauthenticated connection will take. Exceeding the limit may close the connection. */
  charge(connection: ServerConnection, bytes: number): void {
    this.#pending.charge(connection, bytes)
  }

  /** Forgets a connection that was closed before it had authenticated. */
  onClosed(connection: ServerConnection, error: Error | null): void {
    this.#pending.remove(connection)
    // Do not log socket errors, which have a `code`: health checks cause them all the time.
    if (error !== null && !('code' in error)) this.logFailure(connection, error.message)
  }

  logFailure({ clientAddress: client, listenerName: listener }: ServerConnection, reason: string): void {
    this.#log.warn({ client, listener }, `authentication of client ${client} failed on listener ${listener}: ${reason}`)
  }

  #pass(connection: ServerConnection, principal: Principal, mechanism: string | null): void {
    this.#pending.remove(connection)
    const { clientAddress } = connection
    connection.session = { principal, clientAddress, securityProtocol: this.#security.protocol, mechanism }
    connection.gate = null
    this.#reportNodeLogin(connection, null)
  }

  #reportNodeLogin(connection: ServerConnection, refusal: string | null): void {
    const nodeId = connection.login?.nodeId ?? null
    if (nodeId !== null) this.#security.onNodeLogin?.(nodeId, connection, refusal)
  }

  async #failLater(connection: ServerConnection, reason: string): Promise<void> {
    this.logFailure(connection, reason)
    this.#reportNodeLogin(connection, reason)
    // Stop waiting if the connection closes. Otherwise the request would hold memory that no limit counts any more.
    const closed = new Promise<void>(resolve => connection.onceClosed(resolve))
    await pauseUntil(this.#clock, this.#clock.now() + this.#security.failureDelayMs, closed)
    connection.closeAfterResponses()
  }

  #close(connection: ServerConnection, reason: string): void {
    this.logFailure(connection, reason)
    connection.close()
  }
}
