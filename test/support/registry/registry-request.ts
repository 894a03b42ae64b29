import assert from 'node:assert/strict'
import { type IncomingMessage, request } from 'node:http'
import { text } from 'node:stream/consumers'

/** Sends GET, or POST if there is a body. */
export async function askRegistry(url: string, body?: object): Promise<{ status: number; text: string }> {
  const options = {
    method: body === undefined ? 'GET' : 'POST',
    headers: { 'content-type': 'application/json' },
    timeout: 60_000,
  }
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const sent = request(url, options, resolve).on('error', reject)
    sent.on('timeout', () => sent.destroy(new Error(`no response from ${url}`))).end(JSON.stringify(body))
  })
  return { status: response.statusCode!, text: await text(response) }
}

/** The response must have status 200. */
export async function registryJson<T>(url: string, body?: object): Promise<T> {
  const response = await askRegistry(url, body)
  assert.equal(response.status, 200, `${url}: ${response.text}`)
  return JSON.parse(response.text)
}

/** Avro schemas that differ by `number` and are all compatible, in the text that the registry stores. */
export function numberedSchema(number: number): string {
  const fields = Array.from({ length: 10 }, (_, index) => ({ name: `field${index}`, type: 'long', default: number }))
  return JSON.stringify({ type: 'record', name: 'Event', fields })
}
