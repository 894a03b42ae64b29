import { useLayoutEffect, useRef } from 'preact/hooks'
import type { MessageDetails, MessageRow, Part } from '#src/services/console/api/messages/types.js'
import {
  Badge,
  Button,
  CopyButton,
  formatBytes,
  formatCount,
  get,
  IconButton,
  Loaded,
  messageOf,
  Notice,
  notify,
  setParams,
  url,
  useData,
  useParams,
  visibleName,
} from '../../ui/index.js'
import { restoreFocus } from '../../ui/layout.js'
import { TYPE_NAMES } from './code.js'
import type { ChosenColumns } from './columns.js'
import { toJsonScalar } from './conditions.js'
import { ContentView } from './content-view.js'
import { FieldActions } from './field-actions.js'
import { decodingsOf, idOf, linkTo } from './query.js'
import { Time } from './times.js'

const FORMAT_NAMES: Readonly<Record<string, string>> = { ...TYPE_NAMES, json: 'JSON', uuid: 'UUID' }
const TONES = { committed: 'neutral', aborted: 'bad', pending: 'warning' } as const

function formatName(format: string): string {
  return FORMAT_NAMES[format] ?? format[0]!.toUpperCase() + format.slice(1)
}

interface DetailsProps {
  topic: string
  id: string
  /** The message is loaded again when this changes. Undefined while it is not known. */
  fate: string | undefined
  /** The rows of the message list, used to find the previous and the next message. */
  rows: readonly MessageRow[]
  columns: ChosenColumns
  onResend(message: MessageDetails): void
}

/** Moves the focus into the message when it opens, and back to its row when it closes. */
function useFocus(id: string) {
  const heading = useRef<HTMLHeadingElement>(null)
  const linkOfRow = (row: string) => document.querySelector(`.message-list a[data-id="${CSS.escape(row)}"]`)
  const last = useRef(id)
  last.current = id
  useLayoutEffect(() => {
    if (!heading.current!.closest('section')!.contains(document.activeElement)) heading.current!.focus()
  }, [id])
  useLayoutEffect(
    () => () =>
      requestAnimationFrame(() => document.activeElement === document.body && restoreFocus(linkOfRow(last.current))),
    [],
  )
  return heading
}

export function Details({ topic, id, fate, rows, columns, onResend }: DetailsProps) {
  const decodings = decodingsOf(useParams())
  const [partition, offset] = id.split('-')
  const details = useData<MessageDetails>(url('/api/message', { topic, partition, offset, ...decodings }))
  const knownFate = useRef(fate)
  useLayoutEffect(() => {
    if (fate === undefined) return
    if (knownFate.current !== undefined && knownFate.current !== fate) details.reload()
    knownFate.current = fate
  }, [fate])
  const heading = useFocus(id)
  const close = () => setParams({ message: null }, { push: true })
  return (
    <section class="card message-details" aria-label="Message" onKeyDown={event => event.key === 'Escape' && close()}>
      <div class="card-head">
        <h2 ref={heading} tabIndex={-1}>
          Partition {partition}, offset {offset}
        </h2>
        <Neighbours id={id} rows={rows} />
        <IconButton icon="close" label="Close" onClick={close} />
      </div>
      <Loaded of={details}>
        {message => (
          <>
            <div class="row message-facts">
              <span class="row">
                <Time epochMs={message.timestamp} />
                {message.timestampType === 'LogAppendTime' && <Badge>LogAppendTime</Badge>}
                {message.compression !== 'none' && <Badge>{message.compression}</Badge>}
                {message.transaction && <Badge tone={TONES[message.transaction]}>{message.transaction}</Badge>}
              </span>
              <a href={linkTo(topic, message, decodings)} class="button small">
                Permalink
              </a>
              <Button isSmall writes onClick={() => onResend(message)}>
                Resend
              </Button>
            </div>
            <PartView topic={topic} message={message} part="key" columns={columns} />
            <PartView topic={topic} message={message} part="value" columns={columns} />
            {message.headerCount > 0 && <Headers message={message} columns={columns} />}
          </>
        )}
      </Loaded>
    </section>
  )
}

/** The buttons for the previous and next message. They use `aria-disabled`, because `disabled` drops the focus. */
function Neighbours({ id, rows }: Pick<DetailsProps, 'id' | 'rows'>) {
  const at = rows.findIndex(row => idOf(row) === id)
  const button = (label: string, icon: 'up' | 'down', row: MessageRow | undefined) => (
    <IconButton
      icon={icon}
      label={label}
      aria-disabled={row === undefined}
      onClick={() => row && setParams({ message: idOf(row) })}
    />
  )
  return (
    <>
      {button('Previous message', 'up', rows[at - 1])}
      {button('Next message', 'down', rows[at + 1])}
    </>
  )
}

interface PartProps {
  topic: string
  message: MessageDetails
  part: Part
  columns: ChosenColumns
}

function PartView({ topic, message, part, columns }: PartProps) {
  const content = message[part]
  const title = part === 'key' ? 'Key' : 'Value'
  const save = () => download(topic, message, part).catch(error => notify(messageOf(error), 'bad'))
  return (
    <section class="message-part" aria-label={title}>
      <div class="row">
        <h3>{title}</h3>
        <Badge>{content ? formatName(content.format) : part === 'key' ? 'null' : 'null (tombstone)'}</Badge>
        {content?.schemaId !== undefined && (
          <a href={url('/schemas', { id: content.schemaId, near: `${topic}-${part}` })}>Schema {content.schemaId}</a>
        )}
        {content && (
          <>
            <span class="hint">{formatBytes(content.size)}</span>
            {!content.isCut && <CopyButton text={content.text} label={`Copy ${part}`} />}
            <IconButton icon="download" label={`Download ${part}`} onClick={save} />
          </>
        )}
        {!content?.text && <FieldActions root={part} steps={[]} json={toJsonScalar(content)} columns={columns} />}
      </div>
      {content?.message && <p class="hint">{content.message}</p>}
      {content?.problem && (
        <Notice tone="warning" title="Not decoded">
          {content.problem}
        </Notice>
      )}
      {content?.text && <ContentView part={part} content={content} columns={columns} />}
    </section>
  )
}

function Headers({ message: { headers, headerCount }, columns }: Pick<PartProps, 'message' | 'columns'>) {
  return (
    <section class="message-part" aria-label="Headers">
      <h3>Headers</h3>
      <dl class="facts mono">
        {headers.map(({ name, value }, index) => (
          <div key={index}>
            <dt>{visibleName(name) || <i class="muted">empty</i>}</dt>
            <dd class="code-line">
              <span>
                {value?.text || <i class="muted">{value ? 'empty' : 'null'}</i>}
                {value?.isCut && '…'} {value && value.format !== 'text' && <Badge>{formatName(value.format)}</Badge>}
              </span>
              <FieldActions root="headers" steps={[name]} json={toJsonScalar(value)} columns={columns}>
                {value?.text && !value.isCut && <CopyButton text={value.text} label={`Copy header ${name}`} />}
              </FieldActions>
            </dd>
          </div>
        ))}
      </dl>
      {headerCount > headers.length && (
        <p class="hint">And {formatCount(headerCount - headers.length, 'more header')}.</p>
      )}
    </section>
  )
}

/** Downloads through the API, because a plain link would not send the key of the session. */
async function download(topic: string, message: MessageDetails, part: Part): Promise<void> {
  const { partition, offset, timestamp } = message
  const pieces: Uint8Array<ArrayBuffer>[] = []
  for (let from = 0; from < message[part]!.size; from += pieces.at(-1)!.length) {
    const text = atob(await get<string>(url('/api/message/bytes', { topic, partition, offset, timestamp, part, from })))
    if (text === '') throw new Error('The message has changed.')
    pieces.push(new Uint8Array(text.length).map((_, at) => text.charCodeAt(at)))
  }
  const href = URL.createObjectURL(new Blob(pieces, { type: 'application/octet-stream' }))
  Object.assign(document.createElement('a'), { href, download: `${topic}-${idOf(message)}-${part}.bin` }).click()
  URL.revokeObjectURL(href)
}
