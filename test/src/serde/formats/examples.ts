import assert from 'node:assert/strict'
import { avroFormat } from '#src/serde/formats/avro/avro-format.js'
import { FormatError, type ParsedSchema, type ParseOptions } from '#src/serde/formats/format.js'
import { jsonFormat } from '#src/serde/formats/json/json-format.js'
import type { SeededRandom } from '../../../support/random.js'

export const avro = (schema: unknown, options?: ParseOptions) => avroFormat.parse(JSON.stringify(schema), options)
export const json = (schema: unknown, options?: ParseOptions) => jsonFormat.parse(JSON.stringify(schema), options)
export const reasons = (reader: ParsedSchema, writer: ParsedSchema) =>
  reader.incompatibilities(writer, { reader: 'new', writer: 'old' })
export const times = <T>(length: number, make: (index: number) => T) =>
  Array.from({ length }, (_, index) => make(index))

export function record(name: string, fields: Record<string, unknown>) {
  return { type: 'record', name, fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })) }
}

/** Each level uses the next one twice, so that a value has 2 ** levels leaves. */
export function doublingRecord(levels: number, leaf: string): unknown {
  return record(`R${levels}`, levels === 0 ? { leaf } : { a: doublingRecord(levels - 1, leaf), b: `R${levels - 1}` })
}

export function refused(work: () => unknown, message: RegExp): void {
  assert.throws(work, { name: 'FormatError', message })
}

/** Null after a FormatError. Any other error fails the test. */
export function orNull<T>(work: () => T): T | null {
  try {
    return work()
  } catch (error) {
    if (error instanceof FormatError) return null
    throw error
  }
}

/** Replaces one token of a JSON text. */
export function damaged(text: string, random: SeededRandom): string {
  const tokens = text.match(/"[^"]*"|[\w.-]+|./g)!
  const others = ['', 'null', 'true', '[]', '{}', '-1', '01', '1e999', '"__proto__"', '"#"', '""', '"\\', '"\n"']
  return tokens.with(random.below(tokens.length), random.pick(random.pick([tokens, others]))).join('')
}
