import * as batch from '#protocol/records/batch.js'
import { coordinatorEpochOf, readControlMarker } from '#protocol/records/control.js'
import { LogError } from '../log-error.js'
import type { AbortedTransaction } from '../segment/aborted-index.js'
import { ProducerEntry, type ProducerSource } from './producer-entry.js'
import type { ProducerLimit } from './producer-limit.js'
import { type VerificationGuard, VerificationGuards, type VerificationRequest } from './verification-guards.js'

/** The origin of a batch. It decides who assigns offsets and how producers are checked. */
export type AppendOrigin =
  /** Sent by a producer: the log assigns offsets and checks sequences. */
  | 'client'
  /** Fetched from the leader: the batches are appended unchanged. */
  | 'replication'
  /** Written by a coordinator on this broker: the log assigns offsets and checks transaction markers. */
  | 'coordinator'
  /** Written by the Raft leader of the metadata log: the log assigns offsets. */
  | 'raft'

/** The options of an append that decide how its producer is checked. */
export interface ProducerChecks {
  readonly origin: AppendOrigin
  /** The version of the transaction protocol (0, 1 or 2, KIP-890), for transaction markers. Default: 0. */
  readonly transactionVersion?: number
  /** The result of `beginVerification`, for the first batch of a transaction. */
  readonly guard?: VerificationGuard | null
  /** Whether a transaction's first batch must come with a valid verification `guard` (KIP-890). Default: no. */
  readonly verification?: { readonly transactionVerification: boolean }
}

/** A producer's state, as reported by DescribeProducers. */
export interface ActiveProducer {
  readonly producerId: number
  readonly producerEpoch: number
  readonly lastSequence: number
  readonly lastTimestamp: number
  readonly coordinatorEpoch: number
  /** The first offset of the producer's open transaction; -1 if it has none. */
  readonly currentTransactionStartOffset: number
}

/** How many ended transactions a log remembers while it does not know that their markers are committed. */
const DECIDED_MAX = 8192

/** A transaction that a marker has ended. */
interface DecidedTransaction {
  readonly firstOffset: number
  readonly markerOffset: number
}

/**
 * A whole ProducerState as JSON values. Unlike a producer snapshot, it includes all recent batches of each producer,
 * and the transactions that have ended.
 */
export interface DumpedProducers {
  readonly entries: readonly (readonly number[])[]
  readonly decided: readonly (readonly [firstOffset: number, markerOffset: number])[]
  readonly evictedBelow?: number
}

/**
 * The producer state of a log up to `endOffset`: epochs, last sequences and open transactions. It can be rebuilt from
 * the batches.
 */
export class ProducerState {
  /** The state reflects all batches below this offset. */
  endOffset: number
  /** Whether the state lacks the producers of records that are only in the object store (see replay.ts). */
  isPartial = false
  /** The batch that `findDuplicate` has found. */
  duplicateBaseOffset = -1
  duplicateLastOffset = -1
  duplicateTimestamp = -1
  /** The state may lack producers whose last batch is below this offset, because they were evicted. */
  evictedBelow = 0
  /** The highest id of the producers that were evicted before they were idle, and the latest of their `usedAt`. */
  droppedIdMax = -1
  droppedAt = 0
  /** The producers by id. Once the state has a limit, the one that has been idle longest comes first. */
  #entries = new Map<number, ProducerEntry>()
  #limit: ProducerLimit | null = null
  /** Maps the first offset of each open transaction to its producer id, in ascending order of the offsets. */
  readonly #open = new Map<number, number>()
  /** Ended transactions whose marker may be above the high watermark, in the order of the markers. */
  #decided: DecidedTransaction[] = []
  /** The verification guards (KIP-890) of transactions that await the coordinator's check. Created on first use. */
  #guards: VerificationGuards | null = null

  constructor(endOffset: number) {
    this.endOffset = endOffset
  }

  get count(): number {
    return this.#entries.size
  }

  /** Whether any known producer has an open transaction, or has ended one. */
  get hasTransactions(): boolean {
    for (const entry of this.entries()) if (entry.transactionStart >= 0 || entry.coordinatorEpoch >= 0) return true
    return false
  }

  entries(): IterableIterator<ProducerEntry> {
    return this.#entries.values()
  }

  /** Adds a producer from a snapshot. Call `sortOpen` after all are added, and only then give the state a limit. */
  load(entry: ProducerEntry): void {
    this.#entries.set(entry.producerId, entry)
    if (entry.transactionStart >= 0) this.#open.set(entry.transactionStart, entry.producerId)
  }

  sortOpen(): void {
    const sorted = [...this.#open].sort((left, right) => left[0] - right[0])
    this.#open.clear()
    for (const [offset, producerId] of sorted) this.#open.set(offset, producerId)
  }

  dump(): DumpedProducers {
    return {
      entries: Array.from(this.#entries.values(), entry => entry.dump()),
      decided: this.#decided.map(({ firstOffset, markerOffset }) => [firstOffset, markerOffset]),
      ...(this.evictedBelow > 0 && { evictedBelow: this.evictedBelow }),
    }
  }

  /** The reverse of `dump`. */
  static restore({ entries, decided, evictedBelow = 0 }: DumpedProducers, endOffset: number): ProducerState {
    const state = new ProducerState(endOffset)
    for (const numbers of entries) state.load(ProducerEntry.restore(numbers))
    state.sortOpen()
    state.#decided = decided.map(([firstOffset, markerOffset]) => ({ firstOffset, markerOffset }))
    state.evictedBelow = evictedBelow
    return state
  }

  /**
   * Whether the log has this batch already. If so, the `duplicate...` properties describe it.
   *
   * Throws LogError UNKNOWN_PRODUCER_ID if the sequence belongs to a transaction that has ended. A client that aborts
   * while a response is lost may give that sequence to a new record. Acknowledging it as a duplicate would leave it out
   * of the next transaction. Appending it is no better, because it could also be a late copy of the aborted batch.
   */
  findDuplicate(buffer: Uint8Array, position: number): boolean {
    const entry = this.#entries.get(batch.producerId(buffer, position))
    if (entry === undefined || entry.epoch !== batch.producerEpoch(buffer, position)) return false
    const first = batch.baseSequence(buffer, position)
    const slot = entry.slotOf(first, batch.lastSequence(buffer, position))
    if (slot < 0) return false
    const isEnded = entry.transactionStart < 0 || entry.lastOffsetAt(slot) < entry.transactionStart
    if (isEnded && batch.isTransactional(buffer, position)) {
      const text = `Sequence ${first} of producer ${entry.producerId} was used in a transaction that has ended`
      throw new LogError('UNKNOWN_PRODUCER_ID', text)
    }
    this.duplicateLastOffset = entry.lastOffsetAt(slot)
    this.duplicateBaseOffset = this.duplicateLastOffset - entry.offsetDeltaAt(slot)
    this.duplicateTimestamp = entry.timestampAt(slot)
    // The producer may lose this response too.
    this.#use(entry.producerId, 'client')
    return true
  }

  /** Throws LogError NOT_ENOUGH_REPLICAS if the producer is new and must wait. All clients retry after that error. */
  requireRoom(producerId: number): void {
    if (this.#entries.has(producerId) || this.#limit?.admits(this, producerId) !== false) return
    throw new LogError('NOT_ENOUGH_REPLICAS', `The node has no room for the new producer ${producerId}`)
  }

  /** Whether the batch has an unknown producer, and `check` would accept its sequence. */
  beginsProducer(buffer: Uint8Array, position: number): boolean {
    const producerId = batch.producerId(buffer, position)
    if (!batch.hasProducerId(buffer, position) || this.#entries.has(producerId)) return false
    const guard = this.#guards?.get(producerId)
    return guard === undefined || batch.baseSequence(buffer, position) <= verifiedSequenceMax(undefined, guard)
  }

  /**
   * Checks a batch against the state of its producer. Throws LogError: INVALID_PRODUCER_EPOCH,
   * OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_TXN_STATE, TRANSACTION_COORDINATOR_FENCED.
   */
  check(buffer: Uint8Array, position: number, options: ProducerChecks): void {
    const producerId = batch.producerId(buffer, position)
    const entry = this.#entries.get(producerId)
    if (batch.isControl(buffer, position)) {
      if (entry !== undefined) checkMarker(entry, buffer, position, options.transactionVersion ?? 0)
      return
    }
    const guard = this.#guards?.get(producerId)
    if (batch.isTransactional(buffer, position)) checkTransaction(entry, guard, buffer, position, options)
    if (entry !== undefined) checkEpoch(entry, batch.producerEpoch(buffer, position))
    if (guard !== undefined && options.origin === 'client') checkVerifiedSequence(entry, guard, buffer, position)
    if (entry !== undefined) checkData(entry, buffer, position, options.origin)
  }

  /**
   * Starts verifying a transaction and returns the guard to append with. Returns null if the transaction is already
   * open in this log and so needs no verification. Throws LogError INVALID_PRODUCER_EPOCH.
   */
  beginVerification(request: VerificationRequest): VerificationGuard | null {
    const { producerId, producerEpoch } = request
    const entry = this.#entries.get(producerId)
    if (entry !== undefined) checkEpoch(entry, producerEpoch)
    if (isOpen(entry, producerEpoch)) return null
    return (this.#guards ??= new VerificationGuards()).take(request)
  }

  /** Takes over the verification guards of `other`. Both states must describe the same batches. */
  adoptGuards(other: ProducerState): void {
    this.#guards = other.#guards
  }

  /**
   * Applies a batch whose offsets are assigned. For a marker, returns the transaction that the marker ends. If that
   * transaction was aborted, the caller must add it to the transaction index.
   */
  apply(buffer: Uint8Array, position: number, source: ProducerSource = 'stored'): EndedTransaction | null {
    const producerId = batch.producerId(buffer, position)
    const lastOffset = batch.lastOffset(buffer, position)
    this.endOffset = lastOffset + 1
    if (batch.isControl(buffer, position)) return this.#applyMarker(producerId, buffer, position, source)
    const isTransactional = batch.isTransactional(buffer, position)
    if (isTransactional) this.#guards?.onBatch(producerId)
    const entry = this.#use(producerId, source)
    entry.addBatch(
      batch.producerEpoch(buffer, position),
      batch.lastSequence(buffer, position),
      lastOffset,
      batch.lastOffsetDelta(buffer, position),
      batch.maxTimestamp(buffer, position),
    )
    if (isTransactional && entry.transactionStart < 0) {
      entry.transactionStart = batch.baseOffset(buffer, position)
      this.#open.set(entry.transactionStart, producerId)
    }
    return null
  }

  #applyMarker(
    producerId: number,
    buffer: Uint8Array,
    position: number,
    source: ProducerSource,
  ): EndedTransaction | null {
    this.#guards?.onMarker(producerId, batch.producerEpoch(buffer, position))
    // The marker may be null: compaction can empty a marker batch but keep it for its producer epoch.
    const marker = readControlMarker(buffer, position)
    if (marker === null || (marker.type !== 'COMMIT' && marker.type !== 'ABORT')) return null
    const entry = this.#use(producerId, source)
    const firstOffset = entry.transactionStart
    const timestamp = batch.maxTimestamp(buffer, position)
    entry.endTransaction(batch.producerEpoch(buffer, position), coordinatorEpochOf(marker.value), timestamp)
    if (firstOffset < 0) return null
    const markerOffset = batch.lastOffset(buffer, position)
    this.#open.delete(firstOffset)
    this.#decided.push({ firstOffset, markerOffset })
    // Drop the older half of the list. The high watermark has long passed these markers.
    if (this.#decided.length > DECIDED_MAX) this.#decided.splice(0, DECIDED_MAX / 2)
    const [nextOpen] = this.#open.keys()
    return {
      isAborted: marker.type === 'ABORT',
      producerId,
      firstOffset,
      lastOffset: markerOffset,
      lastStableOffset: nextOpen ?? markerOffset + 1,
    }
  }

  /**
   * Returns the offset at which read_committed consumers must stop: the start of the earliest transaction that is open
   * or whose marker is not replicated yet. Returns Infinity if there is no such transaction.
   */
  firstUnstableOffset(highWatermark: number): number {
    let first = Infinity
    for (let index = this.#decided.length - 1; index >= 0; index--) {
      const { firstOffset, markerOffset } = this.#decided[index]!
      if (markerOffset < highWatermark) break
      first = Math.min(first, firstOffset)
    }
    for (const offset of this.#open.keys()) return Math.min(first, offset)
    return first
  }

  /** Takes over each producer's recent batches from `other`, so that more duplicates can be recognized. */
  adoptBatches(other: ProducerState): void {
    for (const [producerId, entry] of this.#entries) {
      const known = other.#entries.get(producerId)
      if (known !== undefined) entry.adoptBatches(known)
    }
  }

  /** Takes over the producers that only `other` knows, because their batches were deleted before this log began. */
  adoptEarlier(other: ProducerState): void {
    const earlier = [...other.evictable()].filter(({ producerId }) => !this.#entries.has(producerId))
    this.evictedBelow = Math.max(this.evictedBelow, other.evictedBelow)
    this.#noteDropped(other.droppedIdMax, other.droppedAt)
    if (earlier.length === 0) return
    this.#entries = new Map([...earlier.map(entry => [entry.producerId, entry] as const), ...this.#entries])
    for (const entry of earlier) this.#count(entry, 1)
  }

  /** Continues a producer's sequence after its last batch, which the log has lost. Opens no transaction. */
  adoptLostBatch({ producerId, epoch, lastSequence, lastOffset, lastOffsetDelta, lastTimestamp }: ProducerEntry): void {
    const entry = this.#entries.get(producerId) ?? this.#use(producerId, 'stored')
    if (epoch >= entry.epoch && lastOffset > entry.lastOffset)
      entry.addBatch(epoch, lastSequence, lastOffset, lastOffsetDelta, lastTimestamp)
  }

  get(producerId: number): ProducerEntry | undefined {
    return this.#entries.get(producerId)
  }

  /** Sorted by id, because the order of the entries depends on the clock. */
  activeProducers(): ActiveProducer[] {
    const entries = [...this.#entries.values()].sort((left, right) => left.producerId - right.producerId)
    return entries.map(entry => ({
      producerId: entry.producerId,
      producerEpoch: entry.epoch,
      lastSequence: entry.lastSequence,
      lastTimestamp: entry.lastTimestamp,
      coordinatorEpoch: entry.coordinatorEpoch,
      currentTransactionStartOffset: entry.transactionStart,
    }))
  }

  /**
   * Removes expired verification guards, and producers idle for `expirationMs` with no open transaction. The limit must
   * confirm that they are idle, because a busy producer may write records with old timestamps.
   */
  expire(nowMs: number, expirationMs: number): number {
    this.#guards?.expire(nowMs, expirationMs)
    const before = this.#entries.size
    for (const entry of this.#entries.values()) {
      const isOld = entry.transactionStart < 0 && nowMs - entry.lastTimestamp >= expirationMs
      if (isOld && this.#limit?.isIdle(entry.usedAt, expirationMs) !== false) this.#remove(entry)
    }
    return before - this.#entries.size
  }

  /** Forgets ended transactions below the new log start offset. */
  startMoved(logStartOffset: number): void {
    this.#decided = this.#decided.filter(transaction => transaction.markerOffset >= logStartOffset)
    if (this.endOffset < logStartOffset) this.endOffset = logStartOffset
  }

  /** Forgets the ended transactions whose markers are below the high watermark. They no longer hold consumers back. */
  forgetCommitted(highWatermark: number): void {
    const decided = this.#decided
    if (decided.length === 0 || decided[0]!.markerOffset >= highWatermark) return
    this.#decided = decided.filter(({ markerOffset }) => markerOffset >= highWatermark)
  }

  /**
   * Counts the producers towards `limit` instead of an earlier one; only ProducerLimit calls this. Producers from a
   * snapshot count as used now. They are sorted by their offsets, because Kafka's snapshots have no order.
   */
  join(limit: ProducerLimit): void {
    if (this.#limit === null) {
      this.droppedAt = limit.now()
      const entries = [...this.#entries.values()].sort((left, right) => left.lastOffset - right.lastOffset)
      this.#entries.clear()
      for (const entry of entries) this.#entries.set(entry.producerId, entry)
      for (const entry of entries) entry.usedAt = this.droppedAt
    }
    for (const entry of this.#entries.values()) this.#count(entry, -1)
    this.#limit = limit
    for (const entry of this.#entries.values()) this.#count(entry, 1)
  }

  /** Yields the producers without an open transaction, beginning with the one that has been idle longest. */
  *evictable(): Generator<ProducerEntry, undefined> {
    for (const entry of this.#entries.values()) if (entry.transactionStart < 0) yield entry
  }

  /** Only ProducerLimit calls this. */
  evict(entry: ProducerEntry): void {
    const limit = this.#limit!
    this.#remove(entry)
    this.evictedBelow = this.endOffset
    limit.evictedCount++
    if (!limit.isIdle(entry.usedAt)) this.#noteDropped(entry.producerId, entry.usedAt)
  }

  #noteDropped(producerId: number, usedAt: number): void {
    if (producerId < 0) return
    this.droppedAt = this.droppedIdMax < 0 ? usedAt : Math.max(this.droppedAt, usedAt)
    this.droppedIdMax = Math.max(this.droppedIdMax, producerId)
  }

  #remove(entry: ProducerEntry): void {
    this.#entries.delete(entry.producerId)
    this.#count(entry, -1)
  }

  #count({ source }: ProducerEntry, change: 1 | -1): void {
    if (this.#limit === null) return
    this.#limit.count += change
    if (source === 'stored') this.#limit.storedCount += change
  }

  /** Finds or adds a producer that writes now. A busy producer moves to the end only once a second. */
  #use(producerId: number, source: ProducerSource): ProducerEntry {
    const usedAt = this.#limit?.now() ?? 0
    let entry = this.#entries.get(producerId)
    if (entry?.usedAt === usedAt && entry.source === source) return entry
    if (entry !== undefined) this.#remove(entry)
    else if (source !== 'client') this.#limit?.makeRoom(source)

    entry ??= new ProducerEntry(producerId)
    entry.usedAt = usedAt
    entry.source = source
    this.#entries.set(producerId, entry)
    this.#count(entry, 1)
    return entry
  }
}

/** A transaction that a marker has ended. */
export interface EndedTransaction extends AbortedTransaction {
  readonly isAborted: boolean
}

function checkEpoch(entry: ProducerEntry, epoch: number): void {
  if (epoch >= entry.epoch) return
  const text = `Epoch ${epoch} of producer ${entry.producerId} is smaller than the last seen epoch ${entry.epoch}`
  throw new LogError('INVALID_PRODUCER_EPOCH', text)
}

/** Whether the producer has an open transaction in this producer epoch. Earlier epochs do not count. */
function isOpen(entry: ProducerEntry | undefined, producerEpoch: number): boolean {
  return entry !== undefined && entry.transactionStart >= 0 && entry.epoch === producerEpoch
}

/** Checks that a transaction's first batch comes with a valid verification guard (KIP-890). */
function checkTransaction(
  entry: ProducerEntry | undefined,
  guard: VerificationGuard | undefined,
  buffer: Uint8Array,
  position: number,
  options: ProducerChecks,
): void {
  const epoch = batch.producerEpoch(buffer, position)
  if (isOpen(entry, epoch)) return
  if (entry !== undefined) checkEpoch(entry, epoch)
  if (options.verification?.transactionVerification !== true || (guard !== undefined && guard === options.guard)) return
  const text = `The transaction of producer ${batch.producerId(buffer, position)} is not open, or was not verified`
  throw new LogError('INVALID_TXN_STATE', text)
}

/**
 * Rejects a batch that would overtake a batch with a lower sequence that is still waiting for verification. With
 * transaction version 2, each transaction has a new producer epoch, so a producer with no known batch must start at
 * sequence 0.
 */
function checkVerifiedSequence(
  entry: ProducerEntry | undefined,
  guard: VerificationGuard,
  buffer: Uint8Array,
  position: number,
): void {
  const firstSequence = batch.baseSequence(buffer, position)
  const expected = verifiedSequenceMax(entry, guard)
  if (firstSequence <= expected) return
  const text = `Out of order sequence number for producer ${batch.producerId(buffer, position)}: ${firstSequence}`
  throw new LogError('OUT_OF_ORDER_SEQUENCE_NUMBER', `${text} (incoming), ${expected} (first in this transaction)`)
}

function verifiedSequenceMax(entry: ProducerEntry | undefined, guard: VerificationGuard): number {
  const isUnknown = entry === undefined || entry.lastOffset < 0
  return guard.addsPartition && isUnknown ? 0 : guard.lowestSequence
}

function checkData(entry: ProducerEntry, buffer: Uint8Array, position: number, origin: AppendOrigin): void {
  const epoch = batch.producerEpoch(buffer, position)
  if (origin === 'client') checkSequence(entry, epoch, batch.baseSequence(buffer, position))
  if (entry.transactionStart >= 0 && !batch.isTransactional(buffer, position)) {
    const text = `Expected a transactional write from producer ${entry.producerId}, whose transaction is open`
    throw new LogError('INVALID_TXN_STATE', text)
  }
}

/**
 * Invariant: no duplicate or reordered records.
 *
 * Checks that a batch has the producer's next sequence; duplicates have already been handled. Sequences restart at 0
 * after 2^31 - 1, and in a new producer epoch. An unknown producer may use any sequence.
 */
function checkSequence(entry: ProducerEntry, epoch: number, firstSequence: number): void {
  if (entry.epoch === batch.NO_PRODUCER_EPOCH) return
  if (epoch !== entry.epoch) {
    if (firstSequence === 0) return
    const text = `Invalid sequence number for new epoch ${epoch} of producer ${entry.producerId}: ${firstSequence}`
    throw new LogError('OUT_OF_ORDER_SEQUENCE_NUMBER', `${text}, current epoch ${entry.epoch}`)
  }
  if (firstSequence === batch.incrementSequence(entry.lastSequence, 1)) return
  const text = `Out of order sequence number for producer ${entry.producerId}: ${firstSequence} (incoming)`
  throw new LogError('OUT_OF_ORDER_SEQUENCE_NUMBER', `${text}, ${entry.lastSequence} (current end)`)
}

/**
 * Checks the producer epoch and the coordinator epoch of a marker. With transaction version 2, a marker must raise the
 * producer epoch (KIP-890), unless the transaction has ended already or the epoch is at its maximum.
 */
function checkMarker(entry: ProducerEntry, buffer: Uint8Array, position: number, transactionVersion: number): void {
  const epoch = batch.producerEpoch(buffer, position)
  checkEpoch(entry, epoch)
  if (transactionVersion >= 2 && epoch === entry.epoch && entry.transactionStart >= 0 && epoch !== 0x7fff) {
    const text = `Epoch ${epoch} of a marker for producer ${entry.producerId} is not above that of its transaction`
    throw new LogError('INVALID_PRODUCER_EPOCH', text)
  }
  const marker = readControlMarker(buffer, position)
  if (marker === null || (marker.type !== 'COMMIT' && marker.type !== 'ABORT')) return
  const coordinatorEpoch = coordinatorEpochOf(marker.value)
  if (coordinatorEpoch >= entry.coordinatorEpoch) return
  const text = `Coordinator epoch ${coordinatorEpoch} of a marker for producer ${entry.producerId} is older`
  throw new LogError('TRANSACTION_COORDINATOR_FENCED', `${text} than ${entry.coordinatorEpoch}`)
}
