import { writeInt16, writeInt32, writeInt64 } from '#protocol/records/batch.js'
import type { RecordError } from '#protocol/records/error.js'
import { writeUnsignedVarint } from '#protocol/writer.js'
import {
  CURRENT_LEADER_BYTES,
  encodeEndpoints,
  endpointBytes,
  type LeaderHint,
  writeCurrentLeader,
  writeEndpoints,
} from '../partition/leader-hint.js'
import { writeCount, writeText } from '../wire.js'
import { type ProduceRequestReader, TOPIC_IDS_FROM } from './produce-request.js'

const CURRENT_LEADER_TAG = 0
const APPEND_TIME_BYTES = 8
const LOG_START_FROM = 5
const RECORD_ERRORS_FROM = 8
const FLEXIBLE_FROM = 9
export const LEADER_FROM = 10

/** Maximum encoded sizes of a partition entry, a topic entry and the remaining fields, excluding error details. */
const PARTITION_BYTES = 4 + 2 + 8 + APPEND_TIME_BYTES + 8 + 4 + 2 + 3 + CURRENT_LEADER_BYTES
const TOPIC_BYTES = 16
const FRAME_BYTES = 48

/** The records that caused an error, and the error message. */
export interface ErrorDetails {
  readonly recordErrors: readonly RecordError[]
  readonly message: string | null
}

/** The results of one request, by the position of the partition in the request. The arrays are reused. */
export class ProduceResults {
  count = 0
  throttleMs = 0
  readonly errorCode: number[] = []
  readonly baseOffset: number[] = []
  readonly logAppendTimeMs: number[] = []
  readonly logStartOffset: number[] = []
  readonly details: (ErrorDetails | null)[] = []
  readonly hints: (LeaderHint | null)[] = []
  /** Position of the error code in the response, so that it can be corrected. */
  readonly errorAt: number[] = []

  /** Sets the result at index `i`, which is either an existing index or the next free one. */
  set(i: number, errorCode: number, baseOffset: number, logAppendTimeMs: number, logStartOffset: number): void {
    if (i === this.count) this.count++
    this.errorCode[i] = errorCode
    this.baseOffset[i] = baseOffset
    this.logAppendTimeMs[i] = logAppendTimeMs
    this.logStartOffset[i] = logStartOffset
    this.details[i] = null
    this.hints[i] = null
  }
}

/** Maximum size of the response to `request`. */
export function responseBytesMax(request: ProduceRequestReader, results: ProduceResults): number {
  let bytes =
    FRAME_BYTES + request.namesBytes + request.topicCount * TOPIC_BYTES + request.partitionCount * PARTITION_BYTES
  for (let i = 0; i < results.count; i++) {
    const details = results.details[i]
    if (details !== null && details !== undefined) bytes += detailBytesMax(details)
    const hint = results.hints[i]
    if (hint?.endpoint != null) bytes += endpointBytes(hint)
  }
  return bytes
}

function detailBytesMax({ recordErrors, message }: ErrorDetails): number {
  let bytes = message === null ? 0 : Buffer.byteLength(message) + 3
  for (const error of recordErrors) bytes += 4 + 3 + Buffer.byteLength(error.message) + 1
  return bytes
}

/**
 * Writes the response, including its size and header, at position `at`. Returns the end position. Copies the topic
 * names or ids from the request bytes in `source`, and sets `results.errorAt`.
 */
export function writeResponse(
  target: Buffer,
  at: number,
  version: number,
  correlationId: number,
  source: Buffer,
  request: ProduceRequestReader,
  results: ProduceResults,
): number {
  const flexible = version >= FLEXIBLE_FROM
  const start = at
  writeInt32(target, at + 4, correlationId)
  at += 8
  if (flexible) target[at++] = 0

  at = writeCount(target, at, countNamed(request), flexible)
  for (let topic = 0; topic < request.topicCount; topic++) {
    const first = request.topicFirst[topic]!
    const end = endOf(request, topic)
    if (first === end) continue
    at = writeTopicKey(target, at, version, source, request.topicAt[topic]!, request.topicBytes[topic]!)
    at = writeCount(target, at, end - first, flexible)
    for (let i = first; i < end; i++) {
      writeInt32(target, at, request.partitionIndex[i]!)
      at = writeResult(target, at + 4, version, results, i)
    }
    if (flexible) target[at++] = 0
  }

  writeInt32(target, at, results.throttleMs)
  at += 4
  const endpoints = version >= LEADER_FROM ? encodeEndpoints(results.hints, results.count) : null
  if (flexible) at = writeEndpoints(target, at, endpoints)

  writeInt32(target, start, at - start - 4)
  return at
}

/** Returns the index just past the topic's last partition in the request's partition arrays. */
function endOf(request: ProduceRequestReader, topic: number): number {
  return topic + 1 < request.topicCount ? request.topicFirst[topic + 1]! : request.partitionCount
}

/** Counts the topics in the response, which omits topics without partitions. */
function countNamed(request: ProduceRequestReader): number {
  let count = 0
  for (let topic = 0; topic < request.topicCount; topic++) {
    if (request.topicFirst[topic]! < endOf(request, topic)) count++
  }
  return count
}

function writeTopicKey(
  target: Buffer,
  at: number,
  version: number,
  source: Buffer,
  from: number,
  bytes: number,
): number {
  if (version < FLEXIBLE_FROM) {
    writeInt16(target, at, bytes)
    at += 2
  } else if (version < TOPIC_IDS_FROM) {
    at = writeUnsignedVarint(target, at, bytes + 1)
  }
  for (let i = 0; i < bytes; i++) target[at + i] = source[from + i]!
  return at + bytes
}

function writeResult(target: Buffer, at: number, version: number, results: ProduceResults, i: number): number {
  results.errorAt[i] = at
  writeInt16(target, at, results.errorCode[i]!)
  writeInt64(target, at + 2, results.baseOffset[i]!)
  writeInt64(target, at + 10, results.logAppendTimeMs[i]!)
  at += 18
  if (version >= LOG_START_FROM) {
    writeInt64(target, at, results.logStartOffset[i]!)
    at += 8
  }
  if (version >= RECORD_ERRORS_FROM) at = writeDetails(target, at, version >= FLEXIBLE_FROM, results.details[i]!)
  if (version < FLEXIBLE_FROM) return at
  const hint = results.hints[i]
  if (hint == null || version < LEADER_FROM) {
    target[at++] = 0
    return at
  }
  target[at] = 1
  return writeCurrentLeader(target, at + 1, CURRENT_LEADER_TAG, hint)
}

function writeDetails(target: Buffer, at: number, flexible: boolean, details: ErrorDetails | null): number {
  if (details === null) return writeText(target, writeCount(target, at, 0, flexible), null, flexible)
  at = writeCount(target, at, details.recordErrors.length, flexible)
  for (const { batchIndex, message } of details.recordErrors) {
    writeInt32(target, at, batchIndex)
    at = writeText(target, at + 4, message, flexible)
    if (flexible) target[at++] = 0
  }
  return writeText(target, at, details.message, flexible)
}

/** Patches an error code into an already encoded partition result, after its records failed to be written. */
export function changeToError(target: Buffer, errorAt: number, version: number, code: number): void {
  writeInt16(target, errorAt, code)
  writeInt64(target, errorAt + 2, -1)
  writeInt64(target, errorAt + 10, -1)
  if (version >= LOG_START_FROM) writeInt64(target, errorAt + 18, -1)
}

/** Patches the error code in an encoded response. Keeps the offsets, because the records were appended. */
export function changeErrorCode(target: Buffer, errorAt: number, code: number): void {
  writeInt16(target, errorAt, code)
}
