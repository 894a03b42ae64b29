/** Writes paths and conditions in the filter language, for a field of an open message. */
import type { Content } from '#src/services/console/api/messages/types.js'
import { visible } from '../../ui/invisible.js'
import { isJsonFormat } from './code.js'
import type { JsonPath } from './json-text.js'

const IDENTIFIER = /^(?!(in|null|true|false)$)[A-Za-z_]\w*$/
/** Matches the string literals in a filter or a path. */
export const QUOTED = /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'/g
const NUMBER = /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i
const LONG_MAX = 2n ** 63n - 1n
/** Longer values get no filter button, because the filter goes into the URL and servers refuse long URLs. */
const LITERAL_LENGTH_MAX = 1000

/** Formats a field path in the server's notation, such as `value.items[0].price` or `headers["trace-id"]`. */
export function formatPath(root: string, steps: JsonPath): string {
  const stepText = (step: string | number) =>
    typeof step === 'string' && IDENTIFIER.test(step) ? `.${step}` : `[${JSON.stringify(step)}]`
  return root + steps.map(stepText).join('')
}

/** Converts a key, value or header to a JSON scalar. Returns undefined for objects, lists and long content. */
export function toJsonScalar(content: Content | null): string | undefined {
  if (content === null) return 'null'
  if (content.isCut || content.text.length > LITERAL_LENGTH_MAX) return undefined
  if (!isJsonFormat(content.format)) return JSON.stringify(content.text)
  return /^\s*[[{]/.test(content.text) ? undefined : content.text.trim()
}

/** Builds a filter that matches messages whose field equals `json`. A list item matches at any index. */
export function buildCondition(root: string, steps: JsonPath, json: string | undefined): string | undefined {
  const literal = json === undefined ? undefined : toFilterLiteral(json)
  return literal && visible(comparison(root, steps, literal))
}

function comparison(root: string, steps: JsonPath, literal: string): string {
  const at = steps.findIndex(step => typeof step === 'number')
  if (at < 0) return `${formatPath(root, steps)} == ${literal}`
  return `${formatPath(root, steps.slice(0, at))}.exists(item, ${comparison('item', steps.slice(at + 1), literal)})`
}

/** Converts a JSON scalar to a filter literal without rounding. Huge integers, NaN and Infinity are quoted. */
function toFilterLiteral(json: string): string | undefined {
  if (json.length > LITERAL_LENGTH_MAX) return undefined
  if (/^-?\d+$/.test(json) && BigInt(json.replace('-', '')) > LONG_MAX) return `"${json}"`
  if (NUMBER.test(json) || /^(null|true|false)$/.test(json)) return json
  if (/^(NaN|-?Infinity)$/.test(json)) return `"${json}"`
  try {
    // Re-encode the string, because CEL does not accept JSON's escapes for slashes and surrogate pairs.
    return JSON.stringify(JSON.parse(json))
  } catch {
    return undefined
  }
}

/** Joins a filter and a condition with &&, adding parentheses if needed and avoiding a repeated condition. */
export function narrowed(filter: string, condition: string): string {
  if (filter === '' || filter === condition) return condition
  if (/\|\||\?|\bor\b/i.test(outermost(filter))) return `(${filter}) && ${condition}`
  // Skip the condition if the filter already has it at the top level, outside brackets and strings. \0 marks it.
  const marked = ` && ${filter} && `.replaceAll(` && ${condition} && `, '\0')
  return outermost(marked).includes('\0') ? filter : `${filter} && ${condition}`
}

/** Removes string literals and bracketed parts from a filter, which leaves its top-level operators. */
function outermost(filter: string): string {
  let depth = 0
  const characters = [...filter.replace(QUOTED, '')].filter(character => {
    depth += '([{'.includes(character) ? 1 : ')]}'.includes(character) ? -1 : 0
    return depth === 0
  })
  return characters.join('')
}
