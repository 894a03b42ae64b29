import { ProtocolError } from '#protocol/errors.js'

export const ACKS_NONE = 0
export const ACKS_LEADER = 1
export const ACKS_ALL = -1

const PARTITIONS_MAX = 500_000

const FLEXIBLE_FROM = 9
export const TOPIC_IDS_FROM = 13
const NO_BYTES = Buffer.alloc(0)

/**
 * Reads Produce requests in place. One reader serves all requests and reuses its parallel arrays, so reading a request
 * creates no objects. A request is read completely before any batch is appended, so a malformed request has no effect.
 *
 * Fields ending in `At` and `Bytes` give a position and a length in the request buffer; null has the length -1. A topic
 * is a name, or a 16-byte id from version 13 on. `partitionTopic` holds each partition's index into the topic arrays.
 */
export class ProduceRequestReader {
  acks = 0
  timeoutMs = 0
  /** The position and length of the transactional id in the buffer. The length is -1 for null. */
  transactionalIdAt = 0
  transactionalIdBytes = -1

  topicCount = 0
  readonly topicAt: number[] = []
  readonly topicBytes: number[] = []
  /** For each topic, the index of its first partition in the partition arrays. */
  readonly topicFirst: number[] = []

  partitionCount = 0
  readonly partitionTopic: number[] = []
  readonly partitionIndex: number[] = []
  readonly recordsAt: number[] = []
  readonly recordsBytes: number[] = []

  /** The total size of the topic names, used to size the response buffer. */
  namesBytes = 0

  #buffer: Buffer = NO_BYTES
  #at = 0
  #end = 0

  /** Reads a request from `buffer[start, end)` and ignores bytes after it. Throws ProtocolError if it is malformed. */
  read(buffer: Buffer, start: number, end: number, version: number): void {
    this.#buffer = buffer
    this.#at = start
    this.#end = end
    this.topicCount = 0
    this.partitionCount = 0
    this.namesBytes = 0
    const flexible = version >= FLEXIBLE_FROM
    this.#readTransactionalId(flexible)
    this.acks = this.#int16()
    this.timeoutMs = this.#int32()
    const topics = this.#count(flexible)
    for (let i = 0; i < topics; i++) this.#readTopic(version, flexible)
    if (flexible) this.#skipTaggedFields()
  }

  /** Drops the reference to the last request's buffer. */
  forget(): void {
    this.#buffer = NO_BYTES
  }

  #readTransactionalId(flexible: boolean): void {
    const bytes = this.#length(flexible)
    this.transactionalIdAt = this.#at
    this.transactionalIdBytes = bytes
    if (bytes > 0) this.#skip(bytes)
  }

  #readTopic(version: number, flexible: boolean): void {
    let bytes = 16
    if (version < TOPIC_IDS_FROM) {
      bytes = this.#length(flexible)
      if (bytes < 0) throw new ProtocolError('ProduceRequest.topicData.name is null, which this version does not allow')
    }
    const topic = this.topicCount++
    this.topicAt[topic] = this.#at
    this.topicBytes[topic] = bytes
    this.topicFirst[topic] = this.partitionCount
    this.namesBytes += bytes
    this.#skip(bytes)
    const partitions = this.#count(flexible)
    for (let i = 0; i < partitions; i++) this.#readPartition(topic, flexible)
    if (flexible) this.#skipTaggedFields()
  }

  #readPartition(topic: number, flexible: boolean): void {
    const partition = this.partitionCount++
    if (partition === PARTITIONS_MAX) throw new ProtocolError(`more than ${PARTITIONS_MAX} partitions in one request`)
    this.partitionTopic[partition] = topic
    this.partitionIndex[partition] = this.#int32()
    const bytes = flexible ? this.#unsignedVarint() - 1 : this.#int32()
    if (bytes < -1) throw new ProtocolError(`ProduceRequest.topicData.partitionData.records has length ${bytes}`)
    this.recordsAt[partition] = this.#at
    this.recordsBytes[partition] = bytes
    if (bytes > 0) this.#skip(bytes)
    if (flexible) this.#skipTaggedFields()
  }

  /** Reads the length prefix of a nullable string. Returns -1 for null. */
  #length(flexible: boolean): number {
    const length = flexible ? this.#unsignedVarint() - 1 : this.#int16()
    if (length < -1 || length > 32_767) throw new ProtocolError(`a string of ${length} bytes`)
    return length
  }

  /** Reads the length of an array. Each element takes at least one byte, so the remaining bytes limit the length. */
  #count(flexible: boolean): number {
    const count = flexible ? this.#unsignedVarint() - 1 : this.#int32()
    if (count < 0) throw new ProtocolError(`an array of ${count} elements`)
    if (count > this.#end - this.#at) {
      throw new ProtocolError(`${count} elements announced at ${this.#at}, ${this.#end - this.#at} bytes left`)
    }
    return count
  }

  #skip(bytes: number): void {
    if (bytes > this.#end - this.#at) {
      throw new ProtocolError(`expected ${bytes} bytes at ${this.#at}, found ${this.#end - this.#at}`)
    }
    this.#at += bytes
  }

  #int16(): number {
    const at = this.#at
    this.#skip(2)
    return ((this.#buffer[at]! << 24) | (this.#buffer[at + 1]! << 16)) >> 16
  }

  #int32(): number {
    const at = this.#at
    this.#skip(4)
    const b = this.#buffer
    return (b[at]! << 24) | (b[at + 1]! << 16) | (b[at + 2]! << 8) | b[at + 3]!
  }

  #unsignedVarint(): number {
    let value = 0
    for (let shift = 0; shift < 28; shift += 7) {
      const at = this.#at
      this.#skip(1)
      const byte = this.#buffer[at]!
      value |= (byte & 0x7f) << shift
      if (byte < 0x80) return value
    }
    const at = this.#at
    this.#skip(1)
    const last = this.#buffer[at]!
    if (last > 0x0f) throw new ProtocolError(`unsigned varint longer than 32 bits at ${at}`)
    return (value | (last << 28)) >>> 0
  }

  /** Skips tagged fields. Throws if the tags are not in ascending order or a field is truncated. */
  #skipTaggedFields(): void {
    if (this.#at < this.#end && this.#buffer[this.#at] === 0) {
      this.#at++
      return
    }
    let previous = -1
    for (let left = this.#unsignedVarint(); left > 0; left--) {
      const tag = this.#unsignedVarint()
      if (tag <= previous) throw new ProtocolError(`tag ${tag} after tag ${previous}`)
      previous = tag
      this.#skip(this.#unsignedVarint())
    }
  }
}
