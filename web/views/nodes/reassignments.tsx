import { useState } from 'preact/hooks'
import type { CancelOutcome, MoveListing, MoveRow } from '#src/services/console/api/nodes/types.js'
import {
  api,
  Button,
  type Column,
  Dialog,
  Empty,
  formatBytes,
  formatCount,
  Gaps,
  Loaded,
  links,
  NONE,
  notify,
  Progress,
  Table,
  useData,
} from '../../ui/index.js'
import { partitionName } from '../shared/lists.js'
import { ShortList } from '../shared/short-list.js'
import { ReassignDialog } from './reassign-dialog.js'

const without = (ids: readonly number[], others: readonly number[]) => ids.filter(id => !others.includes(id)).join(', ')

const COLUMNS: readonly Column<MoveRow>[] = [
  { title: 'Partition', hasNames: true, value: partitionName, link: row => links.topic(row.topic) },
  { title: 'From', value: row => without(row.replicas, row.adding), isOptional: true },
  { title: 'To', value: row => without(row.replicas, row.removing) },
  { title: 'Waits for', value: row => row.waitingFor.join(', ') || null, isOptional: true },
  { title: 'Progress', cell: progressOf },
]

function progressOf(row: MoveRow) {
  if (row.copiedBytes === null || row.totalBytes === null) return NONE
  return (
    <>
      <Progress label={`Progress of ${partitionName(row)}`} value={row.copiedBytes} max={row.totalBytes || 1} />
      <div class="hint">
        {formatBytes(row.copiedBytes)} of {formatBytes(row.totalBytes)}
      </div>
    </>
  )
}

export function Reassignments() {
  const listing = useData<MoveListing>('/api/nodes/reassignments', { pollMs: 1000 })
  const [isStarting, setStarting] = useState(false)
  const [cancelled, setCancelled] = useState<readonly MoveRow[] | null>(null)
  const cancelCell = (row: MoveRow) => (
    <Button writes isSmall aria-label={`Cancel ${partitionName(row)}`} onClick={() => setCancelled([row])}>
      Cancel
    </Button>
  )
  return (
    <Loaded of={listing}>
      {({ moves, gaps }) => (
        <>
          <Gaps gaps={gaps} />
          <Table
            label="Reassignments"
            filterLabel="Filter partitions"
            rows={moves}
            rowKey={partitionName}
            columns={[...COLUMNS, { title: 'Actions', cell: cancelCell, isActions: true }]}
            toolbar={
              <>
                <Button writes kind="primary" onClick={() => setStarting(true)}>
                  Reassign partitions
                </Button>
                {moves.length > 1 && (
                  <Button writes kind="danger" onClick={() => setCancelled(moves)}>
                    Cancel all
                  </Button>
                )}
              </>
            }
            empty={
              <Empty title="No partition is moving">
                Reassign partitions to choose the brokers of a topic, or to change its replication factor.
              </Empty>
            }
          />
          {isStarting && <ReassignDialog onClose={() => setStarting(false)} />}
          {cancelled && <CancelDialog moves={cancelled} onClose={() => setCancelled(null)} />}
        </>
      )}
    </Loaded>
  )
}

function CancelDialog({ moves, onClose }: { moves: readonly MoveRow[]; onClose(): void }) {
  const count = formatCount(moves.length, 'reassignment')
  const cancel = async () => {
    const partitions = moves.map(({ topic, partition }) => ({ topic, partition }))
    const { notes } = await api<CancelOutcome>('POST', '/api/nodes/reassignments/cancel', { partitions })
    notify(`Cancelled ${count}.`)
    for (const note of notes) notify(note, 'info')
  }
  return (
    <Dialog title={`Cancel ${count}`} submitLabel="Stop moving" isDestructive onSubmit={cancel} onClose={onClose}>
      <p>
        <strong>
          <ShortList of={moves.map(partitionName)} shownMax={10} />
        </strong>
      </p>
      <p>The old replicas stay. The new replicas are deleted, with the data that they have copied so far.</p>
      <p>If a balance or drain has started these moves, it stops, and their throttles are removed.</p>
    </Dialog>
  )
}
