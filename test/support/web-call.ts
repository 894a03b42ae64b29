import assert from 'node:assert/strict'
import { request as plainRequest } from 'node:http'
import { type RequestOptions, request as secureRequest } from 'node:https'
import { json } from 'node:stream/consumers'

export interface WebResult {
  readonly status: number
  readonly body: Record<string, unknown>
}

/** A JSON request on a new connection. Unlike `fetch`, it takes certificates and any header. */
export function webCall(url: string, options: RequestOptions = {}, body?: unknown): Promise<WebResult> {
  const request = url.startsWith('https') ? secureRequest : plainRequest
  const headers = { 'content-type': 'application/json', ...options.headers }
  return new Promise((resolve, reject) => {
    request(url, { method: body === undefined ? 'GET' : 'POST', agent: false, ...options, headers }, response => {
      json(response).then(value => resolve({ status: response.statusCode!, body: value as WebResult['body'] }), reject)
    })
      .on('error', reject)
      .end(JSON.stringify(body))
  })
}

export function bearer(token: unknown): RequestOptions {
  return { headers: { authorization: `Bearer ${token}` } }
}

/** Returns the JSON of a response, which must have this status. */
export async function jsonOf(response: Response, status: number, what: string): Promise<ReturnType<JSON['parse']>> {
  const text = await response.text()
  assert.equal(response.status, status, `${what}: ${text.slice(0, 500)}`)
  return JSON.parse(text)
}
