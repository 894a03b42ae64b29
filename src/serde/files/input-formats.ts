/** Chooses the reader for the input of an import. */
import { type CsvOptions, csvEntries } from './csv-entries.js'
import { RECORD_COLUMNS } from './csv-writer.js'
import { asUtf8 } from './encodings.js'
import type { Chunks, Entries } from './entries.js'
import type { InputFormat } from './input-names.js'
import { jsonEntries } from './json-entries.js'
import { type LineOptions, lineEntries } from './lines.js'

export interface InputOptions extends LineOptions, CsvOptions {
  readonly format: InputFormat
  readonly encoding?: string | undefined
}

const EXPORT_START = new RegExp(`^${RECORD_COLUMNS}[\\r\\n]`)

/** Reads the input as entries. Throws FormatError for problems that affect the whole input, such as its encoding. */
export function readEntries(input: Chunks, options: InputOptions): Entries {
  const { format } = options
  const chunks = asUtf8(input, options, format !== 'lines')
  if (format === 'lines') {
    return options.isChosen || options.keySeparator !== undefined
      ? lineEntries(chunks, options)
      : linesOrExport(chunks, options)
  }
  return format === 'csv' ? csvEntries(chunks, options) : jsonEntries(chunks, { ...options, format })
}

/** Reads the input as lines, or as a CSV export if it begins with the header of `consume --csv`. */
async function* linesOrExport(chunks: AsyncGenerator<Buffer>, options: InputOptions): Entries {
  const first = await chunks.next()
  if (first.done) return
  async function* all() {
    yield first.value
    yield* chunks
  }
  const isExport = EXPORT_START.test(first.value.toString('latin1', 0, 256))
  if (isExport) options.note('the input is read as exported records, with their keys, headers and times', 'fact')
  try {
    yield* isExport ? csvEntries(all(), options) : lineEntries(all(), options)
  } finally {
    // Close the input even if the import stops in the first chunk. An open pipe would keep the process alive.
    await chunks.return(undefined)
  }
}
