import { useMemo, useState } from 'preact/hooks'
import type { Content, Part } from '#src/services/console/api/messages/types.js'
import { Button, useParams } from '../../ui/index.js'
import { colored, isJsonFormat, marked, matchIn } from './code.js'
import type { ChosenColumns } from './columns.js'
import { toJsonScalar } from './conditions.js'
import { FieldActions } from './field-actions.js'
import { indented, parseLines } from './json-text.js'

/** At first only this much text is shown, because browsers need seconds to lay out megabytes of text. */
const SHOWN_LENGTH = 50_000
/** Only this many lines get filter and column buttons, to limit the number of DOM elements. */
const LINES_MAX = 500

interface ContentProps {
  part: Part
  content: Content
  columns: ChosenColumns
}

/** Shows a key or a value. JSON is shown with one field per line, each with its filter and column buttons. */
export function ContentView({ part, content, columns }: ContentProps) {
  const { format, text, isCut } = content
  const params = useParams()
  const search = [part, 'all'].includes(params.get('in') ?? 'all') ? (params.get('search') ?? '') : ''
  const [length, setLength] = useState(SHOWN_LENGTH)
  const isJson = isJsonFormat(format)
  const isWhole = !isCut && text.length <= length
  const { lines, rest } = useMemo(() => {
    const start = text.slice(0, length)
    if (!isJson) {
      const plain = format === 'bytes' ? hexDump(start) : start
      return { lines: [{ text: plain, steps: [], literal: toJsonScalar(content) }], rest: false }
    }
    const all = indented(start).split('\n')
    // The last line of truncated text gets no buttons, because its value may be incomplete.
    const count = Math.min(LINES_MAX, isWhole ? all.length : all.length - 1)
    return { lines: parseLines(all.slice(0, count)), rest: count < all.length && colored(all.slice(count).join('\n')) }
  }, [content, length])
  return (
    <>
      <pre class="code-lines">
        {lines.map(({ text, steps, literal }, at) => (
          <span key={at} class="code-line">
            <span style={isJson ? { '--indent': `${text.search(/\S/) + 2}ch` } : undefined}>
              {(isJson ? colored : marked)(`${text}\n`, matchIn(text, search))}
            </span>
            {steps && <FieldActions root={part} steps={steps} json={literal} columns={columns} />}
          </span>
        ))}
        {rest && <span class="code-rest">{rest}</span>}
      </pre>
      {text.length > length && (
        <Button isSmall onClick={() => setLength(length * 4)}>
          Show more
        </Button>
      )}
      {isCut && <p class="hint">Only the beginning can be shown. The download has all bytes.</p>}
    </>
  )
}

/** Formats hexadecimal text as a dump with eight bytes per line, which fits on a phone. */
function hexDump(hex: string): string {
  const lines = (hex.match(/.{1,16}/g) ?? []).map(line => {
    const pairs = line.match(/../g)!
    const text = String.fromCharCode(...pairs.map(pair => Number.parseInt(pair, 16))).replace(/[^ -~]/g, '·')
    return `${pairs.join(' ').padEnd(25)}${text}`
  })
  return lines.join('\n')
}
