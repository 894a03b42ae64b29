/**
 * A shard is a machine whose state is the result of replaying one partition. Its driver (shard.ts) appends the records
 * and sends the responses that the machine returns as effects. See the principles in docs/internals/architecture.md.
 */
import type { ErrorCode } from '#protocol/errors.js'
import type { VerificationGuard } from '#storage/producers/verification-guards.js'
import type { Machine, Ticket } from '../runtime/machine.js'
import type { LogLevel, Millis } from '../runtime/ports.js'

/** A record of a shard as stored in the log. Machines extend it with the decoded content. */
export interface ShardRecord {
  readonly key: Uint8Array
  /** The encoded value, or null for a tombstone. */
  readonly value: Uint8Array | null
}

/** The offset of a record and the producer id of its transaction (-1 for none). */
export interface RecordOrigin {
  readonly offset: number
  readonly producerId: number
}

/** The producer of transactional records. */
export interface VerifiedProducer {
  readonly producerId: number
  readonly producerEpoch: number
  /** The token from `beginVerification`, proving that the transaction is open. A later marker invalidates it. */
  readonly guard: VerificationGuard | null
}

/** A commit or abort marker from the transaction coordinator. It ends a producer's transaction in this partition. */
export interface TransactionMarker {
  readonly producerId: number
  readonly producerEpoch: number
  readonly isCommit: boolean
  /** The leader epoch of the transaction coordinator's partition. The log refuses markers of an earlier coordinator. */
  readonly coordinatorEpoch: number
  /** The version of the transaction protocol (0, 1 or 2, KIP-890). It decides how the log checks the epoch. */
  readonly transactionVersion: number
}

/** An input of a shard's state machine. Use `wallTimeMs` only for stored timestamps, never for deadlines. */
export type ShardEvent<Command> =
  | { readonly type: 'command'; readonly ticket: Ticket; readonly command: Command; readonly wallTimeMs: Millis }
  /** The machine's `deadline` has been reached. */
  | { readonly type: 'tick'; readonly wallTimeMs: Millis }
  /** The log has been replayed, so the machine may start its timers. This is always the first event. */
  | { readonly type: 'loaded'; readonly wallTimeMs: Millis }

export type ShardEffect<Response, Rec extends ShardRecord> =
  /**
   * Appends records to the log and applies them to the state at once. With `atomic`, they go into one batch, so the
   * machine must have checked that they fit (see `ShardLimits`). Otherwise they may span several batches.
   *
   * With a `producer`, the records belong to that producer's transaction. They get their own batch, and are applied
   * only after the log has accepted it. If the log refuses the batch, say because the producer is fenced, the current
   * command fails and its remaining effects are dropped. So only a command, never a timer, may append such records.
   */
  | {
      readonly type: 'append'
      readonly records: readonly Rec[]
      readonly atomic: boolean
      /** Whether the machine has applied the records already. Such records may exceed the batch size limit. */
      readonly isReplayed?: boolean
      readonly producer?: VerifiedProducer
    }
  /** Sends a response once everything appended so far is committed. */
  | { readonly type: 'response'; readonly ticket: Ticket; readonly response: Response }
  /** Sends an error instead of a response, once everything appended so far is committed. */
  | { readonly type: 'refuse'; readonly ticket: Ticket; readonly error: ErrorCode }
  /** Calls a listener outside the machine, for example to report a rebalance. */
  | { readonly type: 'notify'; readonly notify: () => void }
  | { readonly type: 'log'; readonly level: LogLevel; readonly fields: object; readonly message: string }

export interface ShardMachine<Command, Response, Rec extends ShardRecord>
  extends Machine<ShardEvent<Command>, ShardEffect<Response, Rec>> {
  /** Applies a record. Replicated state changes only here, both while loading and afterwards. */
  replay(record: Rec, origin: RecordOrigin): void
  /** Applies the control record that ends a transaction of a producer. */
  replayMarker(producerId: number, isCommitted: boolean): void
  /** Releases the shared resources of the machine when its shard is dropped. No method is called afterwards. */
  close(): void
}

/** A live view of the limits of a shard's log. */
export interface ShardLimits {
  /** The largest batch in bytes (`max.message.bytes` of the topic). */
  readonly batchBytesMax: number
  /**
   * How far this node's wall time may be ahead, because no second clock confirms it. The shard must delay each expiry
   * by this much. It may be Infinity.
   */
  readonly expiryLagMs?: Millis
}

const BATCH_HEADER_BYTES = 61

/** How many bytes a zigzag varint of a length takes. */
function lengthBytes(length: number): number {
  return length < 64 ? 1 : length < 8192 ? 2 : length < 1_048_576 ? 3 : length < 134_217_728 ? 4 : 5
}

/** The encoded size of the record at position `index` in a batch whose records all have the same timestamp. */
export function recordBytes(record: ShardRecord, index: number): number {
  const { key, value } = record
  const valueBytes = value === null ? 1 : lengthBytes(value.length) + value.length
  const body = 3 + lengthBytes(index) + lengthBytes(key.length) + key.length + valueBytes
  return lengthBytes(body) + body
}

/** The bytes of a batch of these records, uncompressed. */
export function batchBytes(records: readonly ShardRecord[]): number {
  let bytes = BATCH_HEADER_BYTES
  for (let index = 0; index < records.length; index++) bytes += recordBytes(records[index]!, index)
  return bytes
}
