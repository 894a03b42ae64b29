import { HttpError } from '../../../../base/http.js'
import type { RecordFilter } from '../../../../serde/filter/filter.js'
import { FormatError } from '../../../../serde/formats/format.js'
import type { RecordCodec } from '../../../../serde/record-codec.js'
import type { BatchRecord } from './batch-records.js'
import { Search } from './search.js'
import type { ScanRequest } from './types.js'

/** Whether a record matches, or an error message if the filter could not be evaluated. */
export type MatchResult = boolean | string

/** The text search and the filter of a request. */
export class MessageSelection {
  readonly #codec: RecordCodec
  readonly #search: Search | null
  readonly #filter: RecordFilter | null

  /** Compiles the search and the filter of a request. Returns null if the request has neither. */
  static async of(
    { search, scope = 'all', filter }: ScanRequest,
    codec: RecordCodec,
  ): Promise<MessageSelection | null> {
    const compiled = filter?.trim() ? await compile(filter) : null
    return search || compiled
      ? new MessageSelection(codec, search ? new Search(search, scope, codec) : null, compiled)
      : null
  }

  private constructor(codec: RecordCodec, search: Search | null, filter: RecordFilter | null) {
    this.#codec = codec
    this.#search = search
    this.#filter = filter
  }

  /** Tests whether a record matches. For speed, it returns a promise only if a schema must be loaded first. */
  test(record: BatchRecord): MatchResult | Promise<MatchResult> {
    const loading = this.#codec.load(record)
    return loading === undefined ? this.#verdict(record) : loading.then(() => this.#verdict(record))
  }

  #verdict(record: BatchRecord): MatchResult | Promise<MatchResult> {
    if (this.#search !== null && !this.#search.matches(record)) return false
    return this.#filter?.test(record, this.#codec) ?? true
  }
}

async function compile(source: string): Promise<RecordFilter> {
  const { compileFilter } = await import('../../../../serde/filter/filter.js')
  try {
    return await compileFilter(source)
  } catch (error) {
    throw error instanceof FormatError ? new HttpError(400, `filter: ${error.message}`) : error
  }
}
