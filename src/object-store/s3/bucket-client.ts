import { createHash } from 'node:crypto'
import { Limiter } from '#storage/queue/limiter.js'
import { yieldToOthers } from '../../base/concurrency.js'
import { Deadline, Retry } from '../../base/retry.js'
import type { BucketLocation } from '../../config/tiering/store-url.js'
import { wallTime } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { type AwsEndpoint, configuredRegion, resolveBucket } from './aws-endpoints.js'
import type { Variables } from './aws-profile.js'
import { type AwsSettings, createHttpClient, readAwsSettings } from './aws-settings.js'
import { CredentialCache } from './credential-cache.js'
import { type AwsCredentials, findClockOffset, findCredentials, signRequest } from './credential-sources.js'
import type { HttpAnswer, HttpClient, OutgoingRequest } from './http-client.js'
import { Proxies } from './proxies.js'
import { asS3Error, errorOfAnswer, S3Error } from './s3-error.js'
import { parseXml, textAt, type XmlElement } from './xml.js'

export interface S3Limits {
  /** An attempt fails after this long without sending or receiving a byte. */
  readonly idleMs: Millis
  /** How long a request is retried. For an upload, the time counts from the end of the first attempt. */
  readonly retryMs: Millis
  readonly attemptsMax: number
  /** The average pause before the first retry. Each further pause is twice as long. */
  readonly backOffMs: Millis
}

export interface S3Request<T> extends Omit<OutgoingRequest, 'url'> {
  /** The full key of the object, including the prefix. Absent in a request about the bucket. */
  readonly key?: string
  readonly query?: Readonly<Record<string, string>>
  readonly attemptsMax?: number
  /** Makes the result from a successful answer. If it throws, the attempt has failed. */
  readonly result: (answer: HttpAnswer) => T
}

interface Connection {
  readonly settings: AwsSettings
  readonly http: HttpClient
  readonly credentials: CredentialCache
  /** Is replaced when the server corrects the configured region. */
  endpoint: AwsEndpoint
}

/** The credentials, region and clock correction with which a request was signed. */
interface Signing {
  readonly credentials: AwsCredentials
  readonly region: string
  readonly clockOffsetMs: Millis
}

const READS_MAX = 64
const CHANGES_MAX = 32
const PAUSE_MS_MAX: Millis = 5000
const KEY_ERRORS = /^(ExpiredToken|InvalidToken|TokenRefreshRequired|InvalidAccessKeyId|SignatureDoesNotMatch)/

/** Signs, sends and retries the requests to one bucket. */
export class BucketClient {
  readonly #location: BucketLocation
  readonly #variables: Variables
  readonly #limits: S3Limits
  /** Reads and writes have separate concurrency limits, so that neither blocks the other. */
  readonly #reads = new Limiter(READS_MAX)
  readonly #changes = new Limiter(CHANGES_MAX)
  readonly #signingKeys = new Map<string, ArrayBuffer>()
  #connection: Promise<Connection> | null = null
  /** The server's time minus ours. Stays 0 until a rejected request reveals a large skew. */
  #clockOffsetMs: Millis = 0

  constructor(location: BucketLocation, variables: Variables, limits: S3Limits) {
    this.#location = location
    this.#variables = variables
    this.#limits = limits
  }

  /** Sends a request with retries. Rejects with S3Error, or with the reason of the signal. */
  async request<T>(request: S3Request<T>, signal: AbortSignal): Promise<T> {
    const { method, body } = request
    // A bucket with Object Lock demands a checksum even for an empty object.
    const hasContent = body !== undefined && (body.length > 0 || method === 'PUT')
    const checksum = hasContent ? { 'content-md5': await contentMd5(body, signal) } : {}
    const checked = { ...request, headers: { ...request.headers, ...checksum } }
    const { retryMs, attemptsMax, backOffMs } = this.#limits
    const jitter = 0.5 + Math.random()
    const retry = new Retry(new Deadline(retryMs), {
      backOff: { firstMs: backOffMs * jitter, factor: 2, maxMs: PAUSE_MS_MAX * jitter },
      isTemporary: error => !signal.aborted && (error as S3Error).isTemporary,
      attemptsMax: request.attemptsMax ?? attemptsMax,
      signal,
    })
    const slots = method === 'GET' ? this.#reads : this.#changes
    return retry.run(isRepeated =>
      slots
        .runUnlessAborted(signal, () => this.#attempt(checked, signal))
        .catch(error => {
          signal.throwIfAborted()
          // Restart the retry deadline, because a slow first upload may have used all of it.
          if (hasContent && !isRepeated) retry.deadline.restart()
          throw asS3Error(error)
        }),
    )
  }

  close(): void {
    this.#connection?.then(({ http }) => http.close()).catch(() => {})
  }

  /** Reads the settings and creates the HTTP client on first use. A failure is not cached. */
  #connect(): Promise<Connection> {
    this.#connection ??= this.#createConnection().catch(error => {
      this.#connection = null
      throw error
    })
    return this.#connection
  }

  async #createConnection(): Promise<Connection> {
    const [location, variables] = [this.#location, this.#variables]
    const settings = await readAwsSettings(location, variables)
    const endpoint = resolveBucket(location, settings)
    const http = await createHttpClient(settings, new Proxies(variables, location.proxy), this.#limits.idleMs)
    const context = { location, variables, region: configuredRegion(location, settings), client: http }
    const serverTime = (): Millis => wallTime() + this.#clockOffsetMs
    return { settings, endpoint, http, credentials: new CredentialCache(() => findCredentials(context), serverTime) }
  }

  async #attempt<T>(request: S3Request<T>, signal: AbortSignal): Promise<T> {
    const connection = await this.#connect()
    signal.throwIfAborted()
    const credentials = await connection.credentials.get()
    const signing = { credentials, region: connection.endpoint.region, clockOffsetMs: this.#clockOffsetMs }
    const url = buildUrl(connection.endpoint, request)
    const answer = await connection.http.send(
      { ...request, url, headers: await this.#sign(request, url, signing) },
      signal,
    )
    if (isSuccess(request, answer)) return request.result(answer)
    const error = errorOfAnswer(answer, [credentials.secretAccessKey, credentials.sessionToken])
    const isCorrected =
      error.kind === 'refused' &&
      (this.#correct(connection, answer, signing) ||
        (KEY_ERRORS.test(error.code) && (await connection.credentials.replace(credentials))))
    throw isCorrected ? new S3Error('unavailable', error.message, error.code) : error
  }

  async #sign(request: S3Request<unknown>, url: URL, signing: Signing): Promise<Record<string, string>> {
    // Bound the cache, which gains a signing key for each day, region and secret.
    if (this.#signingKeys.size > 8) this.#signingKeys.clear()
    const { headers } = await signRequest(signing.credentials, wallTime() + signing.clockOffsetMs, {
      method: request.method,
      url: url.href,
      headers: { ...request.headers },
      service: 's3',
      region: signing.region,
      cache: this.#signingKeys,
    })
    return Object.fromEntries(headers)
  }

  /** Corrects our region and clock offset from an error response. Returns whether either was wrong. */
  #correct(connection: Connection, { status, headers, body }: HttpAnswer, used: Signing): boolean {
    if (![301, 307, 400, 403].includes(status)) return false
    const region = String(headers['x-amz-bucket-region'] ?? textAt(parseXml(body.toString()), 'Region'))
    const isOtherRegion = region !== used.region && /^[\w-]{1,64}$/.test(region)
    if (isOtherRegion) connection.endpoint = resolveBucket(this.#location, connection.settings, region)
    const offsetMs = findClockOffset(headers.date, used.clockOffsetMs)
    if (offsetMs !== null) this.#clockOffsetMs = offsetMs
    return isOtherRegion || offsetMs !== null
  }
}

/** Whether the request has succeeded. Status 416, a range beyond the object's end, counts as an empty read. */
function isSuccess({ method, headers }: S3Request<unknown>, { status, body }: HttpAnswer): boolean {
  // S3 can send an error document with status 200. A stored object is never mistaken for one, because downloads are
  // streamed and do not appear in `body`.
  if (status === 200) return !(body.includes('<Error') && parseXml(body.toString())?.name === 'Error')
  const others = headers?.range !== undefined ? [206, 416] : method === 'DELETE' ? [204] : []
  return others.includes(status)
}

/** Parses the XML of a successful answer. Throws unless its root element has this name. */
export function parseDocument(answer: HttpAnswer, name: string): XmlElement {
  const root = parseXml(answer.body.toString())
  if (root?.name === name) return root
  throw new S3Error(
    'unavailable',
    `the answer is not a complete ${name}; is the endpoint an S3 server?${answer.proxyNote ?? ''}`,
  )
}

export function buildUrl({ url }: AwsEndpoint, { key, query = {} }: Pick<S3Request<unknown>, 'key' | 'query'>): URL {
  const path = key === undefined ? url : `${url.replace(/\/$/, '')}/${key.split('/').map(encoded).join('/')}`
  const search = Object.entries(query).map(([name, value]) => `${name}=${encoded(value)}`)
  return new URL(`${path}${search.length > 0 ? '?' : ''}${search.join('&')}`)
}

/** Percent-encodes text exactly as AWS signatures do, so that the server computes the same signature. */
function encoded(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, found => `%${found.charCodeAt(0).toString(16).toUpperCase()}`)
}

/** The bytes to hash before yielding to the event loop: about 0.2 ms of work. */
const SLICE_BYTES = 128 * 1024
/** Hashes large bodies one at a time, so that concurrent uploads do not add up to a long event loop delay. */
const turns = new Limiter(1)

/** Computes the Content-MD5 header, the only upload checksum that all S3 servers support. */
async function contentMd5(body: Buffer, signal: AbortSignal): Promise<string> {
  const hash = createHash('md5')
  if (body.length <= SLICE_BYTES) return hash.update(body).digest('base64')
  return turns.runUnlessAborted(signal, async () => {
    for (let at = 0; at < body.length; at += SLICE_BYTES) {
      signal.throwIfAborted()
      hash.update(body.subarray(at, at + SLICE_BYTES))
      await yieldToOthers()
    }
    return hash.digest('base64')
  })
}
