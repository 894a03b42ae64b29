import type {
  HangingTransaction,
  HangingTransactions,
  OpenTransaction,
  OpenTransactions,
} from '#src/services/console/api/transactions/types.js'
import {
  Badge,
  Card,
  type Column,
  Empty,
  formatCount,
  formatDuration,
  formatTime,
  Gaps,
  Loaded,
  links,
  Notice,
  Page,
  Table,
  useData,
} from '../../ui/index.js'
import { partitionName } from '../shared/lists.js'
import { ShortList } from '../shared/short-list.js'

const OPEN_COLUMNS: readonly Column<OpenTransaction>[] = [
  { title: 'Transactional id', hasNames: true, value: row => row.transactionalId },
  {
    title: 'State',
    isOptional: true,
    value: row => row.state,
    cell: ({ state }) => <Badge tone={state === 'Ongoing' ? 'info' : 'warning'}>{state}</Badge>,
  },
  { title: 'Open for', isNumeric: true, value: row => row.openMs, format: formatDuration },
  { title: 'Timeout', isNumeric: true, isOptional: true, value: row => row.timeoutMs, format: formatDuration },
  {
    title: 'Partitions',
    hasNames: true,
    value: row => row.partitions.map(partitionName).join(', '),
    cell: row => <ShortList of={row.partitions.map(partitionName)} shownMax={12} />,
  },
  { title: 'Producer id', isOptional: true, value: row => row.producerId },
  {
    title: 'Coordinator',
    isOptional: true,
    value: row => row.coordinator,
    cell: ({ coordinator }) => <a href={links.node(coordinator)}>Broker {coordinator}</a>,
  },
]

const HANGING_COLUMNS: readonly Column<HangingTransaction>[] = [
  { title: 'Partition', hasNames: true, value: partitionName, link: row => links.topic(row.topic) },
  { title: 'Start offset', isNumeric: true, value: row => row.startOffset },
  { title: 'Transactional id', hasNames: true, value: row => row.transactionalId },
  { title: 'Producer id', isOptional: true, value: row => row.producerId },
  { title: 'Epoch', isOptional: true, value: row => row.producerEpoch },
  { title: 'Last message', isOptional: true, value: row => row.lastTimestamp, format: formatTime },
]

export function View() {
  const open = useData<OpenTransactions>('/api/transactions', { pollMs: 3000 })
  // This check asks the leaders of all partitions, so it runs less often.
  const hanging = useData<HangingTransactions>('/api/transactions/hanging', { pollMs: 15_000 })
  return (
    <Page
      title="Transactions"
      description="A read_committed consumer cannot read past the start of an open or hanging transaction."
    >
      <Card title="Hanging transactions">
        <Loaded of={hanging}>{data => <Hanging {...data} />}</Loaded>
      </Card>
      <Card title="Open transactions">
        <Loaded of={open}>
          {({ transactions, gaps }) => (
            <>
              <Gaps gaps={gaps} />
              <Table
                label="Open transactions"
                filterLabel="Filter transactions"
                sort="-open for"
                rows={transactions}
                rowKey={row => row.transactionalId}
                columns={OPEN_COLUMNS}
                empty={
                  <Empty title="No open transaction found">
                    The list shows only transactional ids that you may describe.
                  </Empty>
                }
              />
            </>
          )}
        </Loaded>
      </Card>
    </Page>
  )
}

function Hanging({ transactions, partitionCount, gaps }: HangingTransactions) {
  if (transactions === null) return <Notice title="Cannot check for hanging transactions">{gaps.join(' ')}</Notice>
  const [first] = transactions
  return (
    <>
      <Gaps gaps={gaps} />
      {first === undefined ? (
        <p class="muted">No transaction hangs in the {formatCount(partitionCount, 'partition')} checked.</p>
      ) : (
        <>
          <Notice tone="warning" title={`Found ${formatCount(transactions.length, 'hanging transaction')}`}>
            No coordinator will end a hanging transaction, so it blocks consumers until you abort it. To abort the one
            in {partitionName(first)}, run: <code>{first.abortCommand}</code>
          </Notice>
          <Table
            label="Hanging transactions"
            prefix="hanging"
            rows={transactions}
            rowKey={row => `${partitionName(row)} ${row.startOffset}`}
            columns={HANGING_COLUMNS}
          />
        </>
      )}
    </>
  )
}
