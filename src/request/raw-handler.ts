import type { Api } from '#protocol/schema.js'
import type { FileRange } from '../runtime/ports.js'
import type { WorkSource } from '../runtime/work-budget.js'
import type { Throttle } from '../security/quota/throttle.js'
import type { Session } from '../security/session.js'
import type { RequestContext } from './request-context.js'

/**
 * When a request may start while earlier ones of its connection are in progress. Requests always start in the order in
 * which they arrive.
 *
 * - serial: after all earlier requests have their response. Later requests wait for it, so they see its effects.
 * - lookup: like `serial`, but consecutive lookups run together, because they change nothing. librdkafka asks for
 *   epochs and offsets with one request per partition, and after a restart each of them waits for the disk.
 * - commit: like `lookup`, for consecutive offset commits. They take effect in order when they start, and share a sync.
 *   A consumer that commits after each record would otherwise fall behind, and its heartbeats with it.
 * - alone: at once, unless another `alone` request is in progress. Fetch uses this, as each builds on the last.
 * - free: at once. Produce uses this, so that several acks=all requests can wait for replication together.
 */
export type RequestOrder = 'serial' | 'lookup' | 'commit' | 'alone' | 'free'

/**
 * Which requests may start behind a deferred one. A `chained` request is a Produce request that has not taken effect
 * yet. Only a few more Produce requests may start behind it, and their handler keeps them in order.
 */
export type DeferredOrder = RequestOrder | 'chained'

/**
 * A handler of the data path. It reads the request directly from the receive buffer and writes the bytes of the
 * response, so that no object is created per request or partition.
 */
export interface RawHandler<Services> {
  readonly order: RequestOrder
  // biome-ignore lint/suspicious/noExplicitAny: a table of handlers holds every shape
  readonly api: Api<any, any>
  /**
   * Handles one request. It must commit or defer the response before it returns, unless the request has no response.
   * Until then it may throw ProtocolError, which closes the connection.
   */
  readonly handleRaw: (services: Services, request: RawRequest) => void
}

/** One request in the receive buffer. The object is reused for the next request: it is valid only during the call. */
export interface RawRequest {
  readonly buffer: Buffer
  /** The body: `buffer[start, end)`. The bytes stay valid until gathered records are written at the end of the turn. */
  readonly start: number
  readonly end: number
  readonly apiVersion: number
  readonly correlationId: number
  /** The position and length of the client id in `buffer`. The length is -1 for a null client id. */
  readonly clientIdAt: number
  readonly clientIdBytes: number
  readonly channel: Channel
  /** Creates the RequestContext of this request, which stays valid after the handler returns. */
  context(): RequestContext
}

/** The connection of a request, as a raw handler sees it. */
export interface Channel extends WorkSource {
  readonly id: number
  readonly listenerName: string
  readonly session: Session
  /** The client's quotas; null if the cluster has none. */
  readonly throttle: Throttle | null
  readonly responses: Responses
  readonly closed: boolean
  /** Registers `forget` to be called once when the connection closes. Returns a function that unregisters it. */
  onceClosed(forget: () => void): () => void
  /** Like `onceClosed`, but `forget` is already called when the client has half-closed, because it may be dead. */
  onceLeft(forget: () => void): () => void
  /** Closes the connection and logs `why` as the reason. */
  refuse(why: string): void
  /** Hints that the client will probably send another request as soon as it has the response. */
  expectRequest?(): void
  /** Marks the client as a follower, whose fetches have priority over consumers when memory is short. */
  expectReplication?(): void
  /**
   * Keeps the buffer of the current request valid until the returned function is called. Meanwhile it counts towards
   * the memory limit for requests. Returns null if the request is in the shared receive buffer, which cannot be kept.
   */
  keepBuffer?(buffer: Buffer): (() => void) | null
  /** Notes that a response holds memory for which large requests may wait, until the returned function is called. */
  holdReservation?(): () => void
  /** Lends a pooled buffer of at least `bytes`. After `release`, it is freed when staged records have been written. */
  borrowBuffer?(bytes: number): { readonly buffer: Buffer; readonly release: () => void }
  /** Set by Produce if the client's requests have many partitions. The connection then reads into a larger buffer. */
  hasWideRequests?: boolean
  /** While the broker sends clients away, this makes the next request to a replica close the connection. */
  isDismissed?: boolean
  /** Set by Produce if the client writes with acks=0. It would lose records if the broker closed the connection. */
  hasAcksNone?: boolean
  /** True once the client has used a partition that can move to another broker. ClientDismissal reads it. */
  canMove?: boolean
  /** Set by Produce while a request is `chained`. Resolves after the last one, with whether later ones may proceed. */
  produceChain?: Promise<boolean> | null
  /** Whether requests or responses of any connection have to wait for memory. */
  readonly isMemoryShort?: boolean
}

/** The responses of one connection. They are sent in the order of the requests. */
export interface Responses {
  /** The buffer and position at which to write the response. Valid after `reserve`. */
  readonly buffer: Buffer
  readonly at: number
  /** Makes room for a response of at most `bytes`. Write it into `buffer` from `at` on, then call `commit`. */
  reserve(bytes: number): void
  /** Queues the response in `buffer[at, end)`. Its bytes may still be changed until the end of the turn. */
  commit(end: number): void
  /**
   * Queues a complete response. If `release` is given, the caller tracks the chunks' memory, and `release` is called
   * once they have been sent.
   */
  send(chunks: readonly Uint8Array[], release?: () => void): void
  /**
   * Whether `sendFiles` may be called now: the connection supports it, and no earlier response is waiting. `place` is
   * what `defer` returned for the request, or null.
   */
  takesFiles?(place: Response | null): boolean
  /** Immediately sends a response made of buffers and file ranges. Calls `release` when it has been sent. */
  sendFiles?(place: Response | null, parts: readonly (Uint8Array | FileRange)[], release: () => void): void
  /** Reserves a queue slot for a deferred response. The request holds `keptBytes` of memory until it is answered. */
  defer(order: DeferredOrder, keptBytes: number): Response
  /** Keeps all unsent responses back until the returned function is called. Meanwhile their bytes may be changed. */
  hold?(): () => void
}

/** A response that comes later. Call either `send` or `sendNothing`, once. */
export interface Response {
  /** True if the connection has closed, in which case the response will be dropped. */
  readonly isClosed: boolean
  /** Sends the response as a complete frame. Calls `release`, if given, once the chunks have been sent. */
  send(chunks: readonly Uint8Array[], release?: () => void): void
  /** Completes a request that has no response, such as Produce with acks=0. */
  sendNothing(): void
  /** Lets later requests start before this response is sent. The request must have taken effect and hold no memory. */
  allowNext?(): void
}

/** Declares a handler that works directly on the request and response bytes, without decoding them. */
export function rawHandler<Services>(
  // biome-ignore lint/suspicious/noExplicitAny: a table of handlers holds every shape
  api: Api<any, any>,
  order: RequestOrder,
  handleRaw: (services: Services, request: RawRequest) => void,
): RawHandler<Services> {
  return { api, order, handleRaw }
}
