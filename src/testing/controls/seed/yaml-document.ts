import { type ErrorCode, isAlias, isMap, isScalar, isSeq, type ParsedNode, type YAMLMap } from 'yaml'
import { DEPTH_MAX, DocumentError, type ParsedDocument } from '../../../base/document.js'
import { kindOf, type Path, Place } from '../../../base/place.js'
import { JSON_NUMBER, RawJson } from '../data/json-input.js'
import { digitsOf } from '../schemas/js-values.js'
import { parseNodes } from './yaml-nodes.js'

/** The size limit after expanding YAML aliases. A value's size is its length plus the overhead VALUE_SIZE. */
const EXPANDED_SIZE_MAX = 64 * 1024 * 1024
const VALUE_SIZE = 30
const QUOTE = 'put text with special characters in quotes'
/** Our own messages for YAML errors. The parser's messages are not used, because they may quote a password. */
const MESSAGES: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: 'unknown escape in double quotes',
  BAD_INDENT: 'wrong indentation, or a bracket is not closed',
  MISSING_CHAR: 'a quote, bracket, comma, colon or space is missing',
  MULTIPLE_DOCS: 'expected only one document',
  RESOURCE_EXHAUSTION: 'too many levels of lists and objects',
  TAB_AS_INDENT: 'indent with spaces, not with tabs',
  TAG_RESOLVE_FAILED: `unknown tag; ${QUOTE}`,
}
/** What copying from a web page leaves in a file. The parser reports these as other errors. */
const PASTED = [
  [/^```/m, 'remove the Markdown fence'],
  [/^ *(?:- )?[\w.-]*:?\u00a0/m, 'replace the no-break space by a space'],
] as const

/**
 * How an unquoted YAML number or boolean is read:
 *
 *   text     as a string with its original spelling: 1.10 gives '1.10'
 *   content  as RawJson with its original spelling, or as a string if that is not valid JSON, such as 007
 *   exact    as a JavaScript value, or as RawJson if the value would print differently, such as 1.10
 *   value    as a JavaScript value; a number that would lose digits is an error
 */
export type ScalarForm = 'text' | 'content' | 'exact' | 'value'

/** Parses YAML. `formOf` says how to read the scalar at each path. Throws DocumentError. */
export function parseYaml(text: string, formOf: (path: Path) => ScalarForm): ParsedDocument {
  const { contents, errors, warnings } = parseNodes(text)
  const problem = errors[0] ?? warnings[0]
  if (problem !== undefined) {
    const [pasted, advice] = PASTED.find(([pattern]) => pattern.test(text)) ?? []
    if (pasted !== undefined) throw new DocumentError(text.search(pasted), `invalid YAML: ${advice}`)
    const message = MESSAGES[problem.code] ?? `check the indentation, and ${QUOTE}`
    throw new DocumentError(problem.pos[0], `invalid YAML: ${message}`)
  }
  return { value: new YamlValues(formOf).of(contents, []), offsetOf: path => offsetOf(contents, path) }
}

/** Converts nodes to values, and expands aliases and merge keys (<<). */
class YamlValues {
  readonly #formOf: (path: Path) => ScalarForm
  readonly #anchors = new Map<string, ParsedNode>()
  /** Remembers each alias's target, so that expanding it again is unaffected if its anchor has been redefined. */
  readonly #targets = new Map<ParsedNode, ParsedNode>()
  readonly #anchored = new Set<ParsedNode>()
  #size = 0

  constructor(formOf: (path: Path) => ScalarForm) {
    this.#formOf = formOf
  }

  of(given: ParsedNode | null, path: Path, depth = 0): unknown {
    if (given === null) return null
    const node = this.#resolve(given)
    const [offset] = given.range
    this.#size += VALUE_SIZE + (isScalar(node) ? node.source.length : 0)
    if (this.#size > EXPANDED_SIZE_MAX) throw new DocumentError(offset, 'aliases make the content too large')
    if (depth > DEPTH_MAX) throw new DocumentError(offset, `more than ${DEPTH_MAX} levels of lists and objects`)
    if (isMap(node)) return this.#objectOf(node, path, depth + 1)
    if (isSeq(node)) return node.items.map((item, index) => this.of(item, [...path, index], depth + 1))
    if (!isScalar(node) || node.value === null) return null
    const form = this.#formOf(path)
    const isJson =
      typeof node.value !== 'string' && (JSON_NUMBER.test(node.source) || /^(true|false)$/.test(node.source))
    if (form === 'text' || form === 'content')
      return form === 'content' && isJson ? new RawJson(node.source) : node.source
    const { value, source } = node
    if (typeof value !== 'number' || (String(value) === source && isExact(value, source))) return value
    const isKept = isExact(value, source)
    if (form === 'exact' && isJson) return new RawJson(source, isKept ? value : undefined)
    if (isKept) return value
    const message = 'this number cannot be kept exactly; put it in quotes, or give the whole key or value as a string'
    throw new DocumentError(offset, new Place(path).describe(message))
  }

  #resolve(node: ParsedNode): ParsedNode {
    if (isAlias(node)) {
      const target = this.#targets.get(node) ?? this.#anchors.get(node.source)
      if (target === undefined) throw new DocumentError(node.range[0], `invalid YAML: unknown alias; ${QUOTE}`)
      this.#targets.set(node, target)
      return target
    }
    // For YAML, a no-break space is text. So one in the indentation, or after - or :, changes the structure silently.
    if (isScalar(node) && node.type === 'PLAIN' && /^(-|[\w.-]+:)?\u00a0/.test(node.source)) {
      throw new DocumentError(node.range[0], `replace the no-break space by a space, or ${QUOTE}`)
    }
    if (node.anchor !== undefined && !this.#anchored.has(node)) {
      this.#anchored.add(node)
      this.#anchors.set(node.anchor, node)
    }
    return node
  }

  #objectOf(node: YAMLMap.Parsed, path: Path, depth: number): object {
    const entries = new Map<string, unknown>()
    const names = new Set<string>()
    for (const pair of node.items) {
      const key = this.#resolve(pair.key)
      const { value } = pair
      const refusal = (message: string): DocumentError => new DocumentError(pair.key.range[0], message)
      if (!isScalar(key)) throw refusal(`expected a name; ${QUOTE}`)
      const name = key.source
      if (names.has(name)) throw refusal('this name appears twice')
      names.add(name)
      this.#size += name.length
      if (name !== '<<' || key.type !== 'PLAIN') {
        entries.set(name, this.of(value, [...path, name], depth))
        continue
      }
      for (const source of isSeq(value) ? value.items : [value]) {
        const merged = this.of(source, path, depth)
        if (kindOf(merged) !== 'Object') throw refusal('<< needs an object')
        for (const [inner, each] of Object.entries(merged as object)) if (!entries.has(inner)) entries.set(inner, each)
      }
    }
    return Object.fromEntries(entries)
  }
}

/** Whether the parsed number keeps all digits of its source, including leading zeros as in the postal code 01234. */
function isExact(value: number, source: string): boolean {
  if (!Number.isFinite(value) || /^[+-]?0\d/.test(source)) return false
  if (/^([+-]?\d+$|0[xo])/.test(source)) return Number.isSafeInteger(value)
  return digitsOf(source) === digitsOf(String(value))
}

function offsetOf(root: ParsedNode | null, path: Path): number {
  let node: ParsedNode | null | undefined = root
  let offset = root?.range[0] ?? 0
  for (const step of path) {
    const pairs: YAMLMap.Parsed['items'] = isMap(node) ? node.items : []
    const pair = pairs.find(({ key }) => isScalar(key) && key.source === step)
    node = isSeq(node) && typeof step === 'number' ? node.items[step] : pair?.value
    offset = (pair?.key ?? node)?.range[0] ?? offset
  }
  return offset
}
