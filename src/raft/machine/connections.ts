import type { Millis } from '../../runtime/ports.js'
import type { OutboundCall } from './raft-calls.js'

export interface CallUnderWay {
  readonly correlationId: number
  readonly nodeId: number
  readonly call: OutboundCall
  /** When the request times out. */
  readonly deadline: Millis
}

/**
 * Allows one request per node at a time, and none during the retry backoff after a failure. A role change discards all
 * pending requests, because their responses no longer matter.
 */
export class QuorumConnections {
  readonly #requestTimeoutMs: Millis
  readonly #retryBackoffMs: Millis
  readonly #underWay = new Map<number, CallUnderWay>()
  readonly #backoffUntil = new Map<number, Millis>()
  #nextCorrelationId = 1

  constructor(requestTimeoutMs: Millis, retryBackoffMs: Millis) {
    this.#requestTimeoutMs = requestTimeoutMs
    this.#retryBackoffMs = retryBackoffMs
  }

  /** The earliest time at which the node can be called. It may be in the past. */
  readyAt(nodeId: number): Millis {
    const call = this.#underWay.get(nodeId)
    return Math.max(call?.deadline ?? 0, this.#backoffUntil.get(nodeId) ?? 0)
  }

  /** When the pending request to the node was sent, or -Infinity if there is none. */
  sentAt(nodeId: number): Millis {
    return (this.#underWay.get(nodeId)?.deadline ?? -Infinity) - this.#requestTimeoutMs
  }

  /** Whether a request to the node is in flight and has not timed out. */
  isBusy(nodeId: number, now: Millis): boolean {
    const call = this.#underWay.get(nodeId)
    return call !== undefined && call.deadline > now
  }

  /** Whether the node is in backoff after a failed request, or its pending request has timed out. */
  isFailing(nodeId: number, now: Millis): boolean {
    const call = this.#underWay.get(nodeId)
    if (call !== undefined && call.deadline <= now) return true
    return (this.#backoffUntil.get(nodeId) ?? 0) > now
  }

  /** Registers a request to a node, replacing any timed-out request, and returns the correlation id. */
  begin(nodeId: number, call: OutboundCall, now: Millis): number {
    const correlationId = this.#nextCorrelationId++
    this.#underWay.set(nodeId, { correlationId, nodeId, call, deadline: now + this.#requestTimeoutMs })
    this.#backoffUntil.delete(nodeId)
    return correlationId
  }

  /** Finds the pending request with this correlation id; undefined if this node no longer waits for its response. */
  find(correlationId: number): CallUnderWay | undefined {
    for (const call of this.#underWay.values()) if (call.correlationId === correlationId) return call
    return undefined
  }

  /** The request is complete. If `ok` is false, the retry backoff begins. */
  end(call: CallUnderWay, ok: boolean, now: Millis): void {
    if (this.#underWay.get(call.nodeId) !== call) return
    this.#underWay.delete(call.nodeId)
    if (!ok) this.#backoffUntil.set(call.nodeId, now + this.#retryBackoffMs)
  }

  /** Stops waiting for a node's response, and marks the request as failed. */
  giveUp(nodeId: number, now: Millis): void {
    const call = this.#underWay.get(nodeId)
    if (call !== undefined) this.end(call, false, now)
  }

  /** Blocks requests to a node until the given time, for failures that need more than the usual backoff. */
  backOff(nodeId: number, until: Millis): void {
    this.#backoffUntil.set(nodeId, until)
  }

  /** Forgets all pending requests, but keeps the retry backoffs. */
  reset(): void {
    this.#underWay.clear()
  }
}
