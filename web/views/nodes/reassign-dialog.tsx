import { useState } from 'preact/hooks'
import type { MovePlan, PlannedMove } from '#src/services/console/api/nodes/types.js'
import {
  api,
  Badge,
  Button,
  type Column,
  Dialog,
  formatCount,
  Loaded,
  Notice,
  notify,
  Table,
  TextField,
  useData,
} from '../../ui/index.js'
import { Choices } from '../shared/choices.js'
import { parseNumbers, partitionName } from '../shared/lists.js'

export function ReassignDialog({ onClose }: { onClose(): void }) {
  const topics = useData<string[]>('/api/topic-names')
  const running = useData<string[]>('/api/configs/names?type=broker')
  const [topic, setTopic] = useState('')
  const [partitions, setPartitions] = useState('')
  const [factor, setFactor] = useState('')
  const [chosen, setChosen] = useState<string[] | null>(null)
  const [plan, setPlan] = useState<MovePlan | null>(null)
  if (plan !== null) return <Preview plan={plan} onBack={() => setPlan(null)} onClose={onClose} />
  const brokers = chosen ?? running.data ?? []
  const preview = async () => {
    const question = {
      topic: topic.trim(),
      partitions: parseNumbers(partitions, 'Partitions'),
      brokers: brokers.map(Number),
      replicationFactor: factor === '' ? undefined : Number(factor),
    }
    setPlan(await api<MovePlan>('POST', '/api/nodes/reassignments/preview', question))
    return false
  }
  return (
    <Dialog
      title="Reassign partitions"
      submitLabel="Preview"
      canSubmit={brokers.length > 0}
      onSubmit={preview}
      onClose={onClose}
    >
      <TextField label="Topic" required suggestions={topics.data ?? []} value={topic} onChange={setTopic} />
      <div class="fields">
        <TextField label="Partitions" placeholder="All, or 0, 1, 2" value={partitions} onChange={setPartitions} />
        <TextField
          label="Replication factor"
          type="number"
          min={1}
          placeholder="Unchanged"
          value={factor}
          onChange={setFactor}
        />
      </div>
      <Loaded of={running}>
        {ids => (
          <Choices
            label="Spread over"
            options={ids}
            labelOf={id => `Broker ${id}`}
            value={brokers}
            onChange={setChosen}
          />
        )}
      </Loaded>
    </Dialog>
  )
}

function Preview({ plan, onBack, onClose }: { plan: MovePlan; onBack(): void; onClose(): void }) {
  const [edits, setEdits] = useState<Record<number, string>>({})
  const textOf = (row: PlannedMove) => edits[row.partition] ?? row.replicas.join(', ')
  const wordsOf = (row: PlannedMove) => textOf(row).match(/[^\s,]+/g) ?? []
  const isChanged = (row: PlannedMove) => wordsOf(row).join() !== row.previous.join()
  const changed = plan.partitions.filter(isChanged)
  const count = formatCount(changed.length, 'partition')
  const start = async () => {
    const partitions = changed.map(row => ({ ...row, replicas: parseNumbers(textOf(row), partitionName(row)) }))
    await api('POST', '/api/nodes/reassignments', { partitions })
    notify(`Started to reassign ${count}.`)
  }
  const editor = (row: PlannedMove) => (
    <TextField
      label={`New replicas of ${partitionName(row)}`}
      hidesLabel
      required
      value={textOf(row)}
      onChange={text => setEdits({ ...edits, [row.partition]: text })}
    />
  )
  const columns: Column<PlannedMove>[] = [
    { title: 'Partition', hasNames: true, cell: partitionName },
    { title: 'Replicas', cell: row => row.previous.join(', ') },
    { title: 'New replicas', cell: editor },
    {
      title: 'Effect',
      cell: row => (isChanged(row) ? <Badge tone="info">changes</Badge> : <Badge>stays</Badge>),
      isOptional: true,
    },
  ]
  return (
    <Dialog
      title="Preview of the reassignment"
      isWide
      submitLabel={`Reassign ${count}`}
      canSubmit={changed.length > 0}
      actions={<Button onClick={onBack}>Back</Button>}
      onSubmit={start}
      onClose={onClose}
    >
      <p>
        The first replica is the preferred leader. Brokers copy at full speed, unless you have set a replication
        throttle.
      </p>
      {changed.some(row => wordsOf(row).length < row.previous.length) && (
        <Notice tone="warning">Some partitions get fewer replicas, so they survive fewer failures.</Notice>
      )}
      <Table
        label="New assignment"
        prefix="preview"
        pageSize={8}
        rows={plan.partitions}
        rowKey={partitionName}
        columns={columns}
      />
    </Dialog>
  )
}
