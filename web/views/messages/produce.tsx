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
  headerInputsOf,
  ignoresSchema,
  inputOf,
  SchemaWarning,
} from './content-editor.js'
import { editableText, hasInvalidBytes } from './edited-text.js'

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

/** An erased key is null, as it was before the user typed it. For an empty key, the user chooses a format. */
function withErasedAsNull(key: ContentDraft): ContentDraft {
  return key.isErased && key.format !== 'schema' ? { ...key, format: 'null' } : key
}

/** Returns the key and the value to send. They are undefined if they equal those of the resent message. */
function inputsOf(topic: string, drafts: Record<Part, ContentDraft>, original: Record<Part, ContentDraft> | undefined) {
  const changed = (part: Part) => {
    const draft = drafts[part]
    const input = inputOf(draft.subject === '' ? { ...draft, subject: `${topic}-${part}` } : draft)
    return original && JSON.stringify(input) === JSON.stringify(inputOf(original[part])) ? undefined : input
  }
  return { key: changed('key'), value: changed('value') }
}

export function ProduceDialog({ topic, source, onSent, onClose }: ProduceProps) {
  const topics = useData<string[]>(source ? '/api/topic-names' : null)
  const [original] = useState(() => source && originalOf(source))
  const [allEdits, setEdits] = useState<Edits>({})
  const [isEditing, setEditing] = useState(source === undefined)
  const [typedTarget, setTarget] = useState(topic)
  const target = typedTarget.trim()
  const [chosenPartition, setPartition] = useState<string | null>(null)
  const exists = target === topic || topics.data?.includes(target)
  const formats = useData<TopicFormats>(exists ? url('/api/messages/formats', { topic: target }) : null)
  const edits = isEditing ? allEdits : {}
  const draft = (part: Part) => ({
    ...(original?.[part] ?? firstDraft(part, formats.data?.[part], edits[part] !== undefined)),
    ...edits[part],
  })
  const drafts = { key: withErasedAsNull(draft('key')), value: draft('value') }
  const inputs = inputsOf(target, drafts, original)
  const { isInternal = false, problem = formats.error?.message } = formats.data ?? {}
  // An unchanged key returns to its original partition, which is right even for a custom partitioner.
  const isInPlace = source && target === topic && inputs.key === undefined
  const partition = chosenPartition ?? (isInPlace ? String(source.partition) : '')
  const send = async () => {
    await produce(target, {
      ...inputs,
      headers: edits.headers && headerInputsOf(edits.headers),
      source: source && { topic, partition: source.partition, offset: source.offset, timestamp: source.timestamp },
      partition: partition === '' ? undefined : Number(partition),
      force: isInternal || undefined,
    })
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
  const isWarned = isInternal || PARTS.some(part => ignoresSchema(drafts[part], formats.data?.[part]))
  const isChecking = formats.isLoading || (!exists && topics.isLoading)
  return (
    <Dialog
      title={source ? 'Resend message' : `Produce to ${topic}`}
      isWide={isEditing}
      submitLabel={isChecking ? 'Checking the topic…' : isWarned ? 'Send anyway' : 'Send'}
      canSubmit={!isChecking}
      onSubmit={send}
      onClose={onClose}
    >
      {isInternal && <InternalWarning topic={target} />}
      {source && (
        <>
          <TextField label="Topic" required suggestions={topics.data ?? []} value={typedTarget} onChange={setTarget} />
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
      {isEditing &&
        PARTS.map(part => (
          <ByteWarnings
            key={part}
            part={part}
            draft={drafts[part]}
            isForeign={!!inputs[part] && source?.[part]?.isForeign}
          />
        ))}
      {edits.headers?.map(({ value }, at) => (
        <ByteWarnings key={at} part="header" draft={value} />
      ))}
      <Cautions problem={problem} isTombstone={drafts.value.format === 'null'} />
    </Dialog>
  )
}

async function produce(topic: string, request: ProduceRequest): Promise<void> {
  const written = await api<ProduceResult>('POST', url('/api/messages', { topic }), request)
  const offset = written.offset < 0 ? '' : `, offset ${written.offset}`
  notify(`Sent to ${topic}, partition ${written.partition}${offset}.`)
  if (written.warning !== undefined) notify(`Warning: ${written.warning}.`, 'warning')
}

function originalOf({ key, value, headers }: MessageDetails) {
  return {
    key: draftOf(key),
    value: draftOf(value),
    headers: headers.map(({ name, value }) => ({
      name: editableText(name, 'line'),
      value: draftOf(value),
      isOriginal: true,
    })),
  }
}

function EditFirst({ isPossible, ...props }: { isPossible: boolean; value: boolean; onChange(value: boolean): void }) {
  return (
    <div>
      <Checkbox label="Edit first" disabled={!isPossible} {...props} />
      <p class="hint">
        A key, value or header that you do not edit keeps its exact bytes. The message gets the current time.{' '}
        {!isPossible && 'This message is too large to edit.'}
      </p>
    </div>
  )
}

function PartitionField({ hasKey, ...props }: { hasKey: boolean; value: string; onChange(value: string): void }) {
  const placeholder = "By the key, as the topic's messages show"
  const hint =
    hasKey &&
    props.value !== '' &&
    'Messages with the same key stay in order only within one partition. Leave this empty to partition by key.'
  return <TextField hint={hint} type="number" label="Partition" min={0} placeholder={placeholder} {...props} />
}

function InternalWarning({ topic }: { topic: string }) {
  return (
    <Notice tone="warning" title={`${topic} is an internal topic`}>
      The cluster, the schema registry or a mirror keeps its state here. A message from anyone else can damage that
      state, and you cannot take it back.
    </Notice>
  )
}

/** Says where an edit cannot keep the stored bytes. */
function ByteWarnings({ part, draft, isForeign }: { part: string; draft: ContentDraft; isForeign?: boolean }) {
  const title = `Other bytes of the ${part} may change`
  return (
    <>
      {hasInvalidBytes(draft) && (
        <Notice title={`The ${part} is not UTF-8`}>
          Each {'\ufffd'} keeps its byte while it stays in its place. What you type or paste is written as UTF-8.
        </Notice>
      )}
      {draft.isRespelled && (
        <Notice tone="warning" title={title}>
          The pasted text differs too much from the old one, so it is written with its own escapes and line breaks.
        </Notice>
      )}
      {isForeign && draft.format === 'schema' && (
        <Notice tone="warning" title={title}>
          The whole {part} is encoded again from what you see, and its producer encodes it differently. The order of
          fields may change, and what is not shown is lost, such as a repeated map key or the bits of a NaN.
        </Notice>
      )}
    </>
  )
}

function Cautions({ problem, isTombstone }: { problem: string | undefined; isTombstone: boolean }) {
  return (
    <>
      {problem !== undefined && (
        <Notice tone="warning" title="It is not known whether this topic has a schema">
          {problem}
        </Notice>
      )}
      {isTombstone && (
        <Notice tone="warning">
          In a compacted topic, a null value deletes its key only from the partition that it is sent to. To delete the
          key wherever it is, run <code>ottla produce TOPIC --key KEY --tombstone</code>.
        </Notice>
      )}
    </>
  )
}
