import { checkNesting } from './limits.js'
import type { Scanner } from './scanner.js'
import { type Aggregate, listOf, type OptionNode, type ProtoOptionValue } from './syntax-tree.js'

/** Parses an `option` statement if one comes next. */
export function acceptOption(scanner: Scanner, options: OptionNode[]): boolean {
  if (!scanner.accept('option')) return false
  options.push(option(scanner))
  scanner.expect(';')
  return true
}

/** Parses the end of a statement: any options in square brackets, and the semicolon. */
export function trailingOptions(scanner: Scanner): OptionNode[] {
  const options: OptionNode[] = []
  if (scanner.accept('[')) {
    do options.push(option(scanner))
    while (scanner.accept(','))
    scanner.expect(']')
  }
  scanner.expect(';')
  return options
}

function option(scanner: Scanner): OptionNode {
  const custom = scanner.accept('(')
  const name = custom ? wordBefore(scanner, ')') : scanner.word()
  const path: string[] = []
  while (custom && scanner.token.startsWith('.')) {
    const parts = scanner.word().split('.').slice(1)
    if (parts.at(-1) === '' && scanner.accept('(')) parts[parts.length - 1] = `(${wordBefore(scanner, ')')})`
    if (parts.includes('')) throw scanner.expected('the name of a field')
    checkNesting(path.push(...parts))
  }
  scanner.expect('=')
  return { name, custom, path, value: value(scanner, path.length) }
}

function wordBefore(scanner: Scanner, close: string): string {
  const word = scanner.word()
  scanner.expect(close)
  return word
}

function value(scanner: Scanner, depth: number): ProtoOptionValue {
  checkNesting(depth)
  if (scanner.atString) return { text: scanner.string(), quoted: true }
  if (scanner.accept('{')) return aggregate(scanner, '}', depth + 1)
  if (scanner.accept('<')) return aggregate(scanner, '>', depth + 1)
  if (!scanner.accept('[')) return { text: scanner.signedWord(), quoted: false }
  const items: ProtoOptionValue[] = []
  while (!scanner.accept(']')) {
    items.push(value(scanner, depth + 1))
    if (scanner.token !== ']') scanner.expect(',')
  }
  return items
}

/** Parses an option value in braces. The values of a repeated key become one list. */
function aggregate(scanner: Scanner, close: string, depth: number): Aggregate {
  const entries: Aggregate = new Map()
  while (!scanner.accept(close)) {
    const key = scanner.accept('[') ? `[${wordBefore(scanner, ']')}]` : scanner.word()
    if (!['{', '<', '['].includes(scanner.token)) scanner.expect(':')
    const next = value(scanner, depth)
    if (entries.has(key)) {
      const items = listOf(entries.get(key))
      for (const item of listOf(next)) items.push(item)
      entries.set(key, items)
    } else entries.set(key, next)
    if (!scanner.accept(',')) scanner.accept(';')
  }
  return entries
}
