import type { Quorum, QuorumNode } from '#src/services/console/api/nodes/types.js'
import {
  Badge,
  type Column,
  formatDuration,
  formatNumber,
  Loaded,
  NONE,
  Stat,
  Stats,
  Table,
  useData,
} from '../../ui/index.js'

/** A node counts as silent after this time without a fetch. Lag would not reveal a dead node in an idle cluster. */
const SILENT_AFTER_MS = 5000

const isActive = ({ sinceFetchMs }: QuorumNode) => sinceFetchMs !== null && sinceFetchMs < SILENT_AFTER_MS

const COLUMNS: readonly Column<QuorumNode>[] = [
  { title: 'Id', value: row => row.node },
  { title: 'Role', value: row => row.role },
  {
    title: 'State',
    cell: row => (isActive(row) ? <Badge tone="good">active</Badge> : <Badge tone="bad">silent</Badge>),
  },
  { title: 'Lag', value: row => row.lag, isNumeric: true },
  { title: 'End offset', value: row => row.end, isNumeric: true, isOptional: true },
  {
    title: 'Since last fetch',
    value: row => row.sinceFetchMs,
    cell: row => (row.role === 'leader' ? NONE : formatDuration(row.sinceFetchMs)),
    isNumeric: true,
    isOptional: true,
  },
]

export function QuorumView() {
  return (
    <Loaded of={useData<Quorum>('/api/nodes/quorum', { pollMs: 2000 })}>
      {({ leader, epoch, highWatermark, nodes }) => {
        const voters = nodes.filter(({ role }) => role !== 'observer')
        const active = voters.filter(isActive).length
        return (
          <>
            <Stats>
              <Stat label="Active controller" value={leader} />
              <Stat
                label="Active voters"
                value={`${active} of ${voters.length}`}
                hint={`${Math.floor(voters.length / 2) + 1} needed`}
                tone={active < voters.length ? 'warning' : undefined}
              />
              <Stat label="Epoch" value={formatNumber(epoch)} />
              <Stat label="High watermark" value={formatNumber(highWatermark)} />
            </Stats>
            <Table label="Quorum" rows={nodes} rowKey={row => `${row.role} ${row.node}`} columns={COLUMNS} />
          </>
        )
      }}
    </Loaded>
  )
}
