import { useState } from 'preact/hooks'
import type {
  InputChoice,
  MessageDetails,
  Part,
  ProduceRequest,
  ProduceResult,
  TopicFormats,
} from '#src/services/console/api/messages/types.js'
import { api, Checkbox, Dialog, Notice, notify, TextField, url, useData } from '../../ui/index.js'
import {
  type ContentDraft,
  ContentEditor,
  draftOf,
  type HeaderDraft,
  HeadersEditor,
  ignoresSchema,
  inputOf,
  SchemaWarning,
} from './content-editor.js'

const PARTS = ['key', 'value'] as const

/** The user's changes. Unchanged fields come from the resent message, or from the topic's usual formats. */
interface Edits extends Partial<Record<Part, Partial<ContentDraft>>> {
  readonly headers?: readonly HeaderDraft[]
}

interface ProduceProps {
  topic: string
  /** The message to send again. */
  source?: MessageDetails
  onSent(): void
  onClose(): void
}

/** Returns the empty draft of a key or value. A key without a schema is null until the user types one. */
function firstDraft(part: Part, usual: InputChoice = { format: 'text' }, isTyped = false): ContentDraft {
  const isNull = part === 'key' && usual.format !== 'schema' && !isTyped
  return { ...usual, format: isNull ? 'null' : (usual.format as ContentDraft['format']), text: '' }
}

function requestOf(
  topic: string,
  source: MessageDetails | undefined,
  drafts: Record<Part, ContentDraft>,
  edits: Edits,
) {
  const input = (part: Part) => {
    if (source !== undefined && edits[part] === undefined) return undefined
    const draft = drafts[part]
    return inputOf(draft.subject === '' ? { ...draft, subject: `${topic}-${part}` } : draft)
  }
  const headers = edits.headers?.map(({ name, value }) => ({ name, value: inputOf(value) }))
  return { key: input('key'), value: input('value'), headers } satisfies ProduceRequest
}

export function ProduceDialog({ topic, source, onSent, onClose }: ProduceProps) {
  const topics = useData<string[]>(source ? '/api/topic-names' : null)
  const [original] = useState(() => source && originalOf(source))
  const [allEdits, setEdits] = useState<Edits>({})
  const [isEditing, setEditing] = useState(source === undefined)
  const [target, setTarget] = useState(topic)
  const [chosenPartition, setPartition] = useState<string | null>(null)
  const exists = target === topic || topics.data?.includes(target)
  const formats = useData<TopicFormats>(exists ? url('/api/messages/formats', { topic: target }) : null)
  const edits = isEditing ? allEdits : {}
  const draft = (part: Part) => ({
    ...(original?.[part] ?? firstDraft(part, formats.data?.[part], edits[part] !== undefined)),
    ...edits[part],
  })
  const drafts = { key: draft('key'), value: draft('value') }
  // Resend an unchanged key to its original partition, because its producer may have used another partitioner.
  const partition = chosenPartition ?? (source && target === topic && !edits.key ? String(source.partition) : '')
  const send = async () => {
    const written = await api<ProduceResult>('POST', url('/api/messages', { topic: target }), {
      ...requestOf(target, source, drafts, edits),
      source: source && { topic, partition: source.partition, offset: source.offset, timestamp: source.timestamp },
      partition: partition === '' ? undefined : Number(partition),
    } satisfies ProduceRequest)
    const offset = written.offset < 0 ? '' : `, offset ${written.offset}`
    notify(`Sent to ${target}, partition ${written.partition}${offset}.`)
    if (written.warning !== undefined) notify(`Warning: ${written.warning}.`, 'warning')
    onSent()
  }
  const propsOf = (part: Part) => ({
    part,
    topic: target,
    draft: drafts[part],
    usual: formats.data?.[part],
    isLoading: formats.isLoading && source === undefined,
    onChange: (changes: Partial<ContentDraft>) => setEdits(old => ({ ...old, [part]: { ...old[part], ...changes } })),
  })
  const isWarned = PARTS.some(part => ignoresSchema(drafts[part], formats.data?.[part]))
  const problem = formats.data?.problem ?? formats.error?.message
  return (
    <Dialog
      title={source ? 'Resend message' : `Produce to ${topic}`}
      isWide={isEditing}
      submitLabel={formats.isLoading ? 'Checking the topic…' : isWarned ? 'Send anyway' : 'Send'}
      canSubmit={!formats.isLoading}
      onSubmit={send}
      onClose={onClose}
    >
      {source && (
        <>
          <TextField label="Topic" required suggestions={topics.data ?? []} value={target} onChange={setTarget} />
          <EditFirst isPossible={source.isComplete} value={isEditing} onChange={setEditing} />
        </>
      )}
      {isEditing && PARTS.map(part => <ContentEditor key={part} {...propsOf(part)} />)}
      {isEditing && (
        <HeadersEditor
          headers={edits.headers ?? original?.headers ?? []}
          onChange={headers => setEdits(old => ({ ...old, headers }))}
        />
      )}
      <PartitionField hasKey={drafts.key.format !== 'null'} value={partition} onChange={setPartition} />
      {PARTS.map(part => (
        <SchemaWarning key={part} {...propsOf(part)} isEditing={isEditing} />
      ))}
      <Cautions problem={problem} isTombstone={drafts.value.format === 'null'} />
    </Dialog>
  )
}

function originalOf({ key, value, headers }: MessageDetails) {
  return {
    key: draftOf(key),
    value: draftOf(value),
    headers: headers.map(({ name, value }) => ({ name, value: draftOf(value) })),
  }
}

function EditFirst({ isPossible, ...props }: { isPossible: boolean; value: boolean; onChange(value: boolean): void }) {
  return (
    <div>
      <Checkbox label="Edit first" disabled={!isPossible} {...props} />
      <p class="hint">
        What you do not edit keeps its exact bytes. The message gets the current time.{' '}
        {!isPossible && 'This message is too large to edit.'}
      </p>
    </div>
  )
}

function PartitionField({ hasKey, ...props }: { hasKey: boolean; value: string; onChange(value: string): void }) {
  const placeholder = "By the key, as Kafka's Java client does"
  const hint =
    hasKey &&
    props.value !== '' &&
    'Messages with the same key stay in order only within one partition. Leave this empty to partition by key.'
  return <TextField hint={hint} type="number" label="Partition" min={0} placeholder={placeholder} {...props} />
}

function Cautions({ problem, isTombstone }: { problem: string | undefined; isTombstone: boolean }) {
  return (
    <>
      {problem !== undefined && (
        <Notice tone="warning" title="It is not known whether this topic has a schema">
          {problem}
        </Notice>
      )}
      {isTombstone && <Notice tone="warning">A null value deletes its key from a compacted topic.</Notice>}
    </>
  )
}
