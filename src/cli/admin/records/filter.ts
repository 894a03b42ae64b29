import { compact } from '../../../base/json-scanner.js'
import { usage } from '../../../kafka-client/failure.js'
import { FormatError } from '../../../serde/formats/format.js'
import { bufferOf, plainText } from '../../../serde/plain.js'
import type { RecordCodec } from '../../../serde/record-codec.js'
import type { PlacedRecord } from '../../../serde/types.js'
import type { Pair } from '../../flag-values.js'

export interface FilterOptions {
  readonly key?: string
  readonly header?: readonly Pair[]
  readonly grep?: string
  readonly filter?: string
}

/** Whether a record matches, or a message if that cannot be decided. */
export type FilterResult = boolean | string

/** Tests a record. It returns a promise only for a new schema. `codec` is null without decoding. */
export type Filter = (record: PlacedRecord, codec: RecordCodec | null) => FilterResult | Promise<FilterResult>

/** Combines the filter flags with AND. If one filter rejects a record, errors from the others are ignored. */
export async function compileFilters({ key, header = [], grep, filter }: FilterOptions): Promise<Filter> {
  const filters = header.map(([name, value]): Filter => {
    const isValue = equalTo(value)
    return ({ headers }) => headers.some(one => one.key === name && isValue(one.value))
  })
  if (key !== undefined) filters.push(keyFilter(key))
  if (filter !== undefined) filters.push(await fieldFilter(filter))
  if (grep !== undefined) filters.push(await valueFilter(grep))
  const testAll: Filter = (record, codec) => {
    let problem: string | undefined
    for (const one of filters) {
      const result = one(record, codec)
      // Once the schema is checked, the filter answers at once.
      if (typeof result === 'object') return result.then(() => testAll(record, codec))
      if (result === false) return false
      if (result !== true) problem ??= result
    }
    return problem ?? true
  }
  return testAll
}

/** Returns a matcher for bytes that equal `text`: as UTF-8, after JSON unescaping, or as a big-endian integer. */
function equalTo(text: string): (bytes: Uint8Array | null) => boolean {
  const wanted = Buffer.from(text)
  const number = /^(0|-?[1-9]\d{0,18})$/.test(text) ? BigInt(text) : undefined
  return given => {
    if (given === null) return false
    const bytes = bufferOf(given)
    if (wanted.equals(bytes)) return true
    if (number === undefined) return bytes.length > wanted.length && plainText(bytes, 'auto') === text
    // Treat printable bytes as text, even if they have the length of an int or a long.
    if (bytes.every(byte => byte >= 0x20 && byte < 0x7f)) return false
    return number === (bytes.length === 8 ? bytes.readBigInt64BE() : bytes.length === 4 && BigInt(bytes.readInt32BE()))
  }
}

function keyFilter(text: string): Filter {
  const isKey = equalTo(text)
  // Also compare with the quoted text, because decoding puts strings, and Protobuf's longs, in JSON quotes.
  const asJson = [compact(text), JSON.stringify(text)]
  return (record, codec) => {
    if (isKey(record.key)) return true
    const content = codec?.content(record, 'key')
    if (!content) return false
    if (content.text === text || (/^json|^[A-Z]/.test(content.format) && asJson.includes(compact(content.text))))
      return true
    return content.problem === undefined ? false : `the key cannot be decoded: ${content.problem}`
  }
}

async function fieldFilter(source: string): Promise<Filter> {
  const { compileFilter } = await import('../../../serde/filter/filter.js')
  try {
    const filter = await compileFilter(source)
    return (record, codec) => filter.test(record, codec!)
  } catch (error) {
    throw error instanceof FormatError ? usage(`--filter: ${error.message}`) : error
  }
}

/** Compiles the --grep filter. It uses RE2, so that no record can make the match take more than linear time. */
async function valueFilter(source: string): Promise<Filter> {
  const { RE2JS } = await import('re2js')
  let pattern: InstanceType<typeof RE2JS>
  try {
    pattern = RE2JS.compile(source)
  } catch (error) {
    throw usage(`--grep: ${(error as Error).message}`)
  }
  return (record, codec) => {
    if (record.value === null) return false
    const bytes = bufferOf(record.value)
    const content = codec?.content(record, 'value')
    const shown = content?.text ?? plainText(bytes, 'auto')
    if (content?.problem !== undefined) return `the value cannot be decoded: ${content.problem}`
    if (pattern.test(shown)) return true
    // Search the raw bytes too, to find JSON escapes and text within binary data. Skip that for values with a schema,
    // whose format names are in upper case, such as AVRO.
    if (content && /^[A-Z]/.test(content.format)) return false
    const stored = bytes.toString()
    return stored !== shown && pattern.test(stored)
  }
}

/** Returns the name of a filter flag that the user has given, if there is one. */
export function findFilterFlag(options: FilterOptions): string | undefined {
  const name = (['key', 'header', 'grep', 'filter'] as const).find(one => options[one] !== undefined)
  return name && `--${name}`
}
