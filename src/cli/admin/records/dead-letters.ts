/** The dead letters of a share group name their original record, but do not have its headers. */
import { ErrorCode } from '#protocol/errors.js'
import { copyBytes } from '#protocol/records/reader.js'
import { readRanges } from '../../../kafka-client/consumer.js'
import { Failure } from '../../../kafka-client/failure.js'
import { recordBytes } from '../../../kafka-client/imports/topic-rules.js'
import { listRanges } from '../../../kafka-client/offsets.js'
import { findTopics, nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import type { Transport } from '../../../kafka-client/transport.js'
import { bufferOf } from '../../../serde/plain.js'
import type { RecordBytes } from '../../../serde/types.js'

const PREFIX = '__dlq.errors.'
export const TOPIC_HEADER = `${PREFIX}topic`
/** Dead letters often come in runs, so one read keeps the originals at this many offsets, within this size. */
const READ_AHEAD = { offsets: 1000, bytes: 4 * 1024 * 1024 }

interface Origin extends TopicPartition {
  readonly offset: number
}

/** Whether a broker wrote the record as a dead letter. One that has other headers too was replayed already. */
export function isDeadLetter({ headers }: RecordBytes): boolean {
  return headers.some(({ key }) => key === `${PREFIX}offset`) && headers.every(({ key }) => key.startsWith(PREFIX))
}

/** Returns the place of the original record, or null if this is not a dead letter. */
export function originOf(record: RecordBytes): Origin | null {
  if (!isDeadLetter(record)) return null
  const [topic, partition = '', offset = ''] = ['topic', 'partition', 'offset'].map(name => {
    const value = record.headers.find(({ key }) => key === PREFIX + name)?.value
    return value ? bufferOf(value).toString() : undefined
  })
  const isValid = topic !== undefined && /^\d+$/.test(partition) && /^\d+$/.test(offset)
  return isValid ? { topic, partition: Number(partition), offset: Number(offset) } : null
}

export class OriginalHeaders {
  readonly #client: Transport
  /** The records of the last read, by `topic-partition@offset`. */
  readonly #originals = new Map<string, RecordBytes>()
  /** The partitions that this user may not read. */
  readonly #denied = new Set<string>()

  constructor(client: Transport) {
    this.#client = client
  }

  /** Returns the headers of a letter's original, or null if it is deleted or this user may not read it. */
  async read(letter: RecordBytes, origin: Origin): Promise<RecordBytes['headers'] | null> {
    const place = `${nameOf(origin)}@${origin.offset}`
    if (!this.#originals.has(place) && !this.#denied.has(nameOf(origin))) {
      await this.#readFrom(origin).catch(error => {
        if (!(error instanceof Failure) || error.code !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) throw error
        this.#denied.add(nameOf(origin))
      })
    }
    const original = this.#originals.get(place)
    // If the topic was created again, another record has the offset.
    const isSame = original && isEqual(original.key, letter.key) && isEqual(original.value, letter.value)
    return isSame ? original.headers.filter(({ key }) => !key.startsWith(PREFIX)) : null
  }

  async #readFrom(origin: Origin): Promise<void> {
    const [topic] = await findTopics(this.#client, [origin.topic])
    const partition = topic?.partitions[origin.partition]
    if (partition === undefined) return
    const { start, end } = (await listRanges(this.#client, [partition]))[0]!
    if (origin.offset < start) return

    this.#originals.clear()
    let bytes = 0
    const cursor = { ...origin, end: Math.min(end, origin.offset + READ_AHEAD.offsets) }
    for await (const { offset, key, value, headers } of readRanges(this.#client, [cursor])) {
      const copied = headers.map(header => ({ key: header.key, value: copyBytes(header.value) }))
      const original = { key: copyBytes(key), value: copyBytes(value), headers: copied }
      this.#originals.set(`${nameOf(origin)}@${offset}`, original)
      bytes += recordBytes({ ...original, partition: null, timestamp: null })
      if (bytes >= READ_AHEAD.bytes) return
    }
  }
}

function isEqual(one: Uint8Array | null, other: Uint8Array | null): boolean {
  return one === null || other === null ? one === other : Buffer.compare(one, other) === 0
}
