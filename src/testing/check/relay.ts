/**
 * A TCP relay between the consumer and one of its dependencies. It knows no protocol, and never looks at the bytes. A
 * *request* is whatever one read from the consumer returns. Requests can be delayed, held or cut; responses only pass.
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { now, startTimer } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import type { Dependency } from './dependency-address.js'
import type { Sink, SinkFault, SinkFaultOptions } from './sink.js'

const CONNECTIONS_MAX = 4096
/** We stop reading from a connection while this many of its bytes wait. */
const QUEUED_BYTES_MAX = 1024 * 1024
const SOCKET = { allowHalfOpen: true, noDelay: true }

export class Relay implements Sink {
  readonly dependency: Dependency
  readonly name: string
  steps = 1
  requests = 0
  /** True once a request has come from a consumer that had finished starting. */
  isUsed = false
  /** The delay of each request. It is 0 while the consumer starts. */
  latencyMs: Millis = 0
  /** The code of the latest error in connecting to the dependency. */
  connectError: string | null = null
  /** The environment variables that point the consumer at this relay. */
  variables: Readonly<Record<string, string>> = {}
  readonly #server = createServer(SOCKET, client => this.#accept(client))
  readonly #links = new Set<Link>()
  readonly #faults = new Set<(link: Link) => void>()
  #isFrozen = false

  constructor(dependency: Dependency) {
    this.dependency = dependency
    this.name = dependency.name
    this.#server.maxConnections = CONNECTIONS_MAX
  }

  async listen(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    // Keep the name localhost, because a TLS certificate may be valid only for that name.
    const host = this.dependency.address.host === 'localhost' ? 'localhost' : '127.0.0.1'
    this.variables = this.dependency.redirect({ host, port: (this.#server.address() as AddressInfo).port })
  }

  fault({ holdMs, skip = 0, isOutage, onAbandoned }: SinkFaultOptions): SinkFault {
    let passed = 0
    let held: Link | undefined
    const strike = (link: Link): void => {
      if (passed++ < skip) return
      fault.hits++
      if (!isOutage) this.#faults.delete(strike)
      if (holdMs === undefined) link.cut()
      else held = link
      held?.hold(holdMs!, onAbandoned)
    }
    const remove = (): void => {
      this.#faults.delete(strike)
      held?.hold(0)
      held = undefined
    }
    const fault = { hits: 0, remove }
    this.#faults.add(strike)
    return fault
  }

  /** While the consumer is frozen, its requests wait too. Otherwise they could finish a record that we examine. */
  freeze(isFrozen: boolean): void {
    this.#isFrozen = isFrozen
    for (const link of this.#links) link.deliver()
  }

  /** Cuts all connections, and drops the requests on their way, as a failure of the consumer's machine does. */
  cut(): void {
    for (const link of this.#links) link.cut()
  }

  close(): void {
    this.#server.close()
    this.cut()
  }

  #accept(client: Socket): void {
    const server = connect({ ...this.dependency.address, ...SOCKET })
    const link = new Link(client, server, () => this.#isFrozen)
    const onConnectError = ({ code }: NodeJS.ErrnoException): void => {
      this.connectError = code ?? 'error'
    }
    server.once('error', onConnectError).once('connect', () => server.off('error', onConnectError))
    this.#links.add(link)
    for (const socket of [client, server]) {
      socket.on('close', () => client.destroyed && server.destroyed && this.#links.delete(link))
    }
    client.on('data', (bytes: Buffer) => {
      this.requests++
      this.isUsed ||= this.latencyMs > 0
      for (const strike of this.#faults) strike(link)
      link.send(bytes, now() + this.latencyMs)
    })
  }
}

/** One connection of the consumer, with our connection to the dependency. */
class Link {
  readonly #client: Socket
  readonly #server: Socket
  readonly #isFrozen: () => boolean
  readonly #queue: { readonly bytes: Buffer; readonly dueAt: Millis }[] = []
  #queuedBytes = 0
  #heldUntil = 0
  #onAbandoned: (() => void) | undefined
  #cancelTimer = (): void => {}

  constructor(client: Socket, server: Socket, isFrozen: () => boolean) {
    this.#client = client
    this.#server = server
    this.#isFrozen = isFrozen
    for (const event of ['end', 'error']) client.on(event, () => now() < this.#heldUntil && this.#onAbandoned?.())
    client.on('error', () => this.cut()).on('end', () => this.deliver())
    server.on('error', () => this.cut()).on('drain', () => this.deliver())
    server.pipe(client)
  }

  send(bytes: Buffer, dueAt: Millis): void {
    this.#queue.push({ bytes, dueAt })
    this.#queuedBytes += bytes.length
    this.deliver()
  }

  hold(durationMs: Millis, onAbandoned?: () => void): void {
    this.#heldUntil = now() + durationMs
    this.#onAbandoned = onAbandoned
    this.deliver()
  }

  /** Passes on the requests that are due, in their order, and then the end of the connection. */
  deliver(): void {
    const server = this.#server
    this.#cancelTimer()
    if (server.destroyed) return
    while (this.#queue.length > 0 && !this.#isFrozen() && !server.writableNeedDrain) {
      const waitMs = Math.max(this.#queue[0]!.dueAt, this.#heldUntil) - now()
      if (waitMs > 0) {
        this.#cancelTimer = startTimer(Math.ceil(waitMs), () => this.deliver())
        break
      }
      const { bytes } = this.#queue.shift()!
      this.#queuedBytes -= bytes.length
      server.write(bytes)
    }
    if (this.#queue.length === 0 && this.#client.readableEnded) server.end()
    if (this.#queuedBytes > QUEUED_BYTES_MAX) this.#client.pause()
    else this.#client.resume()
  }

  cut(): void {
    this.#cancelTimer()
    this.#client.destroy()
    this.#server.destroy()
  }
}
