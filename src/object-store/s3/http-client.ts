import type * as http from 'node:http'
import type { Millis } from '../../runtime/ports.js'
import { ProgressWatch } from './progress-watch.js'
import type { HttpProxy, Proxies } from './proxies.js'
import { RangeDownloads, type RangeTarget } from './range-downloads.js'
import { Routes } from './routes.js'
import { asS3Error, S3Error } from './s3-error.js'

export interface OutgoingRequest {
  readonly method: string
  readonly url: URL
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Buffer | undefined
  /** Whether to bypass any proxy, as for the credential service of a machine or container. */
  readonly isDirect?: boolean
  /** The expected size of the answer. A larger size extends the time limit. */
  readonly answerBytes?: number | undefined
  /** Streams the body of an answer with status 200 or 206. By default, the body is collected in memory. */
  readonly receive?: ((head: HttpHead) => Receiver) | undefined
  /** The position and target buffer of a ranged GET. `RangeDownloads` may fill it without calling `receive`. */
  readonly range?: RangeTarget | undefined
}

/** A callback for each piece of a response body. It returns false to stop receiving, and may throw. */
export type Receiver = (piece: Buffer) => boolean

export interface HttpHead {
  readonly status: number
  readonly headers: http.IncomingHttpHeaders
}

export interface HttpAnswer extends HttpHead {
  readonly body: Buffer
  /** How many bytes were written to the target of `range`, if `receive` was not used. */
  readonly rangeBytes?: number
  /** Names the proxy that the answer came through, for messages. */
  readonly proxyNote?: string
}

/** The limit for a body that is collected in memory. It fits any listing of 1,000 keys. */
const COLLECTED_BYTES_MAX = 8 * 1024 * 1024
/** The size of each write of a request body. Small writes reveal progress and keep TLS encryption steps short. */
const WRITE_BYTES = 256 * 1024
/** How long to keep an idle connection. S3 itself closes idle connections after about 20 seconds. */
const UNUSED_MS: Millis = 15_000

/** HTTP requests over connections that are kept open. Unused connections do not keep the process alive. */
export class HttpClient {
  readonly #routes: Routes
  readonly #ranges: RangeDownloads
  readonly #proxies: Proxies | undefined
  readonly idleMs: Millis

  /** `authorities`, if given, replaces the default CA certificates of Node.js. */
  constructor(idleMs: Millis, authorities: string | undefined, proxies?: Proxies) {
    const secure = { rejectUnauthorized: true, ...(authorities === undefined ? {} : { ca: authorities }) }
    this.#routes = new Routes(UNUSED_MS, secure)
    this.#ranges = new RangeDownloads({ idleMs, unusedMs: UNUSED_MS, secure })
    this.#proxies = proxies
    this.idleMs = idleMs
  }

  /** Sends a request once, without following redirects. Resolves with the answer, whatever its status. */
  async send(request: OutgoingRequest, signal?: AbortSignal): Promise<HttpAnswer> {
    const { url, headers = {}, range } = request
    const proxy = request.isDirect ? null : await this.#proxies?.choose(url)
    if (proxy) return this.#sendThrough(proxy, request, signal)
    const rangeBytes = range === undefined ? null : await this.#ranges.get(url, headers, range, signal)
    if (rangeBytes === null) return this.#sendWithNode(request, null, signal)
    return { status: 206, headers: {}, body: Buffer.alloc(0), rangeBytes }
  }

  async #sendThrough(proxy: HttpProxy, request: OutgoingRequest, signal?: AbortSignal): Promise<HttpAnswer> {
    try {
      return { ...(await this.#sendWithNode(request, proxy, signal)), proxyNote: proxy.note }
    } catch (error) {
      signal?.throwIfAborted()
      const { kind, message, code } = asS3Error(error)
      throw new S3Error(kind, message + proxy.note, code)
    }
  }

  #sendWithNode(request: OutgoingRequest, proxy: HttpProxy | null, signal?: AbortSignal): Promise<HttpAnswer> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted()
      const { url, method, body } = request
      const headers = { ...request.headers, ...(body === undefined ? {} : { 'content-length': String(body.length) }) }
      const { sent, destroy } = this.#routes.start(method, url, headers, proxy)
      let isOver = false
      const end = (isReusable: boolean): void => {
        isOver = true
        watch.stop()
        signal?.removeEventListener('abort', abort)
        if (!isReusable) destroy()
      }
      const fail = (error: unknown): void => {
        if (!isOver) end(false)
        reject(error)
      }
      const abort = (): void => fail(signal!.reason)
      const watch = new ProgressWatch(this.idleMs, (body?.length ?? 0) + (request.answerBytes ?? 0), fail)
      signal?.addEventListener('abort', abort)
      sent.on('error', fail)
      sent.on('response', response => {
        response.on('error', fail)
        const head = { status: response.statusCode ?? 0, headers: response.headers }
        const pieces: Buffer[] = []
        const finish = (isWhole: boolean): void => {
          // A server may answer before it has read the whole request. We then close the connection, which would
          // otherwise go on sending from a buffer that the caller reuses.
          if (!isOver) end(isWhole && sent.writableFinished)
          resolve({ ...head, body: Buffer.concat(pieces) })
        }
        try {
          const receiver = ([200, 206].includes(head.status) && request.receive?.(head)) || collector(pieces)
          response.on('data', (piece: Buffer) => {
            watch.moved()
            try {
              if (!isOver && !receiver(piece)) finish(false)
            } catch (error) {
              fail(error)
            }
          })
          response.on('end', () => finish(true))
        } catch (error) {
          fail(error)
        }
      })
      writeBody(sent, body, watch)
    })
  }

  close(): void {
    this.#routes.close()
    this.#ranges.close()
  }
}

function collector(pieces: Buffer[]): Receiver {
  let size = 0
  return piece => {
    size += piece.length
    if (size > COLLECTED_BYTES_MAX) throw new Error(`the answer has more than ${COLLECTED_BYTES_MAX} bytes`)
    pieces.push(piece)
    return true
  }
}

function writeBody(sent: http.ClientRequest, rest: Buffer | undefined, watch: ProgressWatch): void {
  watch.moved()
  if (rest === undefined || rest.length <= WRITE_BYTES) sent.end(rest)
  else {
    sent.write(rest.subarray(0, WRITE_BYTES), error => {
      if (!error && !sent.destroyed) writeBody(sent, rest.subarray(WRITE_BYTES), watch)
    })
  }
}
