import { EventEmitter, once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { listenLocally } from '../../../harness/ports.js'

/** An OpenTelemetry collector on loopback. With status 0, it does not respond. */
export async function startMockCollector() {
  const exports = new EventEmitter()
  const server = createServer(async (request, response) => {
    const body = await buffer(request).catch(() => null)
    if (collector.status !== 0) response.writeHead(collector.status).end()
    if (body !== null) exports.emit('export', request, body)
  })
  const collector = {
    url: `http://127.0.0.1:${await listenLocally(server)}`,
    status: 200,
    next: () => once(exports, 'export', { signal: AbortSignal.timeout(30_000) }) as Promise<[IncomingMessage, Buffer]>,
    close: () => server.close().closeAllConnections(),
  }
  return collector
}

/** The contents of all protobuf fields at a path of field numbers. */
export function fieldsAt(message: Buffer, ...[wanted, ...rest]: number[]): Buffer[] {
  if (wanted === undefined) return [message]
  const found: Buffer[] = []
  let at = 0
  const varint = (): number => {
    const byte = message[at++]!
    return byte < 128 ? byte : byte - 128 + 128 * varint()
  }
  while (at < message.length) {
    const tag = varint()
    const type = tag & 7
    if (type === 0) varint()
    const length = type === 2 ? varint() : type === 1 ? 8 : type === 5 ? 4 : 0
    if (tag >> 3 === wanted) found.push(...fieldsAt(message.subarray(at, at + length), ...rest))
    at += length
  }
  return found
}
