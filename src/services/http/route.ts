import type { Method } from '../../base/http.js'
import { printable } from '../../runtime/text.js'

export interface Route {
  /** The HTTP method. GET routes also answer HEAD. */
  readonly method: Method
  /** The path pattern, which may have parameters or end with a wildcard: '/topics/:topic/records', '/files/*'. */
  readonly path: string
  /** Whether anybody may call the route, even without `http.token`. */
  readonly isPublic?: boolean
  /** Handles a request. A thrown HttpError sets the response status. Other errors are logged and return 500. */
  handle(request: HttpRequest): HttpResponse | Promise<HttpResponse>
}

export interface HttpRequest {
  /** The path without the query, still percent-encoded. */
  readonly path: string
  /** The client's IP address without a port, as in ACLs. */
  readonly clientAddress: string
  /** The certificate of the client, if the trust store accepts it. */
  certificate(): Buffer | null
  /** The parameters of the path, decoded. */
  readonly params: Readonly<Record<string, string | undefined>>
  readonly query: URLSearchParams
  /** Aborted when the client disconnects or the server closes. */
  readonly signal: AbortSignal
  /** Returns the value of a header. `name` must be in lower case. */
  header(name: string): string | undefined
  /** Reads the body. Rejects with HttpError if it is too large. */
  bytes(): Promise<Buffer>
  /** The body as JSON, whatever its content type; undefined if it is empty. Rejects with HttpError. */
  json(): Promise<unknown>
}

export interface HttpResponse {
  readonly status: number
  readonly headers?: Readonly<Record<string, string>>
  /** The response body, as text or as a list of byte chunks. */
  readonly body?: string | readonly Uint8Array[]
  /** Streams a body of unknown size. Must resolve with true when complete, or the connection is aborted. */
  stream?(write: WriteBody): Promise<boolean>
}

/** Writes a chunk, and resolves when the next may be written. Rejects if `signal` aborts before that. */
export type WriteBody = (bytes: Uint8Array, signal: AbortSignal) => Promise<void>

export function json(value: unknown, status = 200): HttpResponse {
  // Also escape the control characters that JSON.stringify does not, because a terminal would interpret them.
  const body = `${printable(JSON.stringify(value ?? null))}\n`
  return { status, headers: { 'content-type': 'application/json; charset=utf-8' }, body }
}

export function text(body: string, status = 200): HttpResponse {
  return { status, headers: { 'content-type': 'text/plain; charset=utf-8' }, body }
}
