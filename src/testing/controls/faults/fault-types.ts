import type { WaitOptions } from '../data/data-types.js'

/**
 * Describes a fault: which client requests it hits, its effect, and how often. A request must match all filters that
 * are set. Use at most one of `error`, `disconnect`, `noResponse` and `loseResponse`. `delay` works with any or alone.
 */
export interface FaultOptions {
  /** Filter: one or more API names, such as 'Produce'. Default: all but ApiVersions and the SASL requests. */
  readonly api?: string | readonly string[] | undefined
  /** Filter: the name of a topic. With `error`, only this topic fails; the rest of the request is processed. */
  readonly topic?: string | undefined
  /** Filter: the index of a partition. With `error`, only this partition fails. */
  readonly partition?: number | undefined
  /** Filter: the id of a group. */
  readonly group?: string | undefined
  /** Filter: the `client.id` of the client. */
  readonly clientId?: string | undefined
  /** Filter: the node that receives the request. */
  readonly nodeId?: number | undefined

  /** Effect: rejects the request with this Kafka error, given by name ('NOT_LEADER_OR_FOLLOWER') or by code. */
  readonly error?: string | number | undefined
  /** Effect: closes the connection without processing the request. */
  readonly disconnect?: boolean | undefined
  /** Effect: ignores the request. The connection stays open but silent until the fault is removed. */
  readonly noResponse?: boolean | undefined
  /** Effect: processes the request, then closes the connection without a response. Use it to test retries. */
  readonly loseResponse?: boolean | undefined
  /** Effect: delays the request, before any other effect. Milliseconds or text such as '2s', in real time. */
  readonly delay?: number | string | undefined

  /** Lets this many matching requests pass first. `skip: 2, times: 1` hits only the third. */
  readonly skip?: number | undefined
  /** Ends the fault after this many hits. By default it lasts until `remove` or `reset`. */
  readonly times?: number | undefined
  /** The chance that a matching request is hit, from 0 to 1. Default: 1. */
  readonly probability?: number | undefined
  /** The integer seed for `probability`. The same seed gives the same sequence of hits. Default: 0. */
  readonly seed?: number | undefined
}

export interface HitOptions extends WaitOptions {
  /** The number of hits to wait for, including earlier ones. Default: 1. */
  readonly count?: number
}

/** An injected fault, as returned by `fault`. */
export interface Fault {
  /** The number of requests that the fault has hit. */
  readonly hits: number
  /** Waits until the fault has hit a request, or `count` requests. Rejects if the fault is removed before that. */
  hit(options?: HitOptions): Promise<void>
  /** Ends the fault. Delayed requests continue at once, and connections silenced by `noResponse` are closed. */
  remove(): void
}

export interface FaultControls {
  /**
   * Makes matching client requests fail or wait from now on. Throws if the options are invalid.
   *
   * @example const fault = kafka.fault({ api: 'Produce', error: 'NOT_LEADER_OR_FOLLOWER', times: 2 })
   */
  fault(options: FaultOptions): Fault
}

export interface PartitionControls {
  /**
   * Cuts the network between groups of node ids: `partition([1], [2, 3])` isolates node 1 from nodes 2 and 3. Clients
   * and unlisted nodes still reach every node. Cuts add up until `heal` is called.
   */
  partition(...sides: readonly (readonly number[])[]): void
  /** Restores all network links that `partition` has cut. */
  heal(): void
}
