/*
 * Downloads large ranges into the buffer of the caller. node:http allocates two buffers for each 64 KiB that arrive,
 * which takes more than half of the CPU time of a broker that serves remote records.
 * Requests through a proxy always use node:http.
 *
 * This client understands only the usual answer: the status 206, the range that was asked for, and a Content-Length.
 * After any other answer, we fall back to node:http for that request and for the next few seconds.
 */
import * as net from 'node:net'
import * as tls from 'node:tls'
import { connectionLookup } from '../../runtime/node/name-lookups.js'
import { now, startTimer } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { ProgressWatch } from './progress-watch.js'

const RANGE_BYTES_MIN = 256 * 1024
const HEAD_BYTES_MAX = 16 * 1024
const REST_MS: Millis = 10_000
/** Disabled on Bun and Deno, where some sockets cannot read into a caller's buffer. */
const IS_SUPPORTED = process.versions.bun === undefined && process.versions.deno === undefined

export interface RangeTarget {
  readonly position: number
  readonly target: Buffer
}

export interface RangeDownloadsOptions {
  readonly idleMs: Millis
  /** An unused connection is closed after this time. */
  readonly unusedMs: Millis
  readonly secure: tls.ConnectionOptions
}

export class RangeDownloads {
  readonly #options: RangeDownloadsOptions
  readonly #connections = new Set<RangeConnection>()
  #restsUntil: Millis = -Infinity

  constructor(options: RangeDownloadsOptions) {
    this.#options = options
  }

  /** Downloads a range and returns its byte count, or null if the caller must fall back to node:http. */
  async get(url: URL, headers: Readonly<Record<string, string>>, range: RangeTarget, signal?: AbortSignal) {
    const lines = Object.entries({ host: url.host, ...headers }).map(([name, value]) => `${name}: ${value}`)
    const isPlain = lines.every(line => /^[ -~]*$/.test(line))
    if (!IS_SUPPORTED || !isPlain || range.target.length < RANGE_BYTES_MIN || now() < this.#restsUntil) return null
    signal?.throwIfAborted()
    const connection = [...this.#connections].findLast(each => each.isFreeFor(url)) ?? this.#connect(url)
    const request = [`GET ${url.pathname}${url.search} HTTP/1.1`, ...lines, '', ''].join('\r\n')
    const count = await connection.get(request, range, signal)
    if (count === null) this.#restsUntil = now() + REST_MS
    return count
  }

  close(): void {
    for (const connection of this.#connections) connection.fail(new Error('the client was closed'))
  }

  #connect(url: URL): RangeConnection {
    const connection = new RangeConnection(url, this.#options, () => this.#connections.delete(connection))
    this.#connections.add(connection)
    return connection
  }
}

interface Download extends RangeTarget {
  head: string
  /** The length of the body, or -1 until the headers have arrived. */
  length: number
  count: number
  isLast: boolean
  readonly watch: ProgressWatch
  readonly settle: (outcome: { readonly count: number | null } | { readonly error: unknown }) => void
}

class RangeConnection {
  readonly #origin: string
  readonly #options: RangeDownloadsOptions
  readonly #socket: net.Socket
  readonly #scratch = Buffer.allocUnsafeSlow(HEAD_BYTES_MAX)
  #download: Download | null = null
  #cancelExpiry = (): void => {}

  constructor(url: URL, options: RangeDownloadsOptions, onClose: () => void) {
    this.#origin = url.origin
    this.#options = options
    const isSecure = url.protocol === 'https:'
    const host = url.hostname.replace(/^\[|\]$/g, '')
    const onread = {
      // With TLS, read into our own buffer. A destroyed TLS socket may still deliver bytes, which would overwrite the
      // caller's buffer after the call has ended.
      buffer: () => (isSecure ? this.#scratch : this.#nextBuffer()),
      callback: (length: number, buffer: Uint8Array) => this.#onRead(length, buffer),
    }
    const lookup = connectionLookup({
      isWaiting: () => this.#download !== null && this.#socket.connecting,
      abort: reason => this.fail(new Error(reason)),
    })
    const target = { host, port: Number(url.port || (isSecure ? 443 : 80)), lookup, onread }
    const name = net.isIP(host) === 0 ? { servername: host } : {}
    this.#socket = isSecure ? tls.connect({ ...options.secure, ...target, ...name }) : net.connect(target)
    this.#socket.setNoDelay(true)
    this.#socket.on('error', error => this.fail(error))
    this.#socket.on('end', () => this.fail(hangUp()))
    this.#socket.on('close', () => {
      this.fail(hangUp())
      this.#cancelExpiry()
      onClose()
    })
  }

  isFreeFor({ origin }: URL): boolean {
    return this.#download === null && !this.#socket.destroyed && origin === this.#origin
  }

  get(request: string, range: RangeTarget, signal?: AbortSignal): Promise<number | null> {
    return new Promise((resolve, reject) => {
      const abort = (): void => this.fail(signal!.reason)
      const watch = new ProgressWatch(this.#options.idleMs, range.target.length, error => this.fail(error))
      const settle: Download['settle'] = outcome => {
        this.#download = null
        watch.stop()
        signal?.removeEventListener('abort', abort)
        if ('error' in outcome) reject(outcome.error)
        else resolve(outcome.count)
      }
      signal?.addEventListener('abort', abort)
      this.#download = { ...range, head: '', length: -1, count: 0, isLast: false, watch, settle }
      this.#cancelExpiry()
      this.#socket.ref().write(request, 'latin1')
    })
  }

  fail(error: unknown): void {
    this.#socket.destroy()
    this.#download?.settle({ error })
  }

  /** The buffer for the socket's next read: scratch space for headers, or the rest of the target. */
  #nextBuffer(): Buffer {
    const download = this.#download
    return download === null || download.length === -1
      ? this.#scratch
      : download.target.subarray(download.count, download.length)
  }

  #onRead(length: number, buffer: Uint8Array): boolean {
    const download = this.#download
    if (download === null) return this.#giveUp()
    download.watch.moved()
    let bodyAt = 0
    if (download.length === -1) {
      const before = download.head.length
      download.head += this.#scratch.toString('latin1', 0, length)
      const end = download.head.indexOf('\r\n\r\n')
      if (end === -1) return download.head.length <= HEAD_BYTES_MAX || this.#giveUp()
      if (!readHead(download, download.head.slice(0, end))) return this.#giveUp()
      bodyAt = end + 4 - before
    }
    if (download.count + length - bodyAt > download.length) return this.#giveUp()
    if (buffer === this.#scratch) this.#scratch.copy(download.target, download.count, bodyAt, length)
    download.count += length - bodyAt
    if (download.count < download.length) return true
    if (download.isLast) this.#socket.destroy()
    else this.#cancelExpiry = startTimer(this.#options.unusedMs, () => this.#socket.destroy())
    this.#socket.unref()
    download.settle({ count: download.count })
    return true
  }

  #giveUp(): false {
    this.#socket.destroy()
    this.#download?.settle({ count: null })
    return false
  }
}

/** Parses the response headers into `download`. Returns false unless they announce exactly the wanted range. */
function readHead(download: Download, head: string): boolean {
  const field = (name: string): string => {
    const matches = head.matchAll(new RegExp(`\r\n${name}:[ \t]*([^\r]*)`, 'gi'))
    return [...matches].map(match => match[1]).join(', ')
  }
  const { position, target } = download
  const size = Number(/\/(\d+)$/.exec(field('content-range'))?.[1])
  const length = Math.min(target.length, size - position)
  if (!head.startsWith('HTTP/1.1 206') || !(length > 0) || field('transfer-encoding') !== '') return false
  if (field('content-range') !== `bytes ${position}-${position + length - 1}/${size}`) return false
  if (field('content-length') !== String(length)) return false
  download.length = length
  download.isLast = /close/i.test(field('connection'))
  return true
}

/** Creates the same error as node:http does for a connection that closes early. */
function hangUp(): Error {
  return Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' })
}
