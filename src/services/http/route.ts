/** What the HTTP server and its routes know of each other. */
import type { Method } from '../../base/http.js'
import { printable } from '../../runtime/text.js'

export interface Route {
  /** GET routes also answer HEAD. */
  readonly method: Method
  /** With parameters, or a wildcard at the end: '/topics/:topic/records', '/files/*'. */
  readonly path: string
  /** Anybody may call the route, also without `http.token`. */
  readonly isPublic?: boolean
  /** An HttpError becomes a response with its status. Any other error is logged and becomes status 500. */
  handle(request: HttpRequest): HttpResponse | Promise<HttpResponse>
}

export interface HttpRequest {
  /** Without the query, and not decoded. */
  readonly path: string
  /** Without a port, as in ACLs. */
  readonly clientAddress: string
  /** The certificate of the client, if the trust store accepts it. */
  certificate(): Buffer | null
  /** The parameters of the path, decoded. */
  readonly params: Readonly<Record<string, string | undefined>>
  readonly query: URLSearchParams
  /** Aborted when the client disconnects or the server closes. */
  readonly signal: AbortSignal
  /** `name` is in lower case. */
  header(name: string): string | undefined
  /** Rejects with HttpError if the body is too large. */
  bytes(): Promise<Buffer>
  /** The body as JSON, whatever its content type; undefined if it is empty. Rejects with HttpError. */
  json(): Promise<unknown>
}

export interface HttpResponse {
  readonly status: number
  readonly headers?: Readonly<Record<string, string>>
  /** Text, or pieces of bytes. */
  readonly body?: string | readonly Uint8Array[]
  /** Writes a body of unknown size. Unless it resolves with true, the connection is cut, which the client notices. */
  stream?(write: WriteBody): Promise<boolean>
}

/** Resolves when there is room for more. Rejects if `signal` aborts before that. */
export type WriteBody = (bytes: Uint8Array, signal: AbortSignal) => Promise<void>

export function json(value: unknown, status = 200): HttpResponse {
  // JSON leaves some characters as they are that a terminal interprets.
  const body = `${printable(JSON.stringify(value ?? null))}\n`
  return { status, headers: { 'content-type': 'application/json; charset=utf-8' }, body }
}

export function text(body: string, status = 200): HttpResponse {
  return { status, headers: { 'content-type': 'text/plain; charset=utf-8' }, body }
}
