import { DELETION_NOTES_BYTES, writeDeletionNotes } from '#protocol/ottla/deletion-notes-tag.js'
import { writeInt16, writeInt32, writeInt64 } from '#protocol/records/batch.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { emptyList } from '../../base/lists.js'
import type { BufferPool } from '../../runtime/buffer-pool.js'
import type { FileRange } from '../../runtime/ports.js'
import { CURRENT_LEADER_BYTES, encodeEndpoints, writeCurrentLeader, writeEndpoints } from '../partition/leader-hint.js'
import type { Loan } from '../partition/remote-log.js'
import { writeCount, writeText, writeUuid } from '../wire.js'
import type { FetchPartition } from './fetch-partition.js'

const LOG_START_FROM = 5
const SESSIONS_FROM = 7
const REPLICA_FROM = 11
const FLEXIBLE_FROM = 12
const TOPIC_IDS_FROM = 13
const LEADER_FROM = 16

/** A larger response has several buffers. */
const CHUNK_BYTES = 1024 * 1024
/** Records below this size are copied into the response, which is cheaper than sending a separate buffer. */
export const INSERTED_BYTES_MIN = 16 * 1024
/** Maximum size of the fields of one partition, without records and aborted transactions. */
const PARTITION_BYTES = 80
const ABORTED_BYTES = 17
const TOPIC_BYTES = 24
const FRAME_BYTES = 40
const VARINT_BYTES_MAX = 5

/** Tagged fields of a partition. */
const DIVERGING_EPOCH_TAG = 0
const CURRENT_LEADER_TAG = 1
const DIVERGING_EPOCH_BYTES = 13
const TAGS_BYTES = 1 + 2 + DIVERGING_EPOCH_BYTES + 2 + CURRENT_LEADER_BYTES

type Loans = Map<FetchPartition, Loan>

export interface FetchResponseHead {
  readonly version: number
  readonly correlationId: number
  readonly errorCode: number
  readonly sessionId: number
  readonly throttleMs: number
}

/**
 * Encodes a Fetch response into one or more buffers (`chunks`). Small records are copied into them. Large ones are
 * inserted between the fields, and are sent from their own buffer or their file:
 *
 *   chunk  [size|header|topic|partition|small records|partition|   |partition|   |tagged fields]
 *   inserts                                                      buffer        file range
 */
export class FetchResponseWriter {
  readonly chunks: Buffer[] = []
  /** Size of all buffers, for the memory budget. */
  bufferBytes = 0
  hasRanges = false
  readonly #pool: BufferPool
  #chunk: Buffer
  #at = 0
  #leftBytes: number
  readonly #ends: number[] = []
  #loans: Loans | null
  /** Records that are sent from their own buffer or file, each with its insertion point in `chunks`. */
  readonly #inserts: { readonly records: Buffer | FileRange; readonly chunk: Buffer; readonly at: number }[] = []

  constructor(pool: BufferPool, head: FetchResponseHead, partitions: readonly FetchPartition[]) {
    this.#pool = pool
    this.#loans = borrow(partitions)
    this.#leftBytes = bytesMax(partitions, head, this.#loans)
    this.#chunk = this.#take(0)
    this.#write(head, partitions)
  }

  /** Returns the buffers to send, in order. The response must have no file ranges. */
  frames(): Buffer[] {
    if (this.#inserts.length > 0) return this.parts() as Buffer[]
    return this.chunks.map((chunk, i) => chunk.subarray(0, this.#ends[i]))
  }

  /** The buffers and ranges to send, in order. */
  parts(): (Buffer | FileRange)[] {
    const parts: (Buffer | FileRange)[] = []
    let next = 0
    for (const [index, chunk] of this.chunks.entries()) {
      let from = 0
      for (; this.#inserts[next]?.chunk === chunk; next++) {
        const { records, at } = this.#inserts[next]!
        if (at > from) parts.push(chunk.subarray(from, at))
        parts.push(records)
        from = at
      }
      if (from < this.#ends[index]!) parts.push(chunk.subarray(from, this.#ends[index]))
    }
    return parts
  }

  /** Returns the buffers to the pool. */
  release(): void {
    for (const chunk of this.chunks) this.#pool.give(chunk)
    emptyList(this.chunks)
    if (this.#loans !== null) for (const loan of this.#loans.values()) loan.release()
    this.#loans = null
  }

  #take(atLeast: number): Buffer {
    const chunk = this.#pool.take(Math.max(atLeast, Math.min(this.#leftBytes, CHUNK_BYTES)))
    this.chunks.push(chunk)
    this.bufferBytes += chunk.length
    return chunk
  }

  /** Ensures that `bytes` of contiguous space are available, and returns the position to write at. */
  #need(bytes: number): number {
    if (this.#at + bytes > this.#chunk.length) {
      this.#ends.push(this.#at)
      this.#chunk = this.#take(bytes)
      this.#at = 0
    }
    return this.#at
  }

  #write(head: FetchResponseHead, partitions: readonly FetchPartition[]): void {
    const { version } = head
    const flexible = version >= FLEXIBLE_FROM
    const first = this.#chunk
    this.#writeHead(head)
    this.#writeCount(countTopics(partitions), flexible)
    for (let i = 0; i < partitions.length;) {
      const end = endOfTopic(partitions, i)
      this.#writeTopicKey(partitions[i]!, version)
      this.#writeCount(end - i, flexible)
      for (; i < end; i++) this.#writePartition(partitions[i]!, version)
      if (flexible) this.#chunk[this.#need(1)] = 0
      if (flexible) this.#at++
    }
    if (flexible) this.#writeEndpoints(partitions, version)
    this.#ends.push(this.#at)
    let bytes = this.#ends.reduce((sum, end) => sum + end, 0)
    for (const { records } of this.#inserts) bytes += records.length
    writeInt32(first, 0, bytes - 4)
  }

  #writeHead({ version, correlationId, errorCode, sessionId, throttleMs }: FetchResponseHead): void {
    let at = this.#need(FRAME_BYTES)
    const target = this.#chunk
    writeInt32(target, at + 4, correlationId)
    at += 8
    if (version >= FLEXIBLE_FROM) target[at++] = 0
    writeInt32(target, at, throttleMs)
    at += 4
    if (version >= SESSIONS_FROM) {
      writeInt16(target, at, errorCode)
      writeInt32(target, at + 2, sessionId)
      at += 6
    }
    this.#at = at
  }

  #writeCount(count: number, flexible: boolean): void {
    const at = this.#need(VARINT_BYTES_MAX)
    this.#at = writeCount(this.#chunk, at, count, flexible)
  }

  #writeTopicKey({ topicName, topicId }: FetchPartition, version: number): void {
    if (version >= TOPIC_IDS_FROM) {
      const at = this.#need(16)
      this.#at = writeUuid(this.#chunk, at, topicId)
      return
    }
    const at = this.#need(3 * topicName.length + VARINT_BYTES_MAX)
    this.#at = writeText(this.#chunk, at, topicName, version >= FLEXIBLE_FROM)
  }

  #writePartition(partition: FetchPartition, version: number): void {
    const flexible = version >= FLEXIBLE_FROM
    let at = this.#need(PARTITION_BYTES)
    const target = this.#chunk
    writeInt32(target, at, partition.index)
    writeInt16(target, at + 4, partition.errorCode)
    writeInt64(target, at + 6, partition.highWatermark)
    writeInt64(target, at + 14, partition.lastStableOffset)
    at += 22
    if (version >= LOG_START_FROM) {
      writeInt64(target, at, partition.logStartOffset)
      at += 8
    }
    this.#at = at
    this.#writeAborted(partition, flexible)
    at = this.#need(4 + VARINT_BYTES_MAX)
    if (version >= REPLICA_FROM) {
      writeInt32(this.#chunk, at, partition.preferredReadReplica)
      at += 4
    }
    this.#at = writeCount(this.#chunk, at, partition.bytes, flexible)
    this.#writeRecords(partition)
    if (flexible) this.#writeTags(partition, version)
  }

  #writeAborted({ abortedTransactions }: FetchPartition, flexible: boolean): void {
    if (abortedTransactions === null) {
      const at = this.#need(4)
      this.#at = writeCount(this.#chunk, at, -1, flexible)
      return
    }
    this.#writeCount(abortedTransactions.length, flexible)
    for (const { producerId, firstOffset } of abortedTransactions) {
      const at = this.#need(ABORTED_BYTES)
      writeInt64(this.#chunk, at, producerId)
      writeInt64(this.#chunk, at + 8, firstOffset)
      this.#at = at + 16
      if (flexible) this.#chunk[this.#at++] = 0
    }
  }

  #writeRecords(partition: FetchPartition): void {
    const { records, remote, bytes } = partition
    if (bytes === 0) return
    if (isInserted(partition, this.#loans)) {
      for (const each of this.#loans?.get(partition)?.slices ?? [records!]) {
        this.#inserts.push({ records: each, chunk: this.#chunk, at: this.#at })
        this.hasRanges ||= !(each instanceof Uint8Array)
      }
      return
    }
    const at = this.#need(bytes)
    if (remote === null) this.#chunk.set(records as Buffer, at)
    else remote.copy(this.#chunk, at, 0, bytes)
    this.#at += bytes
    this.#leftBytes -= bytes
  }

  #writeTags(partition: FetchPartition, version: number): void {
    const hint = version >= LEADER_FROM ? partition.hint : null
    const notes = partition.deletionNotes
    let at = this.#need(TAGS_BYTES + (notes === null ? 0 : DELETION_NOTES_BYTES))
    const target = this.#chunk
    const countAt = at++
    let count = 0
    if (partition.divergingEpoch !== -1) {
      count++
      target[at] = DIVERGING_EPOCH_TAG
      target[at + 1] = DIVERGING_EPOCH_BYTES
      writeInt32(target, at + 2, partition.divergingEpoch)
      writeInt64(target, at + 6, partition.divergingEndOffset)
      target[at + 14] = 0
      at += 15
    }
    if (hint !== null) {
      count++
      at = writeCurrentLeader(target, at, CURRENT_LEADER_TAG, hint)
    }
    if (notes !== null) {
      count++
      at = writeDeletionNotes(target, at, notes)
    }
    target[countAt] = count
    this.#at = at
  }

  /** Writes the tagged fields at the end, which have the addresses of the leaders. */
  #writeEndpoints(partitions: readonly FetchPartition[], version: number): void {
    const endpoints = encodeHints(partitions, version)
    const at = this.#need(endpoints === null ? 1 : 2 + VARINT_BYTES_MAX + endpoints.length)
    this.#at = writeEndpoints(this.#chunk, at, endpoints)
  }
}

/** Returns the end index of the run of adjacent partitions that share the topic of `partitions[start]`. */
function endOfTopic(partitions: readonly FetchPartition[], start: number): number {
  const { topicId, topicName } = partitions[start]!
  let end = start + 1
  while (end < partitions.length && belongsToTopic(partitions[end]!, topicId, topicName)) end++
  return end
}

function belongsToTopic(partition: FetchPartition, topicId: string, topicName: string): boolean {
  return partition.topicId === topicId && (topicId !== ZERO_UUID || partition.topicName === topicName)
}

function countTopics(partitions: readonly FetchPartition[]): number {
  let count = 0
  for (let i = 0; i < partitions.length; i = endOfTopic(partitions, i)) count++
  return count
}

/** Borrows large remote records from the cache, so that they need no copy. Returns null if nothing was borrowed. */
function borrow(partitions: readonly FetchPartition[]): Loans | null {
  let loans: Loans | null = null
  for (const partition of partitions) {
    const { remote, bytes } = partition
    if (remote === null || bytes < INSERTED_BYTES_MIN) continue
    const loan = remote.request.partition.remote.lend(remote, bytes)
    if (loan === null) continue
    loans ??= new Map()
    loans.set(partition, loan)
  }
  return loans
}

function isInserted(partition: FetchPartition, loans: Loans | null): boolean {
  const { bytes, records, remote } = partition
  if (remote !== null) return loans?.has(partition) === true
  return bytes >= INSERTED_BYTES_MIN || (bytes > 0 && !(records instanceof Uint8Array))
}

/** Computes an upper bound for the buffer space that the response needs. */
function bytesMax(partitions: readonly FetchPartition[], head: FetchResponseHead, loans: Loans | null): number {
  let bytes = FRAME_BYTES + VARINT_BYTES_MAX
  for (let i = 0; i < partitions.length; i++) {
    const partition = partitions[i]!
    if (i === 0 || !belongsToTopic(partition, partitions[i - 1]!.topicId, partitions[i - 1]!.topicName)) {
      bytes += TOPIC_BYTES + 3 * partition.topicName.length
    }
    bytes += PARTITION_BYTES + (partition.abortedTransactions?.length ?? 0) * ABORTED_BYTES
    if (partition.deletionNotes !== null) bytes += DELETION_NOTES_BYTES
    if (!isInserted(partition, loans)) bytes += partition.bytes
  }
  const endpoints = encodeHints(partitions, head.version)
  return endpoints === null ? bytes : bytes + endpoints.length + VARINT_BYTES_MAX
}

function encodeHints(partitions: readonly FetchPartition[], version: number): Buffer | null {
  const hasHints = version >= LEADER_FROM && partitions.some(({ hint }) => hint !== null)
  return hasHints ? encodeEndpoints(partitions.map(({ hint }) => hint)) : null
}
