import { type InputOptions, readEntries } from '#src/serde/files/input-formats.js'
import type { PartInput, RecordInput } from '#src/serde/files/record-input.js'
import type { ParsedSchema } from '#src/serde/formats/format.js'
import { FormatError } from '#src/serde/formats/format.js'
import type { SeededRandom } from '../../../support/random.js'

export type ReadOptions = Partial<InputOptions> & Pick<InputOptions, 'format'> & { readonly schema?: ParsedSchema }

/** The records of an input with their lines. An invalid one is its message. */
export async function read(input: string | readonly Buffer[], { schema, ...options }: ReadOptions) {
  const notes: string[] = []
  const records: { line: number; record: RecordInput | string }[] = []
  const entries = readEntries(typeof input === 'string' ? [Buffer.from(input)] : input, {
    note: message => notes.push(message),
    isVerbatim: () => true,
    schemaOf: part => ({ schema: (part === 'value' && schema) || null, message: undefined }),
    ...options,
  })
  for await (const chunk of entries) {
    for (const entry of chunk) {
      try {
        records.push({ line: entry.line, record: entry.read() })
      } catch (error) {
        if (!(error instanceof FormatError)) throw error
        records.push({ line: entry.line, record: `line ${entry.line}: ${error.message}` })
      }
    }
  }
  const values = records.map(({ record }) => (typeof record === 'string' ? record : textOfInput(record.value)))
  return { records: records.map(({ record }) => record), lines: records.map(({ line }) => line), values, notes }
}

export function textOfInput(input: PartInput): string | null {
  return input instanceof Uint8Array ? Buffer.from(input).toString() : (input?.text ?? null)
}

function inChunks(random: SeededRandom, bytes: Buffer): Buffer[] {
  const chunks: Buffer[] = []
  const sizeMax = random.pick([2, 6, 100])
  for (let at = 0; at < bytes.length; at += chunks.at(-1)!.length) {
    chunks.push(bytes.subarray(at, at + random.below(sizeMax)))
  }
  return chunks
}

/** The text in UTF-8, with or without a byte-order mark, in chunks of random sizes. */
export function saved(random: SeededRandom, text: string): Buffer[] {
  return inChunks(random, Buffer.from(random.pick(['', '\ufeff']) + text))
}

export function damaged(random: SeededRandom, text: string): Buffer[] {
  const bytes = Buffer.from(text)
  for (let count = 0; count < 3; count++)
    bytes[random.below(bytes.length)] = random.pick([...Buffer.from('"\\{}[],;\n\r'), 0xe4])
  return inChunks(random, bytes)
}

/** For `catch`: a reader may refuse the whole input, but only with FormatError. */
export function onlyFormatError(error: unknown): void {
  if (!(error instanceof FormatError)) throw error
}
