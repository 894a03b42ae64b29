/**
 * What a relay knows of HTTP/1. Clients and servers begin a write with the first line of a message, so the relay needs
 * no parser. TLS, HTTP/2 and the frames of a WebSocket never begin like that, and pass unchanged.
 */

const REQUEST_LINE = /^([A-Z]{3,10}) \S+ HTTP\/1\.[01]\r\n/
const STATUS_LINE = /^HTTP\/1\.[01] (\d{3})/
/** We look at this many bytes of a request, to find its first line and the keys of records. */
export const REQUEST_BYTES_MAX = 16 * 1024
/** The body is JSON. Otherwise a consumer that ignores the status would fail to parse it, and retry by accident. */
const BODY = '{"error":"Service Unavailable","source":"ottla check"}'

/** Returns the method if `bytes` begin a request. */
export function methodOf(bytes: Buffer): string | undefined {
  return REQUEST_LINE.exec(bytes.toString('latin1', 0, REQUEST_BYTES_MAX))?.[1]
}

/** Returns the status if `bytes` begin a response that asks for another attempt. A 404 or 409 may be routine. */
export function errorStatusOf(bytes: Buffer): number | undefined {
  const status = Number(STATUS_LINE.exec(bytes.toString('latin1', 0, 12))?.[1])
  return status >= 500 || status === 408 || status === 429 ? status : undefined
}

/** The response ends the connection, so we need not know where the request ends. */
export function unavailable(method: string): string {
  const headers = `Content-Type: application/json\r\nContent-Length: ${BODY.length}\r\nConnection: close`
  return `HTTP/1.1 503 Service Unavailable\r\n${headers}\r\n\r\n${method === 'HEAD' ? '' : BODY}`
}
