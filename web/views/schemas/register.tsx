import { useState } from 'preact/hooks'
import type { NewVersion, Registered, SchemaVerdict, Version } from '#src/serde/registry/types.js'
import {
  api,
  Button,
  Checkbox,
  Dialog,
  ErrorNotice,
  InView,
  links,
  Notice,
  navigate,
  notify,
  RequestError,
  Select,
  TextArea,
  TextField,
  url,
} from '../../ui/index.js'
import { TYPE_NAMES } from '../messages/code.js'
import { optionsOf } from '../messages/filters.js'
import { schemaText } from './schema-text.js'

type ReferenceDraft = Readonly<Record<'name' | 'subject' | 'version', string>>

/** Registers a new version that starts as a copy of `base`. Without `base`, it registers a new subject. */
export function RegisterDialog({ base, onClose }: { base?: Version; onClose(): void }) {
  const [draft, setDraft] = useState(() => ({
    subject: base?.subject ?? '',
    type: base?.type ?? 'AVRO',
    schema: base ? schemaText(base) : '',
    references: (base?.references ?? []).map(
      ({ name, subject, version }): ReferenceDraft => ({ name, subject, version: String(version) }),
    ),
    normalize: false,
  }))
  const [checked, setChecked] = useState<{ draft?: unknown; verdict?: SchemaVerdict; error?: unknown }>({})
  const bound = <Name extends keyof typeof draft>(name: Name) => ({
    value: draft[name],
    onChange: (value: (typeof draft)[Name]) => setDraft(old => ({ ...old, [name]: value })),
  })
  const { subject: typedSubject, references, ...rest } = draft
  // Trim typed names, because serializers would never find one with a pasted space. Stored names stay as they are.
  const stored = base ? [base.subject, ...base.references.flatMap(one => [one.name, one.subject])] : []
  const trimmed = (name: string) => (stored.includes(name) ? name : name.trim())
  const subject = trimmed(typedSubject)
  const body: NewVersion = {
    ...rest,
    references: references.map(one => ({
      name: trimmed(one.name),
      subject: trimmed(one.subject),
      version: Number(one.version),
    })),
  }
  const check = async () => {
    const verdict = await api<SchemaVerdict>('POST', url('/api/subject/check', { subject }), body)
    setChecked({ draft, verdict })
    return verdict.isCompatible
  }
  const register = async () => {
    setChecked({})
    try {
      const path = url('/api/subject/version', { subject })
      const { id, version } = await api<Registered>('POST', path, { ...body, isNew: !base })
      notify(`The schema is registered with id ${id}${version === null ? '' : ` as version ${version}`}.`)
      navigate(links.subject(subject, { version }))
      return true
    } catch (error) {
      // On a conflict, run the compatibility check, which shows the reasons as a readable list.
      const isConflict = base && error instanceof RequestError && error.status === 409
      if (isConflict && !(await check().catch(() => true))) return false
      throw error
    }
  }
  const isFilled = subject !== '' && draft.schema.trim() !== ''
  const checkButton = (
    <Button disabled={!isFilled} onClick={() => check().catch(error => setChecked({ draft, error }))}>
      Check compatibility
    </Button>
  )
  return (
    <Dialog
      title={base ? `New version of ${subject}` : 'New subject'}
      isWide
      submitLabel="Register"
      canSubmit={isFilled}
      actions={checkButton}
      onSubmit={register}
      onClose={onClose}
    >
      <div class="fields">
        {!base && (
          <TextField label="Subject" required hint="Serializers use TOPIC-value and TOPIC-key." {...bound('subject')} />
        )}
        <Select label="Type" options={optionsOf(TYPE_NAMES)} {...bound('type')} />
      </div>
      <TextArea label="Schema" rows={13} required {...bound('schema')} />
      <ReferenceRows {...bound('references')} />
      <div class="toolbar">
        <Button
          icon="plus"
          onClick={() => bound('references').onChange([...references, { name: '', subject: '', version: '1' }])}
        >
          Add reference
        </Button>
        <Checkbox label="Normalize" {...bound('normalize')} />
      </div>
      {checked.draft === draft && (
        <InView key={checked}>
          {checked.verdict ? <VerdictView {...checked.verdict} /> : <ErrorNotice error={checked.error} />}
        </InView>
      )}
    </Dialog>
  )
}

function VerdictView({ isCompatible, reasons }: SchemaVerdict) {
  if (isCompatible) return <Notice tone="good" title="Compatible" />
  return (
    <Notice tone="bad" title="Not compatible">
      {reasons.map((reason, index) => (
        <p key={index}>{reason}</p>
      ))}
    </Notice>
  )
}

function ReferenceRows({
  value: references,
  onChange,
}: {
  value: ReferenceDraft[]
  onChange(value: ReferenceDraft[]): void
}) {
  return references.map((reference, index) => {
    const field = (name: keyof ReferenceDraft) => ({
      label: `Reference ${index + 1}: ${name}`,
      hidesLabel: true,
      required: true,
      value: reference[name],
      onChange: (text: string) => onChange(references.with(index, { ...reference, [name]: text })),
    })
    return (
      <div key={index} class="editor-row">
        <TextField placeholder="Type, file or URL in the schema" {...field('name')} />
        <TextField placeholder="Subject" {...field('subject')} />
        <TextField type="number" placeholder="Version" min={-1} {...field('version')} />
        <Button
          kind="quiet"
          icon="close"
          aria-label={`Remove reference ${index + 1}`}
          onClick={() => onChange(references.toSpliced(index, 1))}
        />
      </div>
    )
  })
}
