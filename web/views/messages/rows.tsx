import { useLayoutEffect } from 'preact/hooks'
import type { Content, MessageRow, ScanRequest } from '#src/services/console/api/messages/types.js'
import { Badge, formatBytes, NONE, urlWith, useParams, visible } from '../../ui/index.js'
import { colored, isJsonFormat, marked, matchIn } from './code.js'
import { tokenize } from './json-text.js'
import { chooseLayout, useParentWidth } from './layout.js'
import { idOf } from './query.js'
import { Time } from './times.js'

/** If a match is far into a value, this many characters before it are shown. */
const LEAD_LENGTH = 24
/** Previews are cut to this length, which fills any screen, to keep rendering fast during a live tail. */
const PREVIEW_LENGTH = 320
/** Matches a name or id that may be too long for its column: ASCII text without spaces, other than a time. */
const LONG_NAME = /^(?!"?\d{4}-\d\d-\d\dT)[!-~]{22,200}$/
const NAME_END_LENGTH = 14
const NUMBER = /^-?\d[\d.e+-]*$/i

export function MessageTable({ rows, selection }: { rows: readonly MessageRow[]; selection: ScanRequest }) {
  const selected = useParams().get('message')
  const { columns = [] } = selection
  const classes = columns.map((_, at) => (hasNumbers(rows, at) ? 'field-cell numeric' : 'field-cell'))
  const [table, width] = useParentWidth<HTMLTableElement>()
  const keys = rows.map(({ key }) => (key ? lineOf(key) : 'null'))
  const fields = columns.map((path, at) => [titleOf(path), ...rows.map(row => row.fields?.[at] ?? '')])
  const layout = chooseLayout(width, [keys, ...fields])
  // Keep the selected row in view when opening a message or adding a column makes the rows taller.
  useLayoutEffect(() => {
    table.current!.querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest' })
  }, [selected, layout, columns.length])
  return (
    <table aria-label="Messages" ref={table} class={layout} style={{ '--fields': columns.length }}>
      <thead>
        <tr>
          <th scope="col">Time</th>
          <th scope="col" class="partition-cell numeric">
            Partition
          </th>
          <th scope="col" class="numeric">
            Offset
          </th>
          <th scope="col">Key</th>
          {columns.map((path, at) => (
            <th key={path} scope="col" class={classes[at]} title={path}>
              <Name text={titleOf(path)} />
            </th>
          ))}
          <th scope="col" class="value-cell">
            Value
          </th>
          <th scope="col" class="size-cell numeric">
            Size
          </th>
        </tr>
      </thead>
      <tbody>
        {rows.map(row => (
          <Row key={idOf(row)} row={row} selection={selection} classes={classes} isSelected={idOf(row) === selected} />
        ))}
      </tbody>
    </table>
  )
}

function hasNumbers(rows: readonly MessageRow[], column: number): boolean {
  const fields = rows.map(row => row.fields?.[column] ?? 'null').filter(field => field !== 'null')
  return fields.length > 0 && fields.every(field => NUMBER.test(field))
}

/** Returns the column title for a field path, omitting the common prefix "value.". */
function titleOf(path: string): string {
  return path.replace(/^value\./, '')
}

interface RowProps {
  row: MessageRow
  selection: ScanRequest
  /** The CSS class of each chosen column. */
  classes: readonly string[]
  isSelected: boolean
}

function Row({ row, selection: { columns = [], search = '', scope }, classes, isSelected }: RowProps) {
  const searchIn = (part: string) => (scope === 'all' || scope === part ? search : '')
  return (
    <tr aria-current={isSelected || undefined}>
      <td>
        <Time epochMs={row.timestamp} />
      </td>
      <td class="partition-cell numeric">{row.partition}</td>
      <td class="offset-cell numeric">
        <a
          href={urlWith({ message: idOf(row) })}
          data-id={idOf(row)}
          aria-label={`Partition ${row.partition}, offset ${row.offset}`}
        >
          {row.offset}
        </a>
      </td>
      <td class="key-cell" data-title="key">
        {!row.problem && <Key content={row.key} search={searchIn('key')} />}
      </td>
      {columns.map((path, at) => (
        <td key={path} class={classes[at]} data-title={visible(titleOf(path))}>
          <Field json={row.fields?.[at] ?? null} />
        </td>
      ))}
      <td class="value-cell">
        <Value row={row} search={searchIn('value')} />
      </td>
      <td class="size-cell numeric muted">{formatBytes(row.value?.size)}</td>
    </tr>
  )
}

function Value({ row: { value, transaction, problem }, search }: { row: MessageRow; search: string }) {
  return (
    <div class="message-value">
      {transaction === 'aborted' && <Badge tone="bad">aborted</Badge>}
      {transaction === 'pending' && <Badge tone="warning">pending</Badge>}
      {value?.problem && <Badge tone="warning">not decoded</Badge>}
      {problem && <span class="bad">{problem}</span>}
      {!problem && (value ? <Preview content={value} search={search} /> : <Badge>tombstone</Badge>)}
    </div>
  )
}

/** Shows a field in a column. Strings have no quotes, and differ from numbers by their colour. */
function Field({ json }: { json: string | null }) {
  if (json === null) return <span class="muted">{NONE}</span>
  if (json === '""') return <i class="muted">empty</i>
  if (json[0] !== '"') return <span class="mono message-preview">{colored(json)}</span>
  const text = json.replace(/^"|\\(["\\/])|"$/g, '$1')
  return (
    <span class="mono message-preview">
      <Name text={text} />
    </span>
  )
}

/** Lets a long name lose its middle if it does not fit, because names with a common prefix differ at their end. */
function Name({ text }: { text: string }) {
  if (!LONG_NAME.test(text)) return <>{text}</>
  return (
    <span class="long-name">
      <span class="name-start">{text.slice(0, -NAME_END_LENGTH)}</span>
      {text.slice(-NAME_END_LENGTH)}
    </span>
  )
}

function Key({ content, search }: { content: Content | null; search: string }) {
  const isString = content !== null && isJsonFormat(content.format) && content.text[0] === '"'
  const isName = (isString || content?.format === 'text') && !content.isCut && LONG_NAME.test(content.text)
  if (!isName || matchIn(content.text, search)) return <Preview content={content} search={search} />
  return (
    <span class={`mono message-preview ${isString ? 'json-string' : ''}`}>
      <Name text={content.text} />
    </span>
  )
}

function Preview({ content, search }: { content: Content | null; search: string }) {
  if (content === null || content.text === '') return <i class="muted">{content ? 'empty' : 'null'}</i>
  const isJson = isJsonFormat(content.format)
  const whole = lineOf(content)
  const at = matchIn(whole, search)?.[0] ?? 0
  const lead = at > 2 * LEAD_LENGTH ? at - LEAD_LENGTH : 0
  const text = (isJson ? jsonFrom(whole, lead) : whole.slice(lead)).slice(0, PREVIEW_LENGTH)
  const match = matchIn(text, search)
  return (
    <span class="mono message-preview">
      {lead > 0 && '…'}
      {isJson ? colored(text, match) : marked(text, match)}
    </span>
  )
}

/** Formats content for one line. Tabs and line breaks in text are escaped, so that they do not look like spaces. */
function lineOf({ format, text }: Content): string {
  if (format === 'bytes') return text.replace(/..(?!$)/g, '$& ')
  return format === 'text' ? text.replace(/[\t\n\r]/g, found => JSON.stringify(found).slice(1, -1)) : text
}

/** Returns the JSON from about index `start` on. A cut string keeps its opening quote, for syntax highlighting. */
function jsonFrom(text: string, start: number): string {
  let at = 0
  for (const token of tokenize(text)) {
    if (at + token.length > start) {
      const isFarInString = token[0] === '"' && start - at > LEAD_LENGTH
      return isFarInString ? `"…${text.slice(start).replace(/^[\\"]+(?=.*")/, '')}` : text.slice(at)
    }
    at += token.length
  }
  return text
}
