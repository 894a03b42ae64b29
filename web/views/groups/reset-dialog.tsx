import { useState } from 'preact/hooks'
import type { MirroredTopics } from '#src/services/console/api/cluster/types.js'
import type { GroupDetail, ResetKind, ResetPlan, ResetRow } from '#src/services/console/api/groups/types.js'
import {
  api,
  Button,
  type Column,
  Dialog,
  formatCount,
  formatNumber,
  Notice,
  notify,
  Select,
  Table,
  TextField,
  useData,
} from '../../ui/index.js'
import { parseNumbers, partitionName } from '../shared/lists.js'
import { ShortList } from '../shared/short-list.js'

interface Props {
  group: GroupDetail
  onClose(): void
}

const KINDS: readonly { value: ResetKind; label: string }[] = [
  { value: 'earliest', label: 'Earliest: read everything again' },
  { value: 'latest', label: 'Latest: skip everything' },
  { value: 'time', label: 'A time' },
  { value: 'offset', label: 'An offset' },
  { value: 'shift', label: 'The current offset, shifted' },
]

const VALUE_FIELDS = {
  earliest: null,
  latest: null,
  time: { label: 'Time', type: 'datetime-local', step: 1, hint: 'In the time zone of this browser.' },
  offset: {
    label: 'Offset',
    type: 'number',
    min: 0,
    hint: 'If a partition does not have this offset, the closest one is used.',
  },
  shift: { label: 'Shift by', type: 'number', hint: 'Negative to read messages again, positive to skip them.' },
} as const

const changeOf = ({ previous, offset }: ResetRow) => (previous === null ? null : offset - previous)

const COLUMNS: readonly Column<ResetRow>[] = [
  { title: 'Partition', hasNames: true, value: partitionName },
  { title: 'Current', value: row => row.previous, isNumeric: true },
  { title: 'New', value: row => row.offset, cell: row => <strong>{formatNumber(row.offset)}</strong>, isNumeric: true },
  { title: 'Change', value: changeOf, isNumeric: true, isOptional: true },
  { title: 'New lag', value: row => row.lag, isNumeric: true, isOptional: true },
]

export function MembersNotice({ group }: { group: GroupDetail }) {
  if (group.members.length === 0) return null
  return (
    <Notice tone="warning">
      The group has {formatCount(group.members.length, 'member')}. Stop its consumers first.
    </Notice>
  )
}

/** Warns before the committed offsets of these partitions are reset or deleted on a standby cluster. */
export function MirrorNotice({ partitions }: { partitions: readonly { readonly topic: string }[] }) {
  const { data, error } = useData<MirroredTopics>('/api/cluster/mirrored-topics')
  if (error !== undefined) {
    return <Notice title="Cannot tell whether the group's topics are mirrored">{error.message}</Notice>
  }
  const affected = new Set(partitions.map(({ topic }) => topic))
  const mirrored = data?.topics.filter(topic => affected.has(topic)) ?? []
  if (mirrored.length === 0) return null
  return (
    <Notice
      tone="warning"
      title={
        <>
          Mirrored from another cluster: <ShortList of={mirrored} shownMax={3} />
        </>
      }
    >
      Do not rely on the mirror to undo this change. If the source cluster has this group too, its consumers may skip or
      repeat messages after a failover. To change that group, use the source cluster.
    </Notice>
  )
}

export function ResetDialog({ group, onClose }: Props) {
  const [topic, setTopic] = useState('')
  const [partitions, setPartitions] = useState('')
  const [to, setTo] = useState<ResetKind>('earliest')
  const [values, setValues] = useState<Partial<Record<ResetKind, string>>>({})
  const [plan, setPlan] = useState<ResetPlan | null>(null)
  if (plan !== null) return <Preview group={group} plan={plan} onBack={() => setPlan(null)} onClose={onClose} />
  const field = VALUE_FIELDS[to]
  const text = values[to] ?? ''
  const preview = async () => {
    const value = to === 'time' ? new Date(text).getTime() : Number(text)
    const scope = { topic: topic.trim() || undefined, partitions: parseNumbers(partitions, 'Partitions') }
    setPlan(await api<ResetPlan>('POST', '/api/groups/preview-reset', { group: group.group, ...scope, to, value }))
    return false
  }
  return (
    <Dialog title="Reset offsets" submitLabel="Preview" onSubmit={preview} onClose={onClose}>
      <MembersNotice group={group} />
      <MirrorNotice partitions={group.partitions} />
      <Select<ResetKind> label="Reset to" options={KINDS} value={to} onChange={setTo} />
      {field && (
        <TextField key={to} {...field} required value={text} onChange={next => setValues({ ...values, [to]: next })} />
      )}
      <div class="fields">
        <TextField
          label="Topic"
          placeholder="All topics"
          suggestions={[...new Set(group.partitions.map(one => one.topic))]}
          value={topic}
          onChange={setTopic}
        />
        <TextField label="Partitions" placeholder="All, or 0, 1, 2" value={partitions} onChange={setPartitions} />
      </div>
    </Dialog>
  )
}

function Preview({ group, plan, onBack, onClose }: Props & { plan: ResetPlan; onBack(): void }) {
  const count = formatCount(plan.offsets.length, 'offset')
  const moved = (sign: number) => plan.offsets.reduce((sum, row) => sum + Math.max(sign * (changeOf(row) ?? 0), 0), 0)
  const added = plan.offsets.filter(({ previous }) => previous === null)
  const addedLag = added.reduce((sum, { lag }) => sum + lag, 0)
  const apply = async () => {
    await api('POST', '/api/groups/reset', plan)
    notify(`Reset ${count}.`)
  }
  return (
    <Dialog
      title="Preview of the reset"
      isWide
      isDestructive
      submitLabel={`Reset ${count}`}
      canSubmit={group.members.length === 0}
      actions={<Button onClick={onBack}>Back</Button>}
      onSubmit={apply}
      onClose={onClose}
    >
      <MembersNotice group={group} />
      <MirrorNotice partitions={plan.offsets} />
      <p>
        <strong>{group.group}</strong> gets exactly these offsets.
        {moved(-1) > 0 && ` It repeats up to ${formatCount(moved(-1), 'message')}.`}
        {moved(1) > 0 && ` It skips up to ${formatCount(moved(1), 'message')}.`}
        {added.length > 0 &&
          ` In ${formatCount(added.length, 'partition')} without a committed offset, it starts with a lag of ${formatNumber(addedLag)}.`}
      </p>
      <Table
        label="New offsets"
        prefix="preview"
        pageSize={10}
        rows={plan.offsets}
        rowKey={partitionName}
        columns={COLUMNS}
      />
    </Dialog>
  )
}
