/** CEL macros such as `all` and `exists`, which iterate over a list's items or a map's keys. */
import { type Operand, type Result, Unknown, worse } from './operands.js'

export type Condition = (item: Operand) => boolean | Unknown
type Macro = (items: Iterable<Operand>, condition: Condition, transform: (item: Operand) => Result) => Result

export const MACROS: ReadonlyMap<string, Macro> = new Map<string, Macro>([
  ['exists', (items, condition) => search(items, condition, true)],
  ['all', (items, condition) => search(items, condition, false)],
  ['exists_one', existsOne],
  ['filter', (items, condition) => collect(items, condition, item => item)],
  ['map', collect],
])

/**
 * Evaluates `exists` or `all`. It stops at the first item whose condition equals `decisive` (true for `exists`, false
 * for `all`). Unknown results matter only if there is no such item.
 */
function search(items: Iterable<Operand>, condition: Condition, decisive: boolean): Result {
  let unknown: Unknown | undefined
  for (const item of items) {
    const result = condition(item)
    if (result === decisive) return decisive
    if (result instanceof Unknown) unknown = worse(unknown, result)
  }
  return unknown ?? !decisive
}

function existsOne(items: Iterable<Operand>, condition: Condition): Result {
  const found = collect(items, condition, item => item)
  return found instanceof Unknown ? found : found.length === 1
}

/**
 * Evaluates `filter` or `map`. An expression that fails only because of a null is not an error: as a condition it skips
 * the item, and as a transformation it yields null.
 */
function collect(items: Iterable<Operand>, condition: Condition, transform: (item: Operand) => Result) {
  const results: Operand[] = []
  for (const item of items) {
    const isTaken = condition(item)
    if (isTaken instanceof Unknown && isTaken.reason !== null) return isTaken
    if (isTaken !== true) continue
    const result = transform(item)
    if (result instanceof Unknown && result.reason !== null) return result
    results.push(result instanceof Unknown ? null : result)
  }
  return results
}
