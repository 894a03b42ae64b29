/**
 * A TCP relay between the consumer and one of its dependencies. A *request* is whatever one read from the consumer
 * returns. Requests can be delayed, held or cut, and those of HTTP/1 can be answered with 503. Responses only pass.
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { now, startTimer } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import type { Dependency } from './dependency-address.js'
import { errorStatusOf, methodOf, REQUEST_BYTES_MAX, unavailable } from './http.js'
import type { Endpoint } from './libpq-address.js'
import type { Sink, SinkFault, SinkFaultOptions } from './sink.js'

const CONNECTIONS_MAX = 4096
/** We stop reading from a connection while this many of its bytes wait. */
const QUEUED_BYTES_MAX = 1024 * 1024
/** If a dependency has several servers, we wait this long for each to accept a connection. */
const PROBE_MS = 2000
/** After a 503, we discard the rest of the request. The client has this long to close the connection. */
const LINGER_MS = 5000
const SOCKET = { allowHalfOpen: true, noDelay: true }

/** Called if the dependency itself answers with an error status. `request` is the start of the request. */
type OnErrorStatus = (status: number, request: string) => void

export class Relay implements Sink {
  readonly name: string
  /** The server to which the relay connects. */
  endpoint: Endpoint
  steps = 1
  requests = 0
  /** The same two numbers for HTTP/1 requests, each of which may take several reads. */
  httpSteps = 1
  httpRequests = 0
  /** The number of requests that came while another connection waited for a response. */
  overlapping = 0
  /** True once a request has come from a consumer that had finished starting. */
  isUsed = false
  /** The delay of each request. It is 0 while the consumer starts. */
  latencyMs: Millis = 0
  /** The code of the latest error in connecting to the dependency. */
  connectError: string | null = null
  /** The environment variables that point the consumer at this relay. */
  variables: Readonly<Record<string, string>> = {}
  readonly #dependency: Dependency
  readonly #onErrorStatus: OnErrorStatus
  readonly #server = createServer(SOCKET, client => this.#accept(client))
  readonly #links = new Set<Link>()
  readonly #faults = new Set<(link: Link, method: string | undefined) => void>()
  readonly #waiting = new Set<Link>()
  #isFrozen = false

  constructor(dependency: Dependency, onErrorStatus: OnErrorStatus) {
    this.#onErrorStatus = onErrorStatus
    this.#dependency = dependency
    this.endpoint = dependency.servers[0]!.endpoint
    this.name = dependency.name
    this.#server.maxConnections = CONNECTIONS_MAX
  }

  async listen(): Promise<void> {
    const { endpoint, redirect } = await firstReachable(this.#dependency)
    this.endpoint = endpoint
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    // Keep the name localhost, because a TLS certificate may be valid only for that name.
    const host = 'host' in endpoint && endpoint.host === 'localhost' ? 'localhost' : '127.0.0.1'
    this.variables = redirect({ host, port: (this.#server.address() as AddressInfo).port })
  }

  fault({ holdMs, skip = 0, isOutage, isStatus, onAbandoned }: SinkFaultOptions): SinkFault {
    let passed = 0
    let held: Link | undefined
    const strike = (link: Link, method: string | undefined): void => {
      if ((isStatus && method === undefined) || passed++ < skip) return
      fault.hits++
      if (!isOutage) this.#faults.delete(strike)
      if (isStatus) link.refuse(unavailable(method!), this.latencyMs)
      else if (holdMs === undefined) link.cut()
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
    const server = connect({ ...this.endpoint, ...SOCKET })
    const link = new Link(client, server, () => this.#isFrozen)
    const onConnectError = ({ code }: NodeJS.ErrnoException): void => {
      this.connectError = code ?? 'error'
    }
    server.once('error', onConnectError).once('connect', () => server.off('error', onConnectError))
    this.#links.add(link)
    for (const socket of [client, server]) {
      socket.on('close', () => client.destroyed && server.destroyed && this.#links.delete(link))
    }
    server.on('close', () => this.#waiting.delete(link))

    let httpRequest = ''
    client.on('data', (bytes: Buffer) => {
      if (link.isRefused) return
      this.requests++
      this.isUsed ||= this.latencyMs > 0
      if (!server.destroyed && this.#waiting.add(link).size > 1) this.overlapping++
      const method = methodOf(bytes)
      if (method !== undefined) {
        this.httpRequests++
        httpRequest = bytes.toString('utf8', 0, REQUEST_BYTES_MAX)
      } else if (httpRequest !== '' && httpRequest.length < REQUEST_BYTES_MAX) {
        httpRequest += bytes.toString('utf8', 0, REQUEST_BYTES_MAX - httpRequest.length)
      }
      for (const strike of this.#faults) strike(link, method)
      if (!link.isRefused) link.send(bytes, now() + this.latencyMs)
    })
    server.on('data', (bytes: Buffer) => {
      this.#waiting.delete(link)
      const status = httpRequest === '' ? undefined : errorStatusOf(bytes)
      if (status !== undefined) this.#onErrorStatus(status, httpRequest)
    })
  }
}

/** Returns the first server that accepts a connection, as a client would, or else the last. */
async function firstReachable({ servers }: Dependency): Promise<Dependency['servers'][number]> {
  for (const server of servers.slice(0, -1)) {
    const socket = connect(server.endpoint)
    const cancelTimer = startTimer(PROBE_MS, () => socket.destroy(new Error('timeout')))
    const isReachable = await once(socket, 'connect').then(Boolean, () => false)
    cancelTimer()
    socket.destroy()
    if (isReachable) return server
  }
  return servers.at(-1)!
}

/** One connection of the consumer, with our connection to the dependency. */
class Link {
  /** True once we answer in place of the dependency. Nothing passes from then on. */
  isRefused = false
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
    client.on('close', () => this.isRefused && this.cut())
    server.pipe(client)
  }

  send(bytes: Buffer, dueAt: Millis): void {
    this.#queue.push({ bytes, dueAt })
    this.#queuedBytes += bytes.length
    this.deliver()
  }

  /** Sends `response` after `delayMs`. If the client has pipelined earlier requests, they fail too, as at a cut. */
  refuse(response: string, delayMs: Millis): void {
    const client = this.#client
    this.isRefused = true
    this.#cancelTimer()
    this.#server.unpipe(client).destroy()
    // Read on, because a client may write its whole body before it looks for a response.
    client.resume()
    this.#cancelTimer = startTimer(Math.ceil(delayMs), () => {
      client.write(response)
      this.#cancelTimer = startTimer(LINGER_MS, () => this.cut())
      if (client.readableEnded) client.end()
      else client.once('end', () => client.end())
    })
  }

  hold(durationMs: Millis, onAbandoned?: () => void): void {
    this.#heldUntil = now() + durationMs
    this.#onAbandoned = onAbandoned
    this.deliver()
  }

  /** Passes on the requests that are due, in their order, and then the end of the connection. */
  deliver(): void {
    const server = this.#server
    if (server.destroyed) return
    this.#cancelTimer()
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
