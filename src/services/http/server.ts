import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { HttpError } from '../../base/http.js'
import { MemoryBudget } from '../../runtime/memory-budget.js'
import { firstReservedDescriptor, watchDescriptors } from '../../runtime/node/descriptor-watch.js'
import { descriptorOf } from '../../runtime/node/file-sender.js'
import { listenOn } from '../../runtime/node/listen.js'
import { plainAddress } from '../../runtime/node/network.js'
import type { Millis } from '../../runtime/ports.js'
import { AccessGuard, type AccessRules } from './access.js'
import { type HttpAddress, urlOf } from './address.js'
import { RequestBody } from './body.js'
import { type HttpRequest, type HttpResponse, json, type Route } from './route.js'
import { Router } from './router.js'

const CONNECTIONS_MAX = 1000
/** The most pipelined requests that may wait on one connection. */
const PIPELINED_MAX = 16
/** The size limit for the bodies of all requests in progress together. */
const BODY_BYTES_MAX = 64 * 1024 * 1024
/** The total size limit for unsent responses. Above it, the connections with the oldest responses are closed. */
const UNSENT_BYTES_MAX = 64 * 1024 * 1024
/** The timeout for a client that sends no request or reads nothing. It must exceed a typical scrape interval. */
const IDLE_MS: Millis = 75_000
const USUAL_HEADERS = { 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' }

export interface HttpServerOptions extends HttpAddress, AccessRules {
  readonly routes: readonly Route[] | Pick<Router, 'find'>
  /** Builds the response for an error. The default body is `{ "error": message }`. */
  errorOf?(error: HttpError): HttpResponse
}

export interface HttpServer {
  readonly port: number
  readonly url: string
  /** Closes all connections, including those with a request in progress. */
  close(): Promise<void>
}

/** Starts a server that does not keep the process alive. Rejects with the system's error if it cannot listen. */
export async function startHttpServer(options: HttpServerOptions): Promise<HttpServer> {
  const { host, logger, tls } = options
  const exchanges = new Exchanges(options)
  const serve = (incoming: IncomingMessage, outgoing: ServerResponse): void => {
    exchanges.serve(incoming, outgoing).catch((error: unknown) => {
      logger.error({ err: error }, 'cannot send an HTTP response')
      outgoing.destroy()
    })
  }
  const times = { keepAliveTimeout: IDLE_MS }
  const secure = tls && { tls, ...(await import('./secure-server.js')) }
  // Track the sockets for `close`, because a server does not list those that are still in the TLS handshake.
  const sockets = new Set<Socket>()
  const create = () => {
    const server = secure ? secure.createSecureServer(secure.tls, times, serve, logger) : createServer(times, serve)
    server.maxConnections = CONNECTIONS_MAX
    server.timeout = IDLE_MS
    server.on('connection', socket => sockets.add(socket.unref().once('close', () => sockets.delete(socket))))
    server.on('connection', socket => descriptorOf(socket) >= firstReservedDescriptor() && socket.destroy())
    return server
  }
  const servers = await listenOn(create, { host, port: options.port, exclusive: true })
  const onAcceptError = (error: Error): void => logger.warn({}, `cannot accept an HTTP connection: ${error.message}`)
  for (const server of servers) server.unref().on('error', onAcceptError)
  const stopWatch = watchDescriptors(servers[0], onAcceptError)
  const { port } = servers[0].address() as AddressInfo
  const close = async (): Promise<void> => {
    stopWatch()
    const closed = servers.map(server => new Promise(resolve => server.close(resolve)))
    for (const socket of sockets) socket.destroy()
    await Promise.all(closed)
  }
  return { port, url: urlOf({ host, port }, tls ? 'https' : 'http'), close }
}

/** Passes requests to their routes and sends the responses. */
class Exchanges {
  readonly #options: HttpServerOptions
  readonly #router: Pick<Router, 'find'>
  readonly #guard: AccessGuard
  readonly #bodies = new MemoryBudget(BODY_BYTES_MAX)
  /** The size of each response that is being sent, oldest first. */
  readonly #unsent = new Map<ServerResponse, number>()
  #unsentBytes = 0
  readonly #pipelined = new WeakMap<Socket, number>()

  constructor(options: HttpServerOptions) {
    this.#options = options
    this.#guard = new AccessGuard(options)
    this.#router = 'length' in options.routes ? new Router(options.routes) : options.routes
  }

  async serve(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const { socket } = incoming
    if (outgoing.socket === null) await this.#waitForEarlierResponses(socket, outgoing)
    const gone = new AbortController()
    outgoing.once('close', () => {
      this.#forget(outgoing)
      gone.abort()
    })
    // On an idle timeout, close the connection only if the client has stopped reading, so a slow route is never cut
    // off. Having a 'timeout' listener stops Node.js from closing the connection by itself.
    outgoing.on('timeout', () => (outgoing.writableEnded || outgoing.writableNeedDrain) && socket.destroy())
    const body = new RequestBody(incoming, this.#bodies)
    const response = await this.#respond(incoming, body, gone.signal)
    body.release()
    if (socket.destroyed) return
    if (response.stream === undefined) this.#send(outgoing, response)
    else await sendStream(outgoing, response)
  }

  /** Holds a pipelined request until the earlier responses are sent. Never resolves if the connection closes. */
  async #waitForEarlierResponses(socket: Socket, outgoing: ServerResponse): Promise<void> {
    const waiting = (this.#pipelined.get(socket) ?? 0) + 1
    this.#pipelined.set(socket, waiting)
    if (waiting > PIPELINED_MAX) socket.destroy()
    await new Promise(resolve => outgoing.once('socket', resolve))
    this.#pipelined.set(socket, this.#pipelined.get(socket)! - 1)
  }

  async #respond(incoming: IncomingMessage, body: RequestBody, signal: AbortSignal): Promise<HttpResponse> {
    const { method = 'GET', url = '/', headers } = incoming
    const [path = ''] = url.split('?', 1)
    const socket: Partial<TLSSocket> = incoming.socket as TLSSocket
    const { errorOf = plainError } = this.#options
    try {
      const { route, params } = this.#router.find(method, path)
      const request: HttpRequest = {
        path,
        params,
        clientAddress: plainAddress(socket.remoteAddress ?? ''),
        certificate: () => verifiedCertificateOf(socket),
        query: new URLSearchParams(url.slice(path.length)),
        signal,
        header: name => headers[name]?.toString(),
        bytes: () => body.bytes(),
        json: () => body.json(),
      }
      if (route.isPublic !== true) await this.#guard.check(request)
      return await route.handle(request)
    } catch (error) {
      if (error instanceof HttpError) {
        const response = errorOf(error)
        return { ...response, headers: { ...response.headers, ...error.headers } }
      }
      if (!signal.aborted) this.#options.logger.error({ err: error, method }, 'unexpected error in an HTTP request')
      return errorOf(new HttpError(500, 'unexpected error: see the log of the node'))
    }
  }

  #send(outgoing: ServerResponse, { status, headers, body = [] }: HttpResponse): void {
    const chunks = typeof body === 'string' ? [Buffer.from(body)] : body
    const bytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0)
    for (const oldest of this.#unsent.keys()) {
      if (this.#unsentBytes <= UNSENT_BYTES_MAX || this.#unsent.size === 1) break
      this.#forget(oldest)
      oldest.req.socket.destroy()
    }
    this.#unsent.set(outgoing, bytes)
    this.#unsentBytes += bytes
    const length = status === 204 ? {} : { 'content-length': bytes }
    outgoing.writeHead(status, { ...USUAL_HEADERS, ...headers, ...length })
    outgoing.cork()
    for (const chunk of chunks) outgoing.write(chunk)
    outgoing.end()
  }

  #forget(outgoing: ServerResponse): void {
    this.#unsentBytes -= this.#unsent.get(outgoing) ?? 0
    this.#unsent.delete(outgoing)
  }
}

async function sendStream(outgoing: ServerResponse, { status, headers, stream }: HttpResponse): Promise<void> {
  outgoing.writeHead(status, { ...USUAL_HEADERS, ...headers })
  if (outgoing.req.method === 'HEAD') return void outgoing.end()
  outgoing.flushHeaders()
  const isComplete = await stream!(async (bytes, signal) => {
    signal.throwIfAborted()
    if (bytes.length === 0 || outgoing.write(bytes)) return
    await once(outgoing, 'drain', { signal })
  })
  if (isComplete) outgoing.end()
  else outgoing.destroy()
}

function plainError({ status, message }: HttpError): HttpResponse {
  return json({ error: message }, status)
}

function verifiedCertificateOf(socket: Partial<TLSSocket>): Buffer | null {
  const raw = socket.authorized ? socket.getPeerCertificate?.()?.raw : undefined
  // Convert to a Buffer, because Deno returns a plain Uint8Array.
  return raw === undefined ? null : Buffer.from(raw)
}
