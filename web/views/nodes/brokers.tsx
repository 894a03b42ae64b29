import { useState } from 'preact/hooks'
import type { BrokerListing, BrokerRow } from '#src/services/console/api/nodes/types.js'
import {
  api,
  Badge,
  Button,
  Card,
  type Column,
  Dialog,
  formatBytes,
  formatCount,
  formatNumber,
  Gaps,
  Loaded,
  links,
  notify,
  Table,
  useData,
} from '../../ui/index.js'

export const useBrokers = () => useData<BrokerListing>('/api/nodes/brokers', { pollMs: 3000 })

export const sizeOf = ({ disks }: BrokerRow) => disks?.reduce((sum, { bytes }) => sum + bytes, 0)

/** Returns the least free space of any log directory. A sum would be wrong if directories share a disk. */
function freeOf({ disks }: BrokerRow): number | null {
  const known = disks?.flatMap(({ freeBytes }) => freeBytes ?? []) ?? []
  return known.length > 0 ? Math.min(...known) : null
}

export function BrokerState({ of: { state, disks, demotedBecause } }: { of: BrokerRow }) {
  if (demotedBecause !== null) return <Badge tone="bad">{state === 'up' ? 'demoted' : `demoted, ${state}`}</Badge>
  if (disks?.some(disk => disk.state !== 'online')) return <Badge tone="warning">log directory offline</Badge>
  if (disks?.some(disk => disk.isCordoned)) {
    return <Badge tone="warning">{disks.every(disk => disk.isCordoned) ? 'cordoned' : 'log directory cordoned'}</Badge>
  }
  return <Badge tone={state === 'up' ? 'good' : 'bad'}>{state}</Badge>
}

const COLUMNS: readonly Column<BrokerRow>[] = [
  {
    title: 'Broker',
    value: row => row.broker,
    cell: row => (
      <a class="nowrap" href={links.node(row.broker)}>
        Broker {row.broker}
      </a>
    ),
  },
  { title: 'State', value: row => row.state, cell: row => <BrokerState of={row} /> },
  { title: 'Address', hasNames: true, value: row => row.address, isOptional: true },
  { title: 'Rack', hasNames: true, value: row => row.rack, isOptional: true },
  { title: 'Leaders', value: row => row.leaders, isNumeric: true },
  { title: 'Replicas', value: row => row.replicas, isNumeric: true },
  {
    title: 'Out of sync',
    value: row => row.outOfSync,
    cell: row => <span class={row.outOfSync > 0 ? 'bad' : ''}>{formatNumber(row.outOfSync)}</span>,
    isNumeric: true,
    isOptional: true,
  },
  { title: 'Size', value: sizeOf, format: formatBytes, isNumeric: true, isOptional: true },
  { title: 'Free', value: freeOf, format: formatBytes, isNumeric: true, isOptional: true },
]

export function Brokers() {
  return (
    <Loaded of={useBrokers()}>
      {({ brokers, electable, gaps }) => (
        <>
          <Gaps gaps={gaps} />
          <Table label="Brokers" rows={brokers} rowKey={row => row.broker} columns={COLUMNS} />
          <Election count={electable} />
        </>
      )}
    </Loaded>
  )
}

function Election({ count }: { count: number }) {
  const [isOpen, setOpen] = useState(false)
  const elect = async () => {
    const { elected } = await api<{ elected: number }>('POST', '/api/nodes/elect-leaders', {})
    notify(`Elected ${formatCount(elected, 'leader')}.`)
  }
  const partitions = formatCount(count, 'partition')
  return (
    <Card
      title="Preferred leaders"
      actions={
        count > 0 && (
          <Button writes onClick={() => setOpen(true)}>
            Elect preferred leaders
          </Button>
        )
      }
    >
      <p class="muted">
        {count > 0
          ? `In ${partitions}, the preferred leader is in the ISR but does not lead. This is usual after a restart.`
          : 'Every preferred leader that is in the ISR leads its partition.'}
      </p>
      {isOpen && (
        <Dialog title="Elect preferred leaders" submitLabel="Elect" onSubmit={elect} onClose={() => setOpen(false)}>
          <p>
            This changes the leader of {partitions}. No data is copied. Clients pause briefly to find the new leaders.
          </p>
        </Dialog>
      )}
    </Card>
  )
}
