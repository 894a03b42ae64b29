import { requestCodec, responseCodec } from '#protocol/codec.js'
import { ErrorCode, ProtocolError } from '#protocol/errors.js'
import { Reader } from '#protocol/reader.js'
import type { ListenerKind } from '#protocol/schema.js'
import { Writer } from '#protocol/writer.js'
import type { MetadataImage } from '../metadata/image.js'
import type { FirstSequences } from '../replication/partition/first-sequences.js'
import { type AnyHandler, type ServedApi, servedApis } from '../request/api-table.js'
import { errorResponse } from '../request/error-response.js'
import type { Login } from '../request/login.js'
import type { RawHandler, RequestOrder, Response } from '../request/raw-handler.js'
import { RequestRunner } from '../request/request-runner.js'
import type { Clock, Logger, Millis } from '../runtime/ports.js'
import type { Turn } from '../runtime/turn.js'
import type { ClientQuotas } from '../security/quota/client-quotas.js'
import { Throttle } from '../security/quota/throttle.js'
import { ClientDismissal, coordinatorUseOf, type RequestTarget, targetOf } from './client-dismissal.js'
import type { FrameHandler, ServerConnection } from './connection.js'
import { CurrentRequest } from './current-request.js'
import { type ApiCounters, newCounters } from './request-metrics.js'
import type { ResponseObserver } from './response-queue.js'

const PRODUCE_KEY = 0
const API_VERSIONS_KEY = 18
const ADD_PARTITIONS_TO_TXN_KEY = 24
const WRITE_TXN_MARKERS_KEY = 27
/** The first AddPartitionsToTxn version that is sent only by brokers. */
const VERIFICATION_FROM = 4

/** During a login, an unexpected request above this size is not decoded and gets no error response. */
const UNEXPECTED_BYTES_MAX = 4096

/** The maximum number of array elements in a request. It bounds the decoded objects and the response size. */
const ELEMENTS_MAX = 500_000
/** Limits the array elements in a request before the login, so that anonymous clients cannot use much memory. */
const LOGIN_ELEMENTS_MAX = 100

/** A decoded request of at least this size is charged to the budget, at DECODED_BYTES_PER_BYTE times its size. */
const LARGE_FRAME_BYTES = 256 * 1024
const DECODED_BYTES_PER_BYTE = 8

export interface DispatcherOptions<Services> {
  readonly broker: readonly AnyHandler<Services>[]
  readonly controller: readonly AnyHandler<Services>[]
  readonly services: Services
  readonly clock: Clock
  readonly logger: Logger
  /** `unstable.api.versions.enable`. */
  readonly unstableVersions: boolean
  readonly turn: Turn
  readonly quotas?: ClientQuotas
  /**
   * Writes the produced batches that are staged in memory. Called before every request except Produce, so that a
   * request sees the effects of earlier ones on its connection.
   */
  readonly writeGathered: () => void
  /**
   * While this returns true, Metadata and FindCoordinator requests close their connection. That makes clients ask
   * another broker, whereas after an error response they might keep asking this broker.
   */
  readonly isMetadataOutdated?: () => boolean
}

/** A served API with its metrics. */
interface Entry<Services> extends ServedApi<Services>, ResponseObserver {
  readonly counters: ApiCounters
  readonly order: RequestOrder
  readonly target: RequestTarget
  /** The number of responses in the current turn. It is added to the metrics when the turn ends. */
  responsesNow: number
}

/**
 * Passes each request to its handler and encodes the response.
 *
 * As in Kafka, the connection is closed if a request is malformed, or if this listener does not serve its API or
 * version. The exception is an ApiVersions request with an unknown version. It gets a version 0 response that lists the
 * supported versions.
 */
export class Dispatcher<Services> implements FrameHandler {
  readonly dismissal = new ClientDismissal()
  readonly #services: Services
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #runner: RequestRunner
  readonly #entries: Record<ListenerKind, (Entry<Services> | undefined)[]>
  readonly #request = new CurrentRequest()
  readonly #writeGathered: () => void
  readonly #isMetadataOutdated: (() => boolean) | undefined
  readonly #turn: Turn
  readonly #quotas: ClientQuotas | null
  /** For request metrics: when the current event loop turn began, its number, and the APIs that responded in it. */
  #startedAt: Millis = 0
  #startedIn = -1
  #responded: Entry<Services>[] = []

  constructor(options: DispatcherOptions<Services>) {
    this.#services = options.services
    this.#clock = options.clock
    this.#logger = options.logger
    this.#runner = new RequestRunner(options.logger)
    this.#writeGathered = options.writeGathered
    this.#isMetadataOutdated = options.isMetadataOutdated
    this.#turn = options.turn
    this.#quotas = options.quotas ?? null
    const entries = (kind: ListenerKind): (Entry<Services> | undefined)[] =>
      servedApis(options[kind], kind, options.unstableVersions).map(served => served && this.#entry(served, kind))
    this.#entries = { broker: entries('broker'), controller: entries('controller') }
    this.#turn.add('response', () => this.#countResponses())
  }

  #entry(served: ServedApi<Services>, kind: ListenerKind): Entry<Services> {
    const counters = newCounters(served.api.key, served.api.name)
    const { handler } = served
    const order = 'handleRaw' in handler ? handler.order : (handler.pipelinedAs ?? 'serial')
    const onResponse = (bytes: number, startedAt: Millis): void => {
      counters.responseBytes += bytes
      count(counters, 1, this.#clock.now() - startedAt)
    }
    const target = kind === 'broker' ? targetOf(served.api.name) : 'other'
    return { counters, order, target, onResponse, responsesNow: 0, ...served }
  }

  counters(kind: ListenerKind): readonly ApiCounters[] {
    return this.#entries[kind].flatMap(entry => (entry === undefined ? [] : [entry.counters]))
  }

  orderOf(kind: ListenerKind, apiKey: number): RequestOrder {
    return this.#entries[kind][apiKey]?.order ?? 'serial'
  }

  onFrame(connection: ServerConnection, buffer: Buffer, start: number, end: number): void {
    const { login } = connection
    if (login?.expectsBareMessage) {
      void respondToBareMessage(connection, login, Buffer.from(buffer.subarray(start, end)))
      return
    }

    if (end - start < 10) {
      connection.refuse(`a request of ${end - start} bytes is too short for its header`)
      return
    }

    const apiKey = (buffer[start]! << 8) | buffer[start + 1]!
    const version = (buffer[start + 2]! << 8) | buffer[start + 3]!
    const entry = this.#entries[connection.listenerKind][apiKey]
    if (entry === undefined) {
      connection.refuse(`API ${apiKey} (version ${version}) is not served on this listener`)
      return
    }

    const request = this.#request
    if (!request.begin(connection, buffer, start, end)) {
      connection.refuse(`the client id of a request (${entry.api.name}) is invalid`)
      return
    }

    const refusal = login === null ? null : login.refusalOf(entry.api, this.#turnStart())
    if (version < entry.versionMin || version > entry.versionMax) {
      if (apiKey === API_VERSIONS_KEY && refusal === null) this.#respondToUnknownApiVersions(entry, request)
      else connection.refuse(`${entry.api.name} version ${version} is not served`)
      return
    }
    if (version >= entry.flexibleFrom && !request.skipTaggedFields()) {
      connection.refuse(`cannot read the header of a request (${entry.api.name} ${version})`)
      return
    }

    if (refusal !== null) this.#refuseWithoutLogin(entry, request, refusal)
    else if (this.#quotas?.hasAny === true) this.#runWithQuotas(entry, request, this.#quotas)
    else {
      connection.throttle = null
      this.#run(entry, request)
    }
  }

  /** Closes a connection that is not logged in. As in Kafka, a request during the SASL exchange first gets an error. */
  #refuseWithoutLogin(entry: Entry<Services>, request: CurrentRequest, why: string): void {
    const { channel, apiVersion, correlationId } = request
    const login = channel.login!
    if (!login.isExchanging || request.end - request.start > UNEXPECTED_BYTES_MAX) {
      channel.refuse(why)
      return
    }
    const body = this.#decode(entry, request)
    if (body === undefined) return
    const type = entry.api.name.replace(/\B[A-Z]/g, '_$&').toUpperCase()
    const text = `Unexpected Kafka request of type ${type} during SASL authentication.`
    const message = errorResponse(entry.api, apiVersion, body, ErrorCode.ILLEGAL_SASL_STATE, text)
    const response = channel.responses.defer('serial', 0)
    void login
      .fail(why)
      .then(() => this.#respond(entry, { apiVersion, correlationId, channel }, body, message, response))
  }

  #runWithQuotas(entry: Entry<Services>, request: CurrentRequest, quotas: ClientQuotas): void {
    const { channel } = request
    // Quotas do not apply before the login, when a client has no quota of its own. Nor do they apply on controller
    // listeners, where a muted connection would stop a whole broker.
    if (channel.gate !== null || channel.listenerKind === 'controller') {
      this.#run(entry, request)
      return
    }
    if (channel.throttle?.appliesTo(request.buffer, request.clientIdAt, request.clientIdBytes) !== true) {
      channel.throttle = new Throttle(quotas, request.context(), channel, this.#clock)
    }
    const { throttle } = channel
    const isTimed = throttle.limitsWork && !channel.isFollower && !isBetweenBrokers(entry, request)
    throttle.requestAt = isTimed ? this.#clock.now() : this.#turnStart()
    this.#run(entry, request)
    if (isTimed) throttle.recordWork(throttle.requestAt, this.#clock.now())
  }

  #run(entry: Entry<Services>, request: CurrentRequest): void {
    if (entry.target === 'replica' && this.dismissal.closes(request.channel))
      return request.channel.closeAfterResponses()
    const { counters, handler } = entry
    const { responses } = request.channel
    counters.requests++
    counters.requestBytes += request.end - request.start
    responses.observer = entry
    responses.startedAt = this.#turnStart()
    const before = responses.totalBytes
    if (entry.api.key !== PRODUCE_KEY) this.#writeGathered()
    if ('handleRaw' in handler) this.#runRaw(entry, handler, request)
    else if (handler.rawVariant?.matches(request)) this.#runRaw(entry, handler.rawVariant, request)
    else if (entry.target === 'leaders' && this.#isMetadataOutdated?.() === true) request.channel.closeAfterResponses()
    else this.#runDecoded(entry, request)
    // Count only an immediate response here. `onResponse` counts deferred responses.
    const bytes = responses.totalBytes - before
    if (bytes === 0) return
    counters.responseBytes += bytes
    if (entry.responsesNow++ === 0) this.#responded.push(entry)
  }

  /** Returns the current time, cached for the rest of the turn. */
  #turnStart(): Millis {
    if (this.#startedIn !== this.#turn.number) {
      this.#startedIn = this.#turn.number
      this.#startedAt = this.#clock.now()
    }
    return this.#startedAt
  }

  #countResponses(): void {
    if (this.#responded.length === 0) return
    const elapsed = this.#clock.now() - this.#startedAt
    for (let entry = this.#responded.pop(); entry !== undefined; entry = this.#responded.pop()) {
      count(entry.counters, entry.responsesNow, elapsed)
      entry.responsesNow = 0
    }
  }

  #runRaw(entry: Entry<Services>, handler: Pick<RawHandler<Services>, 'handleRaw'>, request: CurrentRequest): void {
    const { channel } = request
    const { pending } = channel.responses
    try {
      handler.handleRaw(this.#services, request)
    } catch (error) {
      entry.counters.errors++
      if (!(error instanceof ProtocolError)) this.#logFailure(entry, request, error)
      channel.refuse(`${entry.api.name} ${request.apiVersion}: ${(error as Error).message}`)
      // If the handler deferred its response before failing, close the connection: that response will never come.
      if (channel.responses.pending > pending) channel.close()
    }
  }

  #runDecoded(entry: Entry<Services>, request: CurrentRequest): void {
    const { channel, apiVersion, correlationId } = request
    const { responses } = channel
    const frameBytes = request.end - request.start
    const decodedBytes = channel.gate === null ? frameBytes * DECODED_BYTES_PER_BYTE : frameBytes
    const kept = frameBytes < LARGE_FRAME_BYTES && !entry.hasByteFields() ? 0 : decodedBytes
    const body = this.#decode(entry, request)
    if (body === undefined) return
    const use = coordinatorUseOf(entry.target, body)
    const notCoordinator = () => errorResponse(entry.api, apiVersion, body, ErrorCode.NOT_COORDINATOR, null)
    const outcome =
      use !== null && this.dismissal.takeRedirect(channel, use)
        ? notCoordinator()
        : this.#runner.run(entry, this.#services, body, request.context(), entry.counters)
    const target = { apiVersion, correlationId, channel }
    if (!(outcome instanceof Promise)) {
      if (entry.api.key === API_VERSIONS_KEY && !(outcome as { errorCode?: number }).errorCode)
        channel.login?.onVersions()
      const chunks = this.#encode(entry, target, body, outcome)
      if (chunks !== null) responses.send(chunks)
      return
    }
    const response = responses.defer(entry.order, kept)
    let isAnswered = false
    const answer = (message: object): void => {
      if (isAnswered) return
      isAnswered = true
      if (redirect !== null) channel.redirects.delete(redirect)
      this.#respond(entry, target, body, message, response)
    }
    const redirect = use && { topic: use.topic, answer: () => answer(notCoordinator()) }
    if (redirect !== null) channel.redirects.add(redirect)
    void outcome.then(answer)
  }

  #respond(entry: Entry<Services>, target: ResponseTarget, body: unknown, message: object, response: Response): void {
    const chunks = response.isClosed ? null : this.#encode(entry, target, body, message)
    if (chunks === null) response.sendNothing()
    else response.send(chunks)
  }

  /** Returns the decoded request, or closes the connection and returns undefined. */
  #decode(entry: Entry<Services>, request: CurrentRequest): unknown {
    const { api } = entry
    const { channel, apiVersion } = request
    try {
      let { buffer, start, end } = request
      if (entry.hasByteFields()) {
        // Copy the frame: decoded byte fields are views of it, and the receive buffer is valid only during this call.
        buffer = Buffer.from(buffer.subarray(start, end))
        start = 0
        end = buffer.length
      }
      const reader = new Reader(buffer, start, end, channel.gate === null ? ELEMENTS_MAX : LOGIN_ELEMENTS_MAX)
      // Ignore bytes after the request, as Kafka does: librdkafka 2.16 sends some after an empty list of topics.
      return requestCodec(api, apiVersion).read(reader)
    } catch (error) {
      entry.counters.errors++
      if (!(error instanceof ProtocolError)) this.#logFailure(entry, request, error)
      channel.refuse(`cannot read ${api.name} ${apiVersion}: ${(error as Error).message}`)
      return undefined
    }
  }

  /** Encodes a response, or an error response if that fails. If both fail, closes the connection and returns null. */
  #encode(
    entry: Entry<Services>,
    target: ResponseTarget,
    body: unknown,
    message: object,
  ): readonly Uint8Array[] | null {
    const { apiVersion: version, correlationId, channel } = target
    try {
      return encodeResponse(entry, version, correlationId, throttled(entry, target, message))
    } catch (error) {
      entry.counters.errors++
      this.#logger.error({ err: error, api: entry.api.name, version }, 'cannot encode a response')
    }
    try {
      const failed = errorResponse(entry.api, version, body, ErrorCode.UNKNOWN_SERVER_ERROR, null)
      return encodeResponse(entry, version, correlationId, failed)
    } catch (error) {
      channel.refuse(`cannot encode a response to ${entry.api.name} ${version}: ${(error as Error).message}`)
      return null
    }
  }

  #respondToUnknownApiVersions(entry: Entry<Services>, request: CurrentRequest): void {
    entry.counters.requests++
    const { key: apiKey } = entry.api
    const apiKeys = [{ apiKey, minVersion: entry.versionMin, maxVersion: entry.versionMax }]
    const message = { errorCode: ErrorCode.UNSUPPORTED_VERSION, apiKeys }
    request.channel.responses.send(encodeResponse(entry, 0, request.correlationId, message))
  }

  #logFailure(entry: Entry<Services>, request: ResponseTarget, error: unknown): void {
    const { apiVersion: version, channel } = request
    const fields = { err: error, api: entry.api.name, version, client: channel.clientAddress }
    this.#logger.error(fields, `unexpected error in ${entry.api.name}`)
  }
}

/** Whether this is a transaction request between brokers. Quotas skip these, because all clients depend on them. */
function isBetweenBrokers({ api }: Pick<ServedApi<unknown>, 'api'>, { apiVersion }: ResponseTarget): boolean {
  return api.key === WRITE_TXN_MARKERS_KEY || (api.key === ADD_PARTITIONS_TO_TXN_KEY && apiVersion >= VERIFICATION_FROM)
}

/**
 * Adds the throttle time of the request quota to a response, and mutes the connection. If the response already has a
 * throttle time from the controller, the longer one applies.
 */
function throttled(entry: Pick<ServedApi<unknown>, 'api'>, target: ResponseTarget, message: object): object {
  const { channel } = target
  if (channel.throttle === null || isBetweenBrokers(entry, target)) return message
  const { throttleTimeMs: ofController = 0 } = message as { throttleTimeMs?: number }
  if (ofController > 0) channel.mute(ofController)
  const throttleTimeMs = channel.throttle.onRequest()
  return throttleTimeMs > ofController ? { ...message, throttleTimeMs } : message
}

/** Handles a raw SASL token, which clients send after SaslHandshake v0. A failed login gets no response. */
async function respondToBareMessage({ responses }: ServerConnection, login: Login, message: Buffer): Promise<void> {
  responses.observer = null
  const response = responses.defer('serial', 0)
  const { errorCode, authBytes } = await login.authenticate(message)
  if (errorCode !== ErrorCode.NONE) return response.sendNothing()
  const frame = Buffer.concat([Buffer.alloc(4), authBytes])
  frame.writeInt32BE(authBytes.length)
  response.send([frame])
}

function count(counters: ApiCounters, responses: number, elapsed: Millis): void {
  counters.responses += responses
  counters.timeMs += elapsed * responses
  if (elapsed > counters.timeMsMax) counters.timeMsMax = elapsed
  counters.onTime?.(elapsed, responses)
}

interface ResponseTarget {
  readonly apiVersion: number
  readonly correlationId: number
  readonly channel: ServerConnection
}

function encodeResponse<Services>(
  entry: ServedApi<Services>,
  version: number,
  correlationId: number,
  message: object,
): readonly Uint8Array[] {
  const writer = new Writer()
  writer.int32(0)
  writer.int32(correlationId)
  // The response to ApiVersions always has header version 0: the client does not know the broker's versions yet.
  if (version >= entry.flexibleFrom && entry.api.key !== API_VERSIONS_KEY) writer.int8(0)
  responseCodec(entry.api, version).write(writer, message as never)
  const size = writer.length - 4
  const chunks = writer.finish()
  const first = chunks[0]!
  first[0] = size >> 24
  first[1] = size >> 16
  first[2] = size >> 8
  first[3] = size
  return chunks
}

/** The parts of a node that a RequestTap may use. */
export interface TappedNode {
  /** The node's dispatcher, to which a RequestTap's handler passes on the requests that it has intercepted. */
  readonly frames: FrameHandler
  readonly turn: Turn
  readonly image: () => MetadataImage
  /** Tells the broker that the tap has refused a batch, so that the producer's next batches cannot overtake it. */
  readonly noteRefusal: FirstSequences['noteRefusal']
}

/**
 * Creates a handler that intercepts requests before the dispatcher, for fault injection and tracing. The handler sees
 * decrypted requests, and can observe responses through `ResponseQueue.redirect`.
 */
export type RequestTap = (node: TappedNode) => FrameHandler
