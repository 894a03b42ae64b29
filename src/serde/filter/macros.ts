/** CEL's loops over the items of a list or the keys of a map. */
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

/** Evaluates `exists` or `all`. One item whose condition equals `decisive` decides, even if others are unknown. */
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

/** Evaluates `filter` or `map`. If a null makes a condition or result unknown, it counts as false or null. */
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
