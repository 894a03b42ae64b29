import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'

/**
 * Requests encoded by hand. They test responses and stored data without the code under test, and without a client that
 * hides details.
 */

/**
 * Sends a request on a new connection, with TLS if there is a `ca`. Returns the body of the response, after the
 * correlation id.
 */
function ask(bootstrap: string, apiKey: number, version: number, body: Uint8Array, ca?: Buffer): Promise<Buffer> {
  const { host, port } = addressOf(bootstrap)
  return new Promise((resolve, reject) => {
    const socket: Socket = ca === undefined ? connect({ host, port }) : connectTls({ host, port, ca })
    const chunks: Buffer[] = []
    socket.setTimeout(5_000, () => socket.destroy(new Error('no response within 5 s')))
    socket.on('error', reject)
    socket.on('close', () => reject(new Error('the broker closed the connection')))
    socket.on('connect', () => socket.write(frameOf(apiKey, version, body)))
    socket.on('data', (chunk: Buffer) => {
      chunks.push(chunk)
      const whole = Buffer.concat(chunks)
      if (whole.length < 4 || whole.length < 4 + whole.readInt32BE(0)) return
      resolve(whole.subarray(8, 4 + whole.readInt32BE(0)))
      socket.destroy()
    })
  })
}

export function frameOf(apiKey: number, version: number, body: Uint8Array): Buffer {
  const header = Buffer.alloc(4 + 2 + 2 + 4 + 2)
  header.writeInt32BE(header.length - 4 + body.length, 0)
  header.writeInt16BE(apiKey, 4)
  header.writeInt16BE(version, 6)
  header.writeInt32BE(1, 8)
  header.writeInt16BE(-1, 12) // no client id
  return Buffer.concat([header, body])
}

/** Splits `host:port`. Takes the first one of several addresses. */
export function addressOf(bootstrap: string): { host: string; port: number } {
  const first = bootstrap.split(',')[0] ?? ''
  const colon = first.lastIndexOf(':')
  return { host: first.slice(0, colon), port: Number(first.slice(colon + 1)) }
}

/** Whether the broker responds to ApiVersions version 0 without an error. */
export async function responds(bootstrap: string, ca?: Buffer): Promise<boolean> {
  try {
    return (await ask(bootstrap, 18, 0, new Uint8Array(0), ca)).readInt16BE(0) === 0
  } catch {
    return false
  }
}

const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const
export type Codec = (typeof codecs)[number]

/** A consumer's Fetch of version 4, from offset 0. */
export function fetchBody(topic: string, partition: number, bytesMax: number): Buffer {
  const body = Buffer.alloc(4 * 4 + 1 + 4 + 2 + Buffer.byteLength(topic) + 4 + 4 + 8 + 4)
  let at = body.writeInt32BE(-1, 0) // no replica
  at = body.writeInt32BE(1_000, at) // longest wait
  at = body.writeInt32BE(1, at)
  at = body.writeInt32BE(bytesMax, at)
  at = body.writeInt8(0, at)
  at = body.writeInt32BE(1, at)
  at = body.writeInt16BE(Buffer.byteLength(topic), at)
  at += body.write(topic, at)
  at = body.writeInt32BE(1, at)
  at = body.writeInt32BE(partition, at)
  at = body.writeBigInt64BE(0n, at)
  body.writeInt32BE(bytesMax, at)
  return body
}

/** Returns the codec of the first batch in a partition, from the attributes in a response to Fetch version 4. */
export async function codecOfFirstBatch(bootstrap: string, topic: string, partition: number): Promise<Codec> {
  const response = await ask(bootstrap, 1, 4, fetchBody(topic, partition, 1 << 20))
  // throttle, one topic, its name, one partition: index, error, high watermark, last stable offset, aborted, records
  let read = 4 + 4 + 2 + Buffer.byteLength(topic) + 4 + 4
  const errorCode = response.readInt16BE(read)
  if (errorCode !== 0) throw new Error(`Fetch of ${topic}-${partition} returned error ${errorCode}`)
  read += 2 + 8 + 8
  const aborted = response.readInt32BE(read)
  read += 4 + Math.max(aborted, 0) * 16
  if (response.readInt32BE(read) < 61) throw new Error(`${topic}-${partition} holds no batch`)
  // base offset, length, leader epoch, magic, CRC, and then the attributes
  const attributes = response.readInt16BE(read + 4 + 8 + 4 + 4 + 1 + 4)
  return codecs[attributes & 7] ?? 'none'
}
