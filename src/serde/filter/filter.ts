/** The filter language of the console and of `ottla consume`. docs/reference/filters.md describes it. */
import { FormatError } from '../formats/format.js'
import type { RecordCodec } from '../record-codec.js'
import type { PlacedRecord } from '../types.js'
import { Compiler } from './compiler.js'
import { Unknown } from './operands.js'
import { Patterns } from './patterns.js'
import { Scope } from './scope.js'
import { Syntax } from './syntax.js'

/** A hint is made once for each reason in each topic, and only for this many. */
const HINTS_MAX = 100

export interface RecordFilter {
  /**
   * Whether the record matches, after `codec.load(record)`. A text is the reason why the filter cannot tell: the record
   * does not match, and the caller counts and reports it. A tombstone or a null gives no such reason.
   */
  test(record: PlacedRecord, codec: RecordCodec): boolean | string
}

/** Rejects with FormatError, which has the position of the mistake and a hint. */
export async function compileFilter(source: string): Promise<RecordFilter> {
  const syntax = new Syntax(source)
  const patterns = new Patterns(source.includes('matches') ? (await import('re2js')).RE2JS : undefined)
  const scope = new Scope()
  const condition = new Compiler(syntax, scope, patterns).condition(syntax.root)
  const hints = new Map<string, string>()
  const explain = ({ reason, hint }: Unknown, topic: string): string | false => {
    if (reason === null || hint === undefined) return reason ?? false
    const name = `${topic} ${reason}`
    if (!hints.has(name) && hints.size < HINTS_MAX) hints.set(name, hint())
    return reason + (hints.get(name) ?? '')
  }
  return {
    test(record, codec) {
      scope.begin(record, codec)
      try {
        const result = condition()
        return result instanceof Unknown ? explain(result, record.topic) : result
      } catch (error) {
        if (error instanceof FormatError) return error.message
        throw error
      }
    },
  }
}
