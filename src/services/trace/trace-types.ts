/** Selects a part of the trace. An entry must match all filters that are set. */
export interface TraceOptions {
  /** One or more API names, such as 'Produce'. */
  readonly api?: string | readonly string[] | undefined
  readonly topic?: string | undefined
  readonly group?: string | undefined
  readonly clientId?: string | undefined
  readonly nodeId?: number | undefined
}

/** The fields of a message, named as in Kafka's protocol but in camel case. Records and credentials are left out. */
// biome-ignore lint/suspicious/noExplicitAny: each API and version has its own fields
export type TracedMessage = Readonly<Record<string, any>>

/** A request of a client and its response. */
export interface TracedRequest {
  /** When the request arrived: milliseconds since 1970 by the clock of the broker. */
  readonly timestamp: number
  readonly nodeId: number
  readonly clientId: string | null
  readonly api: string
  readonly version: number
  /** The topics and groups that the request or its response names. */
  readonly topics: readonly string[]
  readonly groups: readonly string[]
  /** The request, or null if it contains credentials, is too large or cannot be read. */
  readonly request: TracedMessage | null
  /** The response, or null if none was sent, or if it is too large or cannot be read. */
  readonly response: TracedMessage | null
  /** The names of the errors anywhere in the response, each once. */
  readonly errors: readonly string[]
  /** The time until the response was sent; null if none was sent. */
  readonly durationMs: number | null
  /** The effect of the fault that hit the request, or null. */
  readonly fault: 'error' | 'disconnect' | 'noResponse' | 'loseResponse' | 'delay' | null
}

/** The start of a rebalance. */
export interface TracedRebalance {
  readonly timestamp: number
  readonly nodeId: number
  readonly group: string
  /** The generation or group epoch before the rebalance. */
  readonly generation: number
  /** A human-readable reason for the rebalance. */
  readonly reason: string
}

/** The recorded requests and rebalances, oldest first. All fields can be written as JSON. */
export interface Trace {
  readonly requests: readonly TracedRequest[]
  /** The rebalances of groups. The list is empty if the options filter by `api`, `topic` or `clientId`. */
  readonly rebalances: readonly TracedRebalance[]
  /** The number of older entries that are no longer kept, whether or not they match the options. */
  readonly dropped: number
  /**
   * Warnings about producers: `acks` other than all, retries without idempotence, and a key that was written to several
   * partitions.
   */
  readonly warnings: readonly string[]
  /** The requests, rebalances and warnings as human-readable lines. The format may change. */
  readonly text: string
}

export interface TraceControls {
  /** Returns the most recent client requests with their responses, and the most recent group rebalances. */
  trace(options?: TraceOptions): Trace
}
