import { HttpError } from '../../../../base/http.js'
import type { RecordFilter } from '../../../../serde/filter/filter.js'
import { FormatError } from '../../../../serde/formats/format.js'
import type { RecordCodec } from '../../../../serde/record-codec.js'
import type { BatchRecord } from './batch-records.js'
import { Search } from './search.js'
import type { ScanRequest } from './types.js'

/** Whether a record matches. A text is the reason why the filter cannot tell. */
export type Verdict = boolean | string

/** The text search and the filter of a request. */
export class MessageSelection {
  readonly #codec: RecordCodec
  readonly #search: Search | null
  readonly #filter: RecordFilter | null

  /** Null if the request selects all messages. */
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

  /** Returns a promise only when a schema is used for the first time, which keeps a scan fast. */
  test(record: BatchRecord): Verdict | Promise<Verdict> {
    const loading = this.#codec.load(record)
    return loading === undefined ? this.#verdict(record) : loading.then(() => this.#verdict(record))
  }

  #verdict(record: BatchRecord): Verdict {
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
