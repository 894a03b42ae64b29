import { writeInt32 } from '#protocol/records/batch.js'
import { writeUnsignedVarint } from '#protocol/writer.js'
import { writeText } from '../wire.js'

/** The current leader, for a client that sent its request to another broker (KIP-951). */
export interface LeaderHint {
  readonly leaderId: number
  readonly leaderEpoch: number
  /** Address of the leader on the client's listener; null if unknown. */
  readonly endpoint: { readonly host: string; readonly port: number; readonly rack: string | null } | null
}

/** The encoded size of the CurrentLeader field: the leader id, the leader epoch and an empty tag section. */
export const CURRENT_LEADER_BYTES = 9

/** Writes the tagged field CurrentLeader of a partition, and returns its end. */
export function writeCurrentLeader(target: Buffer, at: number, tag: number, hint: LeaderHint): number {
  target[at] = tag
  target[at + 1] = CURRENT_LEADER_BYTES
  writeInt32(target, at + 2, hint.leaderId)
  writeInt32(target, at + 6, hint.leaderEpoch)
  target[at + 10] = 0
  return at + 11
}

/** An upper limit for the size of a leader's entry in NodeEndpoints. */
export function endpointBytes({ endpoint }: LeaderHint): number {
  return 4 + 3 + Buffer.byteLength(endpoint!.host) + 4 + 3 + Buffer.byteLength(endpoint!.rack ?? '') + 1
}

/** Encodes the field NodeEndpoints, which has each leader's address once. Returns null if no hint has an address. */
export function encodeEndpoints(hints: readonly (LeaderHint | null)[], count = hints.length): Buffer | null {
  const leaders = new Map<number, LeaderHint>()
  for (let i = 0; i < count; i++) {
    const hint = hints[i]
    if (hint?.endpoint != null) leaders.set(hint.leaderId, hint)
  }
  if (leaders.size === 0) return null
  const body = Buffer.allocUnsafe(8 + [...leaders.values()].reduce((sum, hint) => sum + endpointBytes(hint), 0))
  let end = writeUnsignedVarint(body, 0, leaders.size + 1)
  for (const { leaderId, endpoint } of leaders.values()) {
    writeInt32(body, end, leaderId)
    end = writeText(body, end + 4, endpoint!.host, true)
    writeInt32(body, end, endpoint!.port)
    end = writeText(body, end + 4, endpoint!.rack, true)
    body[end++] = 0
  }
  return body.subarray(0, end)
}

/** Writes the final tagged fields of a Produce or Fetch response, and returns their end. */
export function writeEndpoints(target: Buffer, at: number, endpoints: Buffer | null): number {
  target[at++] = endpoints === null ? 0 : 1
  if (endpoints === null) return at
  target[at] = 0
  at = writeUnsignedVarint(target, at + 1, endpoints.length)
  return at + endpoints.copy(target, at)
}
