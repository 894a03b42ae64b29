import { HttpError } from '../../../../base/http.js'
import type { RecordFilter } from '../../../../serde/filter/filter.js'
import { FormatError } from '../../../../serde/formats/format.js'
import type { RecordCodec } from '../../../../serde/record-codec.js'
import type { BatchRecord } from './batch-records.js'
import { Search } from './search.js'
import type { ScanRequest } from './types.js'

/** Whether a record matches, or an error message if the filter could not be evaluated. */
export type MatchResult = boolean | string

/** Tests whether a record matches. For speed, it returns a promise only if a schema must be loaded first. */
export type MessageSelection = (record: BatchRecord) => MatchResult | Promise<MatchResult>

/** Compiles the text search and the filter of a request. Returns null if the request has neither. */
export async function compileSelection(request: ScanRequest, codec: RecordCodec): Promise<MessageSelection | null> {
  const filter = request.filter?.trim() ? await compile(request.filter) : null
  const search = request.search ? new Search(request.search, request.scope ?? 'all', codec) : null
  if (search === null && filter === null) return null
  const verdict: MessageSelection = record => {
    if (search !== null && !search.matches(record)) return false
    return filter?.test(record, codec) ?? true
  }
  return record => codec.load(record)?.then(() => verdict(record)) ?? verdict(record)
}

async function compile(source: string): Promise<RecordFilter> {
  const { compileFilter } = await import('../../../../serde/filter/filter.js')
  try {
    return await compileFilter(source)
  } catch (error) {
    throw error instanceof FormatError ? new HttpError(400, `filter: ${error.message}`) : error
  }
}
