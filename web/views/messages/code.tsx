/** Syntax highlighting for JSON, and highlighting of search matches. */
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import { tokenize } from './json-text.js'

/** Longer text is not colored, because it would need too many elements. */
const COLORED_LENGTH_MAX = 50_000

export const TYPE_NAMES: Readonly<Record<string, string>> = { AVRO: 'Avro', JSON: 'JSON Schema', PROTOBUF: 'Protobuf' }

/** A range of characters: the start index and the exclusive end index. */
export type Range = readonly [number, number]

const NUMBER_FORMATS = ['short', 'integer', 'long', 'float', 'double']

/** Whether content of this format is shown as JSON. That includes schema formats and numbers. */
export function isJsonFormat(format: string): boolean {
  return format === 'json' || format in TYPE_NAMES || NUMBER_FORMATS.includes(format)
}

export function matchIn(text: string, search: string): Range | null {
  if (search === '') return null
  // Use a regular expression instead of toLowerCase(), which turns İ into two characters and so shifts indexes.
  const match = new RegExp(search.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'), 'i').exec(text)
  return match && [match.index, match.index + match[0].length]
}

/** Highlights the part of `text` within `match`. If `text` is a slice of the searched text, `start` is its index. */
export function marked(text: string, match: Range | null, start = 0): ComponentChildren {
  if (match === null || match[1] <= start || match[0] >= start + text.length) return text
  const [from, to] = [Math.max(0, match[0] - start), match[1] - start]
  return (
    <>
      {text.slice(0, from)}
      <mark>{text.slice(from, to)}</mark>
      {text.slice(to)}
    </>
  )
}

export function Code({ text, isJson }: { text: string; isJson: boolean }) {
  const content = useMemo(() => (isJson ? colored(text) : text), [text, isJson])
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: long text must scroll by keyboard
    <pre class="code" tabIndex={0}>
      {content}
    </pre>
  )
}

export function colored(text: string, match: Range | null = null): ComponentChildren {
  if (text.length > COLORED_LENGTH_MAX) return marked(text, match)
  let end = 0
  return [...tokenize(text)].map((token, index, tokens) => {
    const content = marked(token, match, end)
    end += token.length
    const kind = kindOf(token, tokens[index + 1]?.trim() || tokens[index + 2])
    if (kind === null) return content
    return (
      <span key={index} class={`json-${kind}`}>
        {content}
      </span>
    )
  })
}

function kindOf(token: string, next: string | undefined): string | null {
  if (token[0] === '"') return next === ':' ? 'name' : 'string'
  if (/^[\d-]/.test(token)) return 'number'
  return /^\w/.test(token) ? 'word' : null
}
