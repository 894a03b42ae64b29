/** The filter language of the console and of `ottla consume`. docs/reference/filters.md describes it. */
import { FormatError } from '../formats/format.js'
import type { RecordCodec } from '../record-codec.js'
import type { PlacedRecord } from '../types.js'
import { Compiler } from './compiler.js'
import { ImpossibleTexts } from './impossible-texts.js'
import { Unknown } from './operands.js'
import { FilterPatterns } from './patterns.js'
import { Scope } from './scope.js'
import { Syntax } from './syntax.js'

/** The maximum number of error hints that a filter computes and caches, one per topic and error. */
const HINTS_MAX = 100

export interface RecordFilter {
  /**
   * Tests a record, after `codec.load(record)`. Returns an error message if the filter cannot be evaluated; the caller
   * reports it and treats the record as not matching. Tombstones and nulls cause no error. For speed, the result is a
   * promise only if the filter must first be checked against a new schema.
   */
  test(record: PlacedRecord, codec: RecordCodec): boolean | string | Promise<boolean | string>
}

/** Compiles a filter. Rejects with FormatError, which has the position of the mistake and a hint. */
export async function compileFilter(source: string): Promise<RecordFilter> {
  const syntax = new Syntax(source)
  const patterns = new FilterPatterns(source.includes('matches') ? (await import('re2js')).RE2JS : undefined)
  const scope = new Scope()
  const impossibleTexts = new ImpossibleTexts(syntax)
  const condition = new Compiler(syntax, scope, patterns, impossibleTexts).condition(syntax.root)
  const hints = new Map<string, string>()
  const explain = ({ reason, hint }: Unknown, topic: string): string | false => {
    if (reason === null || hint === undefined) return reason ?? false
    const name = `${topic} ${reason}`
    if (!hints.has(name) && hints.size < HINTS_MAX) hints.set(name, hint())
    return reason + (hints.get(name) ?? '')
  }
  const evaluate = (record: PlacedRecord, codec: RecordCodec): boolean | string => {
    scope.begin(record, codec)
    try {
      const result = condition()
      return result instanceof Unknown ? explain(result, record.topic) : result
    } catch (error) {
      if (error instanceof FormatError) return error.message
      throw error
    }
  }
  return {
    test: (record, codec) =>
      impossibleTexts.load(record, codec)?.then(() => evaluate(record, codec)) ?? evaluate(record, codec),
  }
}
