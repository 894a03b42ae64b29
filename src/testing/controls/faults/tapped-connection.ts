import { ErrorCode } from '#protocol/errors.js'
import { encodeRequest, encodeResponse, FRAME_SIZE_BYTES } from '#protocol/frame.js'
import type { Clock, Millis } from '../../../runtime/ports.js'
import type { ServerConnection } from '../../../server/connection.js'
import type { TappedNode } from '../../../server/dispatcher.js'
import type { ResponseOutput } from '../../../server/response-queue.js'
import {
  type ApiBody,
  type ClientRequest,
  expectsResponse,
  readRequestBody,
  readResponseBody,
} from '../../../services/trace/client-request.js'
import { itemKey, type TopicNames, visitItems } from '../../../services/trace/items.js'
import { layoutOf } from '../../../services/trace/layouts.js'
import type { RequestEntry, TraceLog } from '../../../services/trace/trace-log.js'
import type { ActiveFault, FaultList } from './fault-list.js'
import { type FaultPlan, NEW_SESSION, planFaults } from './fault-plan.js'
import { SessionPartitions } from './session-partitions.js'
import { hideNewTopics, type TransientErrors } from './transient-errors.js'

/** Is called for a request before faults are applied, so a fault that the watcher adds can hit that same request. */
export type RequestWatcher = (request: ClientRequest, frame: Buffer, connection: ServerConnection) => void

export interface TapParts extends TappedNode {
  readonly watchers: ReadonlySet<RequestWatcher>
  readonly faults: FaultList
  readonly transientErrors: TransientErrors | null
  readonly trace: TraceLog
  /** The real clock. Delays use it, because the timeouts of clients run in real time. */
  readonly clock: Clock
  /** The node's wall time, for the timestamps in the trace. */
  readonly wallTime: () => Millis
}

/** A request whose response has not been sent. */
interface Exchange {
  readonly request: ClientRequest
  readonly entry: RequestEntry
  readonly plan: FaultPlan | null
  /** The value of `FaultList.added` when the request arrived, to detect faults added while it waits. */
  readonly faultsAdded: number
  /** With transient errors, the topics that this Metadata request may create. */
  readonly newTopics: ReadonlySet<string> | null
}

/**
 * Traces the requests of one client connection, and applies the faults that hit them. The top row is the path of a
 * request. Below `onRequest` and `write` are the effects that each of these methods can apply.
 *
 *   ServerConnection -> onRequest -> dispatcher -> ResponseQueue -> write -> transport
 *                       delay, close, respond,                      add errors,
 *                       remove failed items                         lose the response
 */
export class TappedConnection implements ResponseOutput {
  readonly #connection: ServerConnection
  readonly #parts: TapParts
  /** The requests that await a response, oldest first. The server limits their number. */
  readonly #exchanges: Exchange[] = []
  readonly #session = new SessionPartitions()
  /** Set once a `noResponse` fault has hit. All later requests are ignored, because responses must stay in order. */
  isSilent = false

  constructor(connection: ServerConnection, parts: TapParts) {
    this.#connection = connection
    this.#parts = parts
    connection.responses.redirect(this)
  }

  /** Traces a request and applies the faults. `frame` must be copied if it is needed after this call. */
  onRequest(request: ClientRequest, frame: Buffer): void {
    const { faults, transientErrors, trace, wallTime, image } = this.#parts
    const entry = trace.addRequest(request, frame, wallTime())
    if (request.api.name === 'Produce') trace.examineProduce(entry, frame, this.#connection)
    if (this.isSilent) return
    for (const watcher of this.#parts.watchers) watcher(request, frame, this.#connection)
    if (request.api.name === 'Fetch') this.#session.onFetch(request, frame)

    // A request that gets a transient error does not count for the test's own faults. They apply to its retry.
    const refusal = transientErrors?.planRefusal(request, frame, image().topics) ?? null
    const candidates = refusal === null ? faults.candidatesFor(request) : []
    const kept = candidates.some(({ rule }) => rule.delayMs > 0) ? Buffer.from(frame) : frame
    const body = candidates.length === 0 ? null : readRequestBody(request, kept)
    const plan = body === null ? refusal : this.#plan(request, body, candidates)
    if (expectsResponse(request, frame)) {
      const newTopics = transientErrors?.findNewTopics(request, frame, image().topics) ?? null
      this.#exchanges.push({ request, entry, plan, faultsAdded: faults.added, newTopics })
    }

    if (plan === null) {
      this.#dispatch(frame)
      return
    }
    entry.fault = plan.effect
    const delaying = plan.hits.filter(({ rule }) => rule.delayMs > 0)
    if (delaying.length === 0) this.#carryOut(request, kept, plan)
    else this.#delay(delaying, kept.length, () => this.#carryOut(request, kept, plan))
  }

  #plan(request: ClientRequest, body: ApiBody, candidates: readonly ActiveFault[]): FaultPlan {
    const whole = request.api.name === 'Fetch' ? this.#session.withoutSession(body) : body
    return whole === null ? NEW_SESSION : planFaults(request, whole, candidates, this.#parts.image().topics)
  }

  #dispatch(frame: Buffer): void {
    this.#parts.frames.onFrame(this.#connection, frame, 0, frame.length)
  }

  /** Delays a request. Later requests of the connection wait too. */
  #delay(causes: readonly ActiveFault[], keptBytes: number, proceed: () => void): void {
    const { clock, faults, turn } = this.#parts
    const connection = this.#connection
    connection.responses.observer = null
    const place = connection.responses.defer('serial', keptBytes)
    const end = (): void => {
      timer.cancel()
      for (const cancel of cancels) cancel()
      if (connection.closed) {
        place.sendNothing()
        return
      }
      turn.enter()
      place.sendNothing()
      proceed()
      turn.leave()
    }
    const timer = clock.at(clock.now() + causes.reduce((sum, { rule }) => sum + rule.delayMs, 0), end)
    const cancels = [faults.onceRemoved(causes, end), connection.onceClosed(end)]
  }

  #carryOut(request: ClientRequest, frame: Buffer, plan: FaultPlan): void {
    const connection = this.#connection
    const { effect } = plan
    if (effect === 'noResponse') this.#fallSilent(plan.hits.at(-1)!)
    else if (effect === 'disconnect') connection.closeAfterResponses()
    else {
      const hasResponse = expectsResponse(request, frame)
      if (request.api.name === 'Produce') this.#noteRefusals(request, frame, plan)
      if (plan.response === undefined) this.#dispatch(plan.request ? requestFrame(request, plan.request) : frame)
      else if (hasResponse) connection.responses.send([responseFrame(request, plan.response)])
      // With acks=0, a closed connection is the only way to report an error.
      if (effect === 'loseResponse' || (effect === 'error' && !hasResponse)) connection.closeAfterResponses()
    }
  }

  /** Tells the broker about the batches that get an injected error, because it never sees them. */
  #noteRefusals(request: ClientRequest, frame: Buffer, plan: FaultPlan): void {
    const response = plan.response ?? plan.amend?.({})
    if (response === undefined) return
    const { image, noteRefusal } = this.#parts
    const layout = layoutOf(request.api, request.version)
    const nameOf: TopicNames = id => image().topics.byId(id)?.name
    const errorCodes = new Map<string, number>()
    visitItems(response, layout.response, {}, nameOf, (item, { errorCode }) => errorCodes.set(itemKey(item), errorCode))
    visitItems(readRequestBody(request, frame)!, layout.request, {}, nameOf, (item, { records }) => {
      const errorCode = errorCodes.get(itemKey(item))
      if (records != null && errorCode !== undefined) noteRefusal(item.topic!, item.partition!, records, errorCode)
    })
  }

  #fallSilent(cause: ActiveFault): void {
    const connection = this.#connection
    const close = (): void => connection.closeAfterResponses()
    this.isSilent = true
    if (cause.isRemoved) close()
    else connection.onceClosed(this.#parts.faults.onceRemoved([cause], close))
  }

  get bytesWaiting(): number {
    return this.#connection.transport.bytesWaiting
  }

  write(chunks: readonly Uint8Array[], done?: () => void): boolean {
    const [first] = chunks
    const bytes =
      chunks.length === 1 ? Buffer.from(first!.buffer, first!.byteOffset, first!.length) : Buffer.concat(chunks)
    const frames: Buffer[] = []
    let isChanged = false
    for (let at = 0; at < bytes.length;) {
      const frame = bytes.subarray(at, at + FRAME_SIZE_BYTES + bytes.readInt32BE(at))
      const sent = this.#onResponse(frame)
      if (sent !== null) frames.push(sent)
      isChanged ||= sent !== frame
      at += frame.length
    }
    if (frames.length > 0) return this.#connection.transport.write(isChanged ? frames : chunks, done)
    done?.()
    return true
  }

  /** Applies the faults to a response frame, which includes its size. Returns the frame to send, or null to drop it. */
  #onResponse(frame: Buffer): Buffer | null {
    const exchange = this.#exchanges[0]
    const correlationId = frame.length < 2 * FRAME_SIZE_BYTES ? null : frame.readInt32BE(FRAME_SIZE_BYTES)
    if (exchange === undefined || exchange.request.correlationId !== correlationId) return frame
    this.#exchanges.shift()
    const { request, entry, plan, newTopics } = exchange
    if (plan?.effect === 'loseResponse') return null
    const amend = plan?.amend ?? (this.#hasMissedFault(exchange) ? withoutRecords : null)
    const body =
      amend === null && newTopics === null ? null : readResponseBody(request, frame.subarray(FRAME_SIZE_BYTES))
    if (body !== null && newTopics !== null && hideNewTopics(body, newTopics)) entry.fault = 'error'
    const sent = body === null ? frame : responseFrame(request, amend?.(body) ?? body)
    this.#parts.trace.addResponse(entry, sent.subarray(FRAME_SIZE_BYTES))
    return sent
  }

  /**
   * Whether a matching fault was added while this Fetch was waiting for records. If so, its records are withheld, so
   * that the consumer sends a new Fetch, which the fault can hit. Otherwise it would receive records despite the fault.
   */
  #hasMissedFault({ request, faultsAdded }: Exchange): boolean {
    const { faults } = this.#parts
    return faultsAdded !== faults.added && request.api.name === 'Fetch' && faults.candidatesFor(request).length > 0
  }
}

function withoutRecords(response: ApiBody): ApiBody {
  for (const { partitions } of response.responses) {
    for (const partition of partitions) partition.records = Buffer.alloc(0)
  }
  return response
}

function requestFrame(request: ClientRequest, body: ApiBody): Buffer {
  return Buffer.concat(encodeRequest(request.api, request, body)).subarray(FRAME_SIZE_BYTES)
}

function responseFrame({ api, version, correlationId }: ClientRequest, body: ApiBody): Buffer {
  // Encode an UNSUPPORTED_VERSION response to ApiVersions as version 0. Brokers do that, and clients expect it.
  const isVersionError = api.name === 'ApiVersions' && body.errorCode === ErrorCode.UNSUPPORTED_VERSION
  return Buffer.concat(encodeResponse(api, isVersionError ? 0 : version, correlationId, body))
}
