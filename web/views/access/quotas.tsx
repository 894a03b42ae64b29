import { useState } from 'preact/hooks'
import type { QuotaRow } from '#src/services/console/api/access/types.js'
import { api, Dialog, formatBytes, Loaded, notify, Select, TextField, useData, visibleName } from '../../ui/index.js'
import { EditableTable, type EditorProps, type Kind } from './editable-table.js'

const PATH = '/api/access/quotas'
const PARTS: Readonly<Record<string, { label: string; noun: string }>> = {
  user: { label: 'User', noun: 'user' },
  'client-id': { label: 'Client id', noun: 'client' },
  ip: { label: 'IP address', noun: 'IP address' },
}
const OWNERS = [
  { value: 'user', label: 'A user' },
  { value: 'client-id', label: 'A client id' },
  { value: 'user client-id', label: 'A client id of a user' },
  { value: 'ip', label: 'An IP address' },
]
const LIMITS: readonly { key: string; label: string; isOfIp?: boolean; format(value: number): string }[] = [
  { key: 'producer_byte_rate', label: 'Produce (bytes/s)', format: value => `produce ${formatBytes(value)}/s` },
  { key: 'consumer_byte_rate', label: 'Consume (bytes/s)', format: value => `consume ${formatBytes(value)}/s` },
  { key: 'request_percentage', label: 'Request time (%)', format: value => `${value} % request time` },
  { key: 'controller_mutation_rate', label: 'Partition changes/s', format: value => `${value} partition changes/s` },
  { key: 'connection_creation_rate', label: 'Connections/s', format: value => `${value} connections/s`, isOfIp: true },
]

function ownerOf({ entity }: QuotaRow): string {
  const parts = Object.entries(PARTS).filter(([type]) => type in entity)
  return parts
    .map(([type, { noun }]) => (entity[type] === null ? `default ${noun}` : `${noun} ${visibleName(entity[type]!)}`))
    .join(' with ')
}

const limitsOf = ({ values }: QuotaRow) => LIMITS.filter(({ key }) => key in values)

const QUOTAS: Kind<QuotaRow> = {
  noun: 'quota',
  label: 'Quotas',
  columns: [
    { title: 'Applies to', hasNames: true, value: ownerOf },
    {
      title: 'Limits per broker',
      value: row =>
        limitsOf(row)
          .map(({ key, format }) => format(row.values[key]!))
          .join(', '),
    },
  ],
  emptyHint: 'Clients may produce and consume as fast as they can.',
  Editor: QuotaDialog,
  nameOf: ownerOf,
  warningOf: () => 'All limits of this quota are removed. A more general quota then applies, if there is one.',
  remove: row => api('POST', PATH, { ...row, values: Object.fromEntries(limitsOf(row).map(({ key }) => [key, null])) }),
}

export function Quotas() {
  const quotas = useData<QuotaRow[]>(PATH, { pollMs: 5000 })
  return <Loaded of={quotas}>{rows => <EditableTable kind={QUOTAS} rows={rows} />}</Loaded>
}

function QuotaDialog({ row, onClose }: EditorProps<QuotaRow>) {
  const [owner, setOwner] = useState('user')
  /** The text of the edited fields, keyed by entity type or quota name. */
  const [typed, setTyped] = useState<Record<string, string>>({})
  const field = (key: string) => ({
    value: typed[key] ?? String(row?.values[key] ?? ''),
    onChange: (text: string) => setTyped(old => ({ ...old, [key]: text })),
  })
  // Trim names, because a quota with a pasted space would apply to nobody. An empty field means the default quota.
  const nameOf = (type: string) => (typed[type] ? typed[type].trim() : null)
  const entity = row?.entity ?? Object.fromEntries(owner.split(' ').map(type => [type, nameOf(type)]))
  const limits = LIMITS.filter(({ isOfIp = false }) => isOfIp === 'ip' in entity)
  const changed = limits.filter(({ key }) => field(key).value !== String(row?.values[key] ?? ''))
  const save = async () => {
    const values = Object.fromEntries(changed.map(({ key }) => [key, typed[key] ? Number(typed[key]) : null]))
    await api('POST', PATH, { entity, values, isNew: !row })
    notify('Saved the quota.')
  }
  return (
    <Dialog
      title={row ? `Quota of ${ownerOf(row)}` : 'Add quota'}
      canSubmit={changed.length > 0}
      onSubmit={save}
      onClose={onClose}
    >
      {!row && <Select label="Applies to" options={OWNERS} value={owner} onChange={setOwner} />}
      {!row &&
        Object.keys(entity).map(type => (
          <TextField
            key={type}
            label={PARTS[type]!.label}
            placeholder={`Default: each ${PARTS[type]!.noun} without a quota`}
            {...field(type)}
          />
        ))}
      <div class="fields">
        {limits.map(({ key, label }) => (
          <TextField key={key} label={label} type="number" min={0} step="any" placeholder="Not set" {...field(key)} />
        ))}
      </div>
    </Dialog>
  )
}
