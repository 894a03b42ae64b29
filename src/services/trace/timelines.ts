import { FRAME_SIZE_BYTES } from '#protocol/frame.js'
import { addressText } from '../../runtime/host-addresses.js'
import type { Logger, Timer } from '../../runtime/ports.js'
import type { FrameHandler, ServerConnection } from '../../server/connection.js'
import { shortClientId } from '../../server/current-request.js'
import { OPENING_APIS } from './client-apis.js'
import { readClientRequest } from './client-request.js'
import { ClientTimeline, type Completion, type TimelineClock } from './client-timeline.js'
import type { TopicNames } from './items.js'
import type { TimelineSnapshot } from './timeline-types.js'

export const WATCHED_CLIENTS_MAX = 16
/** A timeline that nobody has read for this long is dropped. */
export const WATCH_MS = 30_000
/** Maximum number of unanswered requests that are tracked per connection. */
const WAITING_MAX = 1000
const HEADER_BYTES_MIN = 10

export interface TimelineParts {
  readonly nodeId: number
  readonly server: { frames: FrameHandler }
  readonly nameOf: TopicNames
  /** A real-time clock. The node's own clock is not used, because tests can move it. */
  readonly clock: TimelineClock
  readonly logger: Logger
}

interface Waiting {
  /** The requests that await a response, oldest first. */
  readonly requests: { readonly correlationId: number; readonly complete: Completion }[]
  readonly stopObserving: () => void
}

/** Records the requests of watched clients. While no client is watched, requests bypass this class entirely. */
export class Timelines {
  readonly #parts: TimelineParts
  readonly #frames: FrameHandler
  readonly #tap: FrameHandler
  readonly #watches = new Map<string, { readonly timeline: ClientTimeline; readonly expiry: Timer }>()
  readonly #waiting = new Map<ServerConnection, Waiting>()

  constructor(parts: TimelineParts) {
    const { frames } = parts.server
    this.#parts = parts
    this.#frames = frames
    this.#tap = {
      orderOf: (kind, apiKey) => frames.orderOf(kind, apiKey),
      onFrame: (connection, buffer, start, end) => {
        const watch = end - start < HEADER_BYTES_MIN ? undefined : this.#watches.get(shortClientId(buffer, start))
        if (watch !== undefined)
          this.#guarded(() => this.#onRequest(watch.timeline, connection, buffer.subarray(start, end)))
        frames.onFrame(connection, buffer, start, end)
      },
    }
  }

  /** Starts or continues recording. Returns null if too many other clients are watched. */
  watch(clientId: string): TimelineSnapshot | null {
    const { clock, nameOf, server } = this.#parts
    const before = this.#watches.get(clientId)
    if (before === undefined && this.#watches.size >= WATCHED_CLIENTS_MAX) return null
    before?.expiry.cancel()
    const timeline = before?.timeline ?? new ClientTimeline(clock, nameOf)
    this.#watches.set(clientId, { timeline, expiry: clock.at(clock.now() + WATCH_MS, () => this.#drop(clientId)) })
    server.frames = this.#tap
    return timeline.snapshot()
  }

  #drop(clientId: string): void {
    this.#watches.get(clientId)?.expiry.cancel()
    this.#watches.delete(clientId)
    if (this.#watches.size > 0) return
    this.#parts.server.frames = this.#frames
    for (const { stopObserving } of this.#waiting.values()) stopObserving()
  }

  /** Calls `record`, and shields the client from any exception. After an exception, all timelines are dropped. */
  #guarded(record: () => void): void {
    try {
      record()
    } catch (error) {
      this.#parts.logger.error({ err: error }, 'dropping the timelines of clients: cannot record a request')
      for (const clientId of this.#watches.keys()) this.#drop(clientId)
    }
  }

  #onRequest(timeline: ClientTimeline, connection: ServerConnection, frame: Buffer): void {
    if (connection.listenerKind !== 'broker' || connection.login?.expectsBareMessage) return
    const request = readClientRequest(this.#parts.nodeId, frame)
    if (request === null || (connection.gate !== null && !OPENING_APIS.has(request.api.name))) return
    const { clientAddress: host, clientPort: port } = connection
    const complete = timeline.add(request, frame, addressText({ host, port }))
    if (complete === null) return
    const { requests } = this.#waiting.get(connection) ?? this.#observe(connection)
    if (requests.length < WAITING_MAX) requests.push({ correlationId: request.correlationId, complete })
  }

  #observe(connection: ServerConnection): Waiting {
    const waiting: Waiting = {
      requests: [],
      stopObserving: () => {
        forgetClose()
        connection.responses.onWrite = null
        this.#waiting.delete(connection)
      },
    }
    const forgetClose = connection.onceClosed(() => {
      for (const { complete } of waiting.requests) complete(null)
      waiting.stopObserving()
    })
    connection.responses.onWrite = chunks => this.#guarded(() => onResponses(waiting, Buffer.concat(chunks)))
    this.#waiting.set(connection, waiting)
    return waiting
  }
}

/** Completes the waiting requests whose responses are in `bytes`. Other responses are skipped. */
function onResponses({ requests, stopObserving }: Waiting, bytes: Buffer): void {
  for (let at = 0; at < bytes.length && requests.length > 0;) {
    const frame = bytes.subarray(at + FRAME_SIZE_BYTES, at + FRAME_SIZE_BYTES + bytes.readInt32BE(at))
    if (frame.length >= 4 && frame.readInt32BE(0) === requests[0]!.correlationId) requests.shift()!.complete(frame)
    at += FRAME_SIZE_BYTES + frame.length
  }
  if (requests.length === 0) stopObserving()
}
