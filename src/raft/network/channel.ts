import type { Address } from '../../runtime/host-addresses.js'
import type { CallFailure, OutboundCall } from '../machine/raft-calls.js'
import type { RequestSender } from './wire-calls.js'

/** Connections to the controller listeners of the other nodes in the quorum. */
export interface RaftChannel {
  /**
   * Returns a sender for a node, which connects on the first request. `nodeId` is below -1 for a bootstrap server.
   * Requests of one kind are sent in order. Fetch and DescribeQuorum have their own connections, because they may wait
   * long and must not delay a vote.
   */
  to(nodeId: number, address: Address, api: OutboundCall['api'] | 'describeQuorum'): RequestSender
  /** Closes all connections and rejects pending calls. */
  close(): void
}

/** A call that got no response. */
export class CallFailedError extends Error {
  override readonly name = 'CallFailedError'
  readonly failure: CallFailure

  constructor(failure: CallFailure, message: string) {
    super(message)
    this.failure = failure
  }
}

/** Converts a send error to the raft machine's CallFailure. */
export function failureOf(error: unknown): CallFailure {
  return error instanceof CallFailedError ? error.failure : 'disconnected'
}
