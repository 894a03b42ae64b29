import * as http from 'node:http'
import * as https from 'node:https'
import { connectionLookup } from '../../runtime/node/name-lookups.js'
import type { Millis } from '../../runtime/ports.js'
import { ProgressWatch } from './progress-watch.js'
import { RangeDownloads, type RangeTarget } from './range-downloads.js'

export interface HttpRequest {
  readonly method: string
  readonly url: URL
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Buffer | undefined
  /** The size of a large answer, which extends the time limit. */
  readonly answerBytes?: number | undefined
  /** Takes the body of an answer with the status 200 or 206. Without it, the body is collected. */
  readonly receive?: ((head: HttpHead) => Receiver) | undefined
  /** The range that a GET asks for, and its place. The usual answer may be written there instead of to `receive`. */
  readonly range?: RangeTarget | undefined
}

/** Gets the pieces of a body, and returns false if it needs no more. It may throw. */
export type Receiver = (piece: Buffer) => boolean

export interface HttpHead {
  readonly status: number
  readonly headers: http.IncomingHttpHeaders
}

export interface HttpAnswer extends HttpHead {
  readonly body: Buffer
  /** How many bytes were written to the target of `range`, if `receive` was not used. */
  readonly rangeBytes?: number
}

/** A page of 1,000 keys has less, even if each of their characters is escaped. */
const COLLECTED_BYTES_MAX = 8 * 2 ** 20
/** A body is written in pieces, so that progress can be seen and TLS encrypts little at a time. */
const WRITE_BYTES = 256 * 1024
/** S3 closes a connection that has been unused for about 20 seconds. */
const UNUSED_MS: Millis = 15_000

/** HTTP requests over connections that are kept open. Unused connections do not keep the process alive. */
export class HttpClient {
  readonly #plain = new http.Agent({ keepAlive: true, timeout: UNUSED_MS })
  readonly #secure: https.Agent
  readonly #ranges: RangeDownloads
  readonly #idleMs: Millis

  /** `authorities` replace the certificates that Node.js trusts. */
  constructor(idleMs: Millis, authorities: string | undefined) {
    const trust = authorities === undefined ? {} : { ca: authorities }
    this.#secure = new https.Agent({ keepAlive: true, timeout: UNUSED_MS, rejectUnauthorized: true, ...trust })
    this.#ranges = new RangeDownloads({ idleMs, unusedMs: UNUSED_MS, secure: { rejectUnauthorized: true, ...trust } })
    this.#idleMs = idleMs
  }

  /** One attempt. It follows no redirect, and resolves with any status. */
  async send(request: HttpRequest, signal?: AbortSignal): Promise<HttpAnswer> {
    const { url, headers = {}, range } = request
    const rangeBytes = range === undefined ? null : await this.#ranges.get(url, headers, range, signal)
    if (rangeBytes === null) return this.#sendWithNode(request, signal)
    return { status: 206, headers: {}, body: Buffer.alloc(0), rangeBytes }
  }

  #sendWithNode(request: HttpRequest, signal?: AbortSignal): Promise<HttpAnswer> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted()
      const { url, method, body } = request
      const isSecure = url.protocol === 'https:'
      const sent: http.ClientRequest = (isSecure ? https : http).request(url, {
        method,
        headers: { ...request.headers, ...(body === undefined ? {} : { 'content-length': String(body.length) }) },
        agent: isSecure ? this.#secure : this.#plain,
        lookup: connectionLookup({
          isWaiting: () => !isOver && sent.socket?.connecting === true,
          abort: reason => fail(new Error(reason)),
        }),
      })
      let isOver = false
      const end = (isReusable: boolean): void => {
        isOver = true
        watch.stop()
        signal?.removeEventListener('abort', abort)
        if (!isReusable) sent.destroy()
      }
      const fail = (error: unknown): void => {
        if (!isOver) end(false)
        reject(error)
      }
      const abort = (): void => fail(signal!.reason)
      const watch = new ProgressWatch(this.#idleMs, (body?.length ?? 0) + (request.answerBytes ?? 0), fail)
      signal?.addEventListener('abort', abort)
      sent.on('error', fail)
      sent.on('response', response => {
        response.on('error', fail)
        const head = { status: response.statusCode ?? 0, headers: response.headers }
        const pieces: Buffer[] = []
        const finish = (isWhole: boolean): void => {
          // A server may answer with an error before it has read the whole request.
          if (!isOver) end(isWhole && sent.writableEnded)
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
    this.#plain.destroy()
    this.#secure.destroy()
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
