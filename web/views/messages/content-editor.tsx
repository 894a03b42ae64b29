import type {
  ContentInput,
  EditableContent,
  EditedInput,
  InputChoice,
  Part,
  SchemaTemplate,
} from '#src/services/console/api/messages/types.js'
import { Button, Notice, Select, TextArea, TextField, url, useData, useSession } from '../../ui/index.js'
import { TYPE_NAMES } from './code.js'
import { type EditedText, editableText, exactText, withEdit } from './edited-text.js'
import { optionsOf } from './filters.js'
import { indented } from './json-text.js'

/** A key or value being edited. The format 'schema' without a subject or id reuses the original message's schema. */
export interface ContentDraft extends Omit<ContentInput, 'format'>, EditedText {
  readonly format: Exclude<ContentInput['format'], 'bytes'> | 'null'
  /** The user has erased the text, and has not chosen a format since. */
  readonly isErased?: boolean
}

export interface HeaderDraft {
  readonly name: EditedText
  readonly value: ContentDraft
  /** Whether this is a header of the resent message that the user has not touched. */
  readonly isOriginal?: boolean
}

const FORMATS: Readonly<Record<ContentDraft['format'], string>> = {
  text: 'Text',
  json: 'JSON',
  schema: 'With a schema',
  hex: 'Hex',
  base64: 'Base64',
  long: 'Long',
  integer: 'Integer',
  short: 'Short',
  double: 'Double',
  float: 'Float',
  uuid: 'UUID',
  null: 'Null',
}
const OPTIONS = optionsOf(FORMATS)
const PLAIN_OPTIONS = OPTIONS.filter(({ value }) => value !== 'schema')
const PLACEHOLDERS: Readonly<Partial<Record<ContentDraft['format'], string>>> = {
  null: 'null',
  text: 'empty',
  hex: 'empty',
  base64: 'empty',
  json: 'JSON',
  schema: 'The fields as JSON',
  uuid: '123e4567-e89b-12d3-a456-426614174000',
}
const ROWS_MAX = 16
/** JSON objects and lists of up to this many characters stay on one line. */
const LINE_WIDTH = 50

/** Converts the decoded content of a message to a draft that encodes to the same value. */
export function draftOf(content: EditableContent | null): ContentDraft {
  if (content === null) return { format: 'null', text: '' }
  const { format, text, exact = text, schemaId, message } = content
  if (format === 'text' || format === 'json') return { format, ...editableText(exact, format) }
  if (format === 'JSON') return { format: 'schema', ...editableText(exact, 'json'), schemaId }
  if (format === 'AVRO' || format === 'PROTOBUF') {
    return { format: 'schema', text: indented(text, LINE_WIDTH), schemaId, message }
  }
  return { format: format === 'bytes' ? 'hex' : format, text }
}

export function inputOf(draft: ContentDraft): EditedInput | null {
  const { format, text, spellings, subject, schemaId, message } = draft
  if (format === 'null') return null
  const isExact = spellings !== undefined && ['text', 'json', 'schema'].includes(format)
  return { format, text, subject, schemaId, message, ...(isExact && { text: exactText(draft), isExact }) }
}

/** Converts the headers to those of a request. It leaves out rows in which the user has typed nothing. */
export function headerInputsOf(headers: readonly HeaderDraft[]) {
  return headers
    .filter(({ name, value, isOriginal }) => isOriginal || name.text !== '' || hasText(value))
    .map(({ name, value }) => ({ name: exactText(name), value: inputOf(value) }))
}

function hasText({ format, text }: ContentDraft): boolean {
  return format !== 'null' && text !== ''
}

function afterInput(old: EditedText, text: string, event: Event): EditedText {
  const caret = (event.currentTarget as HTMLInputElement).selectionEnd
  return withEdit(old, text, { caret, isUndoOrRedo: (event as InputEvent).inputType?.startsWith('history') })
}

/** Returns the props of a draft's text field. `typed` is the format that a null draft gets when the user types. */
function textProps(
  draft: ContentDraft,
  onChange: (changes: Partial<ContentDraft>) => void,
  typed: Partial<Pick<ContentDraft, 'format'>>,
) {
  // An erased key only appears as null. It gets its own format back when the user types again.
  const isNull = draft.format === 'null' && !draft.isErased
  const shown = isNull ? { text: '', spellings: draft.spellings && [] } : draft
  return {
    value: shown.text,
    placeholder: PLACEHOLDERS[draft.format] ?? 'A number',
    onChange: (text: string, event: Event) =>
      onChange({ ...afterInput(shown, text, event), isErased: text === '', ...(isNull && typed) }),
  }
}

interface EditorProps {
  part: Part
  topic: string
  draft: ContentDraft
  /** The format that the topic's existing keys or values use. Undefined until it is loaded. */
  usual: InputChoice | undefined
  /** True while a new message waits for the topic's formats to load. */
  isLoading: boolean
  onChange(changes: Partial<ContentDraft>): void
}

const LABELS = { key: 'Key', value: 'Value' }

/** Returns the topic's schema for keys or values. Defaults to the subject TOPIC-key or TOPIC-value. */
function usualSchema({ part, topic, usual }: EditorProps): Partial<ContentDraft> {
  const { subject, schemaId, message } = usual?.format === 'schema' ? usual : ({} as Partial<InputChoice>)
  return { format: 'schema', subject: subject ?? (schemaId ? undefined : `${topic}-${part}`), schemaId, message }
}

export function ContentEditor(props: EditorProps) {
  const { part, draft, usual, onChange } = props
  const label = LABELS[part]
  const choose = (changes: Partial<ContentDraft>) => {
    const isNewSchema = changes.format === 'schema' && draft.subject === undefined && draft.schemaId === undefined
    onChange(isNewSchema ? { ...usualSchema(props), ...changes } : changes)
  }
  // While the topic's format is loading, typing must not set a format, which would override the loaded one.
  const typed = props.isLoading ? {} : { format: (usual?.format ?? 'text') as ContentDraft['format'] }
  const lines = draft.text.split('\n', ROWS_MAX).length
  return (
    <div class="message-editor">
      <TextArea
        label={label}
        rows={Math.max(part === 'value' ? 9 : draft.format === 'schema' ? 6 : 1, lines)}
        isLine={part === 'key' && draft.format !== 'schema'}
        {...textProps(draft, choose, typed)}
      />
      <div class="stack">
        <Select
          label={`${label} format`}
          options={useSession().hasRegistry ? OPTIONS : PLAIN_OPTIONS}
          value={draft.format}
          onChange={format => choose({ format, isErased: false })}
        />
        {draft.format === 'schema' && <SchemaChoice {...props} />}
      </div>
    </div>
  )
}

function SchemaChoice({ part, topic, draft, onChange }: EditorProps) {
  const label = LABELS[part]
  const { subject, schemaId, message } = draft
  const usual = `${topic}-${part}`
  const names = useData<string[]>(url('/api/schemas/names', { search: subject ?? '' }), { keepsPrevious: true })
  // Skip the schema lookup while the text is only part of a known subject name: the user is probably still typing.
  const isComplete = subject === '' || subject === usual || !names.data?.some(name => isLonger(name, subject ?? ''))
  const isNamed = schemaId !== undefined || (subject !== undefined && (isComplete || names.data?.includes(subject)))
  const query = { subject: subject || usual, schemaId: schemaId?.toString(), message }
  const { data, error, isLoading } = useData<SchemaTemplate>(isNamed ? url('/api/messages/template', query) : null, {
    keepsPrevious: true,
  })
  const schema = isNamed ? data : undefined
  const described =
    schema && `${TYPE_NAMES[schema.type]}, ${schemaId === undefined ? 'latest version, ' : ''}id ${schema.schemaId}`
  const template = schema?.template && indented(schema.template, LINE_WIDTH)
  return (
    <>
      <TextField
        label={`${label} subject`}
        placeholder={
          subject !== undefined ? usual : schemaId === undefined ? 'As in the original' : `Schema ${schemaId}`
        }
        hint={error?.message ?? described}
        suggestions={names.data ?? []}
        value={subject ?? ''}
        onChange={name => onChange({ subject: name, schemaId: undefined, message: undefined })}
      />
      {schema && schema.messages.length > 1 && (
        <Select
          label={`${label} type`}
          options={typeOptions(schema.messages)}
          hint={message ?? schema.messages[0]}
          value={message ?? schema.messages[0]!}
          onChange={name => onChange({ message: name })}
        />
      )}
      {template && (
        <div>
          <Button isSmall disabled={isLoading} onClick={() => onChange(withEdit(draft, template))}>
            {draft.text.trim() === '' ? `Insert ${part} template` : `Replace ${part} with template`}
          </Button>
        </div>
      )}
    </>
  )
}

/** Labels the messages of a Protobuf file without their package. The first message is never a nested one. */
function typeOptions(messages: readonly string[]) {
  const packageLength = messages[0]!.lastIndexOf('.') + 1
  return messages.map(value => ({ value, label: value.slice(packageLength) }))
}

function isLonger(name: string, start: string): boolean {
  return name.length > start.length && name.includes(start)
}

/** Whether the draft ignores the topic's schema. Hex and Base64 are exempt, as they may contain a schema id. */
export function ignoresSchema(draft: ContentDraft, usual: InputChoice | undefined): boolean {
  return usual?.format === 'schema' && !['schema', 'null', 'hex', 'base64'].includes(draft.format)
}

export function SchemaWarning(props: EditorProps & { isEditing: boolean }) {
  const { part, topic, draft, usual, isEditing, onChange } = props
  if (!ignoresSchema(draft, usual)) return null
  return (
    <Notice tone="warning" title={`The ${part}s of ${topic} have a schema`}>
      <div class="stack">
        <p>
          This {part} would be written as {FORMATS[draft.format]}, without the schema{' '}
          {usual!.subject ?? usual!.schemaId}. Consumers that expect the schema will fail on it.
        </p>
        {isEditing && (
          <div>
            <Button isSmall onClick={() => onChange(usualSchema(props))}>
              Use {part} schema
            </Button>
          </div>
        )}
      </div>
    </Notice>
  )
}

export function HeadersEditor({
  headers,
  onChange,
}: {
  headers: readonly HeaderDraft[]
  onChange(headers: HeaderDraft[]): void
}) {
  const rows = headers.map(({ name, value, isOriginal }, index) => {
    const change = (changes: Partial<HeaderDraft>) => onChange(headers.with(index, { name, value, ...changes }))
    const changeValue = (changes: Partial<ContentDraft>) => change({ value: { ...value, ...changes } })
    const header = `header ${index + 1}`
    return (
      <div key={index} class="editor-row">
        <TextField
          label={`Name of ${header}`}
          hidesLabel
          placeholder="Header name"
          required={!isOriginal && hasText(value)}
          value={name.text}
          onChange={(text, event) => change({ name: afterInput(name, text, event) })}
        />
        <TextArea
          label={`Value of ${header}`}
          hidesLabel
          isLine
          rows={1}
          {...textProps(value, changeValue, { format: 'text' })}
        />
        <Select
          label={`Format of ${header}`}
          hidesLabel
          options={PLAIN_OPTIONS}
          value={value.format}
          onChange={format => changeValue({ format, isErased: false })}
        />
        <Button
          kind="quiet"
          icon="close"
          aria-label={`Remove ${header}`}
          onClick={() => onChange(headers.toSpliced(index, 1))}
        />
      </div>
    )
  })
  return (
    <>
      {rows}
      <div>
        <Button
          isSmall
          icon="plus"
          onClick={() => onChange([...headers, { name: { text: '' }, value: { format: 'text', text: '' } }])}
        >
          Add header
        </Button>
      </div>
    </>
  )
}
