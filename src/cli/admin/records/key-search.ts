/**
 * Finds the targets of tombstones. A tombstone deletes only records with the same key bytes in the same partition,
 * and a guess can miss both. Clients hash keys differently, partitions are added, and a key's bytes include the id of
 * its schema. So we search the topic for each place and form in which it has a key.
 */
import type { RecordHeader } from '#protocol/records/record.js'
import { compact } from '../../../base/json-scanner.js'
import { readRanges } from '../../../kafka-client/consumer.js'
import { Failure } from '../../../kafka-client/failure.js'
import { listRanges } from '../../../kafka-client/offsets.js'
import type { Topic } from '../../../kafka-client/partitions.js'
import { isJson } from '../../../serde/files/json-parts.js'
import { FormatError } from '../../../serde/formats/format.js'
import { parseJson, printJson, sortedKeys } from '../../../serde/formats/json-text.js'
import { ID_HEADERS } from '../../../serde/framing.js'
import { bufferOf } from '../../../serde/plain.js'
import type { RecordCodec } from '../../../serde/record-codec.js'
import type { RecordBytes } from '../../../serde/types.js'
import type { AdminSession } from '../session.js'
import { counted } from '../table.js'
import { seemsToHaveSchema } from './decoding.js'

const WITHOUT_SEARCH = 'To write without a search, add --partition or --partitioner'

/** One form in which a partition has a key. The headers are those that name the key's schema. */
interface StoredKey extends Pick<RecordBytes, 'key' | 'headers'> {
  readonly partition: number
}

export class KeySearch {
  readonly #codec: RecordCodec
  /** The stored forms of each wanted key, by its bytes. */
  readonly #byBytes = new Map<string, Map<string, StoredKey>>()
  /** The same, by the key's decoded text. */
  readonly #byText = new Map<string, Map<string, StoredKey>>()
  /** The id of the schema with which the wanted keys were encoded. */
  #schemaId: number | undefined

  constructor(codec: RecordCodec) {
    this.#codec = codec
  }

  /** Adds an encoded key to search for. */
  async add(key: Uint8Array): Promise<void> {
    const { text, schemaId } = await this.#decode(key, [])
    this.#schemaId = schemaId
    const forms = this.#byText.get(text) ?? new Map()
    this.#byBytes.set(latin1(key), forms)
    this.#byText.set(text, forms)
  }

  /** Reads the whole topic, with open and aborted transactions. Rejects if a key that may match cannot be decoded. */
  async run({ client, terminal }: AdminSession, { name, partitions }: Topic): Promise<void> {
    if (this.#byBytes.size === 0) return
    const cursors = (await listRanges(client, partitions)).map(range => ({ ...range, offset: range.start }))
    let count = 0
    try {
      for await (const { partition, offset, key, value, headers: all } of readRanges(client, cursors)) {
        if (++count % 10_000 === 0) terminal.progress(`Searched ${counted(count, 'record')}.`)
        if (key === null || value === null) continue
        const headers = all.filter(header => header.key === ID_HEADERS.key)
        const forms = this.#byBytes.get(latin1(key)) ?? (await this.#findDecoded(key, headers, partition, offset))
        if (forms === undefined) continue
        // Copy the bytes, because a view would keep its whole response in memory.
        const copies = headers.map(header => ({ ...header, value: header.value && Buffer.from(header.value) }))
        forms.set(`${partition} ${latin1(key)}`, { partition, key: Buffer.from(key), headers: copies })
      }
    } catch (error) {
      if (error instanceof Failure)
        error.message = `cannot search ${name} for the keys: ${error.message.replace(/\.$/, '')}. ${WITHOUT_SEARCH}`
      throw error
    }
  }

  /** Returns where and how the topic has values for a key that was added. */
  find(key: Uint8Array): StoredKey[] {
    return [...this.#byBytes.get(latin1(key))!.values()]
  }

  async #findDecoded(key: Uint8Array, headers: readonly RecordHeader[], partition: number, offset: number) {
    const { text, problem, format, schemaId, message } = await this.#decode(key, headers)
    // Binary keys may look as if they had a schema id. Only a likely id is a reason to stop.
    if (problem !== undefined && seemsToHaveSchema({ key, value: null, headers })) {
      const place = `${this.#codec.topic}-${partition}@${offset}`
      throw new Failure(`the key of ${place} cannot be decoded (${problem}). Check --registry or --key-format`)
    }
    const forms = this.#byText.get(text)
    if (forms !== undefined) return forms
    // JSON serializers put a text in quotes.
    if (!hasSchema(format)) return text.startsWith('"') && isJson(text) ? this.#byText.get(JSON.parse(text)) : undefined
    if (this.#schemaId === undefined || schemaId === this.#schemaId || !text.startsWith('{')) return undefined

    // A wanted key has the defaults of fields that an older schema lacks. Encode this key in the same way.
    try {
      return this.#byBytes.get(latin1(await this.#codec.encode({ format: 'schema', text, message }, 'key')))
    } catch (error) {
      if (error instanceof FormatError) return undefined
      throw error
    }
  }

  /** Decodes a key to a text that depends neither on its schema id nor on the order of its fields. */
  async #decode(key: Uint8Array, headers: readonly RecordHeader[]) {
    const record = { key, value: null, headers }
    await this.#codec.load(record)
    const content = this.#codec.content(record, 'key')!
    const { format, text } = content
    if (hasSchema(format) && text.startsWith('"')) return { ...content, text: JSON.parse(text) as string }
    // Binary keys are shown as hexadecimal, which must not match a key that is this text.
    if (format === 'bytes') return { ...content, text: `\0${text}` }
    return hasSchema(format) || format === 'json' ? { ...content, text: normalize(text) } : content
  }
}

function hasSchema(format: string): boolean {
  return /^[A-Z]/.test(format)
}

function normalize(json: string): string {
  try {
    return printJson(sortedKeys(parseJson(json)))
  } catch (error) {
    if (error instanceof FormatError) return compact(json)
    throw error
  }
}

function latin1(bytes: Uint8Array): string {
  return bufferOf(bytes).toString('latin1')
}
