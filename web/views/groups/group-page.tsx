import { useMemo, useState } from 'preact/hooks'
import type { GroupDetail, GroupMember, GroupPartition, TimeLag } from '#src/services/console/api/groups/types.js'
import {
  api,
  Button,
  type Column,
  Dialog,
  Empty,
  formatNumber,
  Gaps,
  Loaded,
  links,
  NONE,
  navigate,
  notify,
  Page,
  Progress,
  Stat,
  Stats,
  Table,
  Tabs,
  url,
  useData,
  useTab,
  visibleName,
} from '../../ui/index.js'
import { ConfigTable } from '../configs/config-table.js'
import { partitionName } from '../shared/lists.js'
import { ShortList } from '../shared/short-list.js'
import { GroupState, NO_NAME } from './group-list.js'
import { formatAge, LagChart, LagStats } from './lag.js'
import { linkToNext } from './next-message.js'
import { LagNotices } from './notices.js'
import { MembersNotice, MirrorNotice, ResetDialog } from './reset-dialog.js'

const TABS = [
  { id: 'partitions', label: 'Partitions' },
  { id: 'members', label: 'Members' },
  { id: 'configs', label: 'Configs' },
] as const

const MEMBER_COLUMNS: readonly Column<GroupMember>[] = [
  {
    title: 'Client',
    hasNames: true,
    value: row => row.clientId,
    cell: ({ clientId }) => (clientId ? <a href={links.timeline(clientId)}>{visibleName(clientId)}</a> : NONE),
  },
  { title: 'Host', hasNames: true, value: row => row.host },
  { title: 'Member', hasNames: true, value: row => row.id, cell: row => <code>{row.id}</code>, isOptional: true },
  {
    title: 'Partitions',
    hasNames: true,
    value: row => row.partitions.map(partitionName).join(', '),
    cell: row => <ShortList of={row.partitions.map(partitionName)} shownMax={12} />,
  },
]

export function GroupPage({ name }: { name: string }) {
  const detail = useData<GroupDetail>(url('/api/groups/detail', { group: name }), { pollMs: 2000 })
  const hasLag = detail.data !== undefined && detail.data.lag !== 0
  const timeLag = useData<TimeLag>(hasLag ? url('/api/groups/time-lag', { group: name }) : null, { pollMs: 5000 })
  const tab = useTab(TABS)
  const [dialog, setDialog] = useState<'reset' | 'delete' | null>(null)
  const close = () => setDialog(null)
  const actions = detail.data && (
    <>
      <Button writes onClick={() => setDialog('reset')}>
        Reset offsets
      </Button>
      <Button writes kind="danger" onClick={() => setDialog('delete')}>
        Delete group
      </Button>
    </>
  )
  const description = detail.data && (
    <span class="row">
      <GroupState state={detail.data.state} />
      {detail.data.type} group
    </span>
  )
  return (
    <Page
      title={visibleName(name) || NO_NAME}
      description={description}
      back={{ label: 'Groups', href: '/groups' }}
      actions={actions}
    >
      <Loaded of={detail}>
        {group => (
          <>
            <Gaps gaps={group.gaps} />
            <Stats>
              <LagStats group={group} timeLag={timeLag} />
              <Stat label="Members" value={formatNumber(group.members.length)} />
              <Stat label="Topics" value={formatNumber(new Set(group.partitions.map(({ topic }) => topic)).size)} />
              <Stat label="Partitions" value={formatNumber(group.partitions.length)} />
            </Stats>
            <LagNotices group={group} />
            <LagChart history={group.history} />
            <Tabs label="Group" tabs={TABS} current={tab} />
            {tab === 'partitions' && <Partitions group={group} timeLag={timeLag.data} />}
            {tab === 'members' && (
              <Table
                label="Members"
                filterLabel="Filter members"
                rows={group.members}
                rowKey={row => row.id}
                columns={MEMBER_COLUMNS}
                sort="client"
                empty={<Empty title="No members">No consumer of this group is running.</Empty>}
              />
            )}
            {tab === 'configs' && <ConfigTable type="group" name={name} />}
            {dialog === 'reset' && <ResetDialog group={group} onClose={close} />}
            {dialog === 'delete' && <DeleteDialog group={group} onClose={close} />}
          </>
        )}
      </Loaded>
    </Page>
  )
}

function Partitions({ group, timeLag }: { group: GroupDetail; timeLag: TimeLag | undefined }) {
  const ages = useMemo(() => new Map(timeLag?.partitions.map(one => [partitionName(one), one.ms])), [timeLag])
  const ageOf = (row: GroupPartition) => {
    if (row.isBeyondEnd) return null
    return row.lag === 0 ? 0 : (ages.get(partitionName(row)) ?? null)
  }
  const clients = useMemo(() => clientsByPartition(group.members), [group])
  const lagMax = group.partitions.reduce((max, { lag }) => Math.max(max, lag ?? 0), 1)
  const columns: Column<GroupPartition>[] = [
    { title: 'Topic', hasNames: true, value: row => row.topic, link: row => links.topic(row.topic) },
    { title: 'Partition', value: row => row.partition, isNumeric: true },
    {
      title: 'Client',
      hasNames: true,
      value: row => clients.get(partitionName(row))?.join(', '),
      cell: row => <ShortList of={clients.get(partitionName(row)) ?? []} shownMax={3} />,
      isOptional: true,
    },
    {
      title: group.type === 'share' ? 'Start offset' : 'Committed offset',
      value: row => row.offset,
      cell: row => <Offset group={group.group} {...row} />,
      isNumeric: true,
    },
    { title: 'End offset', value: row => row.end, isNumeric: true, isOptional: true },
    {
      title: 'Lag',
      value: row => row.lag ?? row.uncommitted,
      cell: row => <PartitionLag {...row} />,
      isNumeric: true,
    },
    { title: 'Lag in time', value: ageOf, format: formatAge, isNumeric: true, isOptional: true },
    {
      title: 'Relative lag',
      cell: row => row.lag !== null && <Progress label={`Lag of ${partitionName(row)}`} value={row.lag} max={lagMax} />,
      isOptional: true,
    },
  ]
  return (
    <Table
      label="Partitions"
      filterLabel="Filter by topic or client"
      rows={group.partitions}
      rowKey={partitionName}
      columns={columns}
      empty={
        <Empty title="No partitions">
          The group has no offsets and no assigned partitions in the topics that you may see.
        </Empty>
      }
    />
  )
}

function PartitionLag({ lag, uncommitted, isBeyondEnd, deleted }: GroupPartition) {
  if (isBeyondEnd) return <span class="warning">out of range</span>
  if (uncommitted) return <span class="warning">up to {formatNumber(uncommitted)}</span>
  return (
    <>
      {formatNumber(lag)}
      {deleted !== undefined && <div class="hint warning">{formatNumber(deleted)} deleted</div>}
    </>
  )
}

function Offset({ group, topic, partition, offset, lag }: GroupPartition & { group: string }) {
  if (offset === null || lag === 0) return <>{formatNumber(offset)}</>
  const label = `${formatNumber(offset)}: the next message in ${topic}-${partition}`
  return (
    <a href={linkToNext({ group, topic, partition, offset })} aria-label={label} title="Open the next message">
      {formatNumber(offset)}
    </a>
  )
}

/** Maps each partition to its assigned clients. In a share group, a partition can have several. */
function clientsByPartition(members: readonly GroupMember[]): Map<string, string[]> {
  const clients = new Map<string, string[]>()
  for (const { id, clientId, partitions } of members) {
    for (const name of partitions.map(partitionName)) {
      if (!clients.has(name)) clients.set(name, [])
      clients.get(name)!.push(clientId || id)
    }
  }
  return clients
}

function DeleteDialog({ group, onClose }: { group: GroupDetail; onClose(): void }) {
  const remove = async () => {
    await api('POST', '/api/groups/delete', { group: group.group })
    notify(`Deleted group ${group.group}.`)
    navigate('/groups', { replace: true })
  }
  return (
    <Dialog
      title="Delete group"
      submitLabel="Delete"
      isDestructive
      canSubmit={group.members.length === 0}
      onSubmit={remove}
      onClose={onClose}
    >
      <MembersNotice group={group} />
      <MirrorNotice partitions={group.partitions} />
      <p>
        This deletes <strong>{group.group}</strong> with all its committed offsets. Consumers that join it later may
        skip or repeat messages.
      </p>
    </Dialog>
  )
}
