import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { PartitionRow, TopicDetail } from '#src/services/console/api/topics/types.js'
import {
  Button,
  type Column,
  Empty,
  formatBytes,
  formatNumber,
  Gaps,
  Loaded,
  links,
  NONE,
  Page,
  Stat,
  Stats,
  TableCard,
  TopicTabs,
  url,
  useData,
} from '../../ui/index.js'
import { TopicCharts } from '../shared/traffic.js'
import { ActivityCharts, GROUP_COLUMNS, HEALTH, HealthBadge, SIZE } from './activity.js'
import { CopyNotice } from './copy.js'
import { DeleteDialog, EmptyDialog, PartitionsDialog } from './dialogs.js'
import { Settings } from './settings.js'
import { REMOTE, TIER_OFFSETS, TierDialog, TierFailure, TierStats, useMayTier } from './tiers.js'

export function TopicPage({ name }: { name: string }) {
  const detail = useData<TopicDetail>(url('/api/topic', { topic: name }), { pollMs: 2000 })
  // Store the rendered dialog, so that it keeps the original topic id if the topic is recreated while it is open.
  const [dialog, setDialog] = useState<ComponentChildren>(null)
  const close = () => setDialog(null)
  const { data } = detail
  const mayTier = useMayTier()
  const actions = data && !data.topic.isInternal && (
    <>
      {!data.topic.copy && (
        <Button writes onClick={() => setDialog(<PartitionsDialog detail={data} onClose={close} />)}>
          Add partitions
        </Button>
      )}
      {!data.topic.tiers && mayTier && (
        <Button writes onClick={() => setDialog(<TierDialog detail={data} onClose={close} />)}>
          Turn on tiering
        </Button>
      )}
      {!data.topic.copy && (
        <Button writes onClick={() => setDialog(<EmptyDialog detail={data} onClose={close} />)}>
          Empty topic
        </Button>
      )}
      <Button writes kind="danger" onClick={() => setDialog(<DeleteDialog detail={data} onClose={close} />)}>
        Delete topic
      </Button>
    </>
  )
  return (
    <Page
      title={name}
      back={{ label: 'Topics', href: '/topics' }}
      tabs={<TopicTabs topic={name} current="overview" />}
      actions={actions}
    >
      <Loaded of={detail}>{loaded => <Overview {...loaded} />}</Loaded>
      {dialog}
    </Page>
  )
}

function Overview({ id, topic, partitions, groups, history, gaps }: TopicDetail) {
  return (
    <>
      <Gaps gaps={gaps} />
      {topic.copy && <CopyNotice {...topic.copy} />}
      {topic.tiers && <TierFailure {...topic.tiers} />}
      <Stats>
        <Stat label="Messages" value={formatNumber(topic.messages)} />
        {!topic.tiers && <Stat label="Size" value={formatBytes(topic.bytes)} />}
        <Stat label="Partitions" value={formatNumber(topic.partitions)} />
        <Stat label="Replication factor" value={topic.replicas} />
        <Stat label="Health" value={<HealthBadge health={topic.health} />} />
      </Stats>
      {topic.tiers && (
        <Stats>
          <TierStats {...topic.tiers} />
        </Stats>
      )}
      <Settings topic={topic.name} />
      <TableCard
        label="Partitions"
        pageSize={25}
        rows={partitions}
        columns={columnsOf(topic.name, topic.tiers !== undefined)}
        rowKey={row => row.partition}
      />
      <TableCard
        label="Groups"
        prefix="groups"
        sort="-lag"
        rows={groups}
        columns={GROUP_COLUMNS}
        rowKey={row => row.group}
        empty={<Empty title="No group that you may see reads this topic" />}
      />
      <ActivityCharts history={history} />
      <TopicCharts topic={topic.name} />
      <p class="hint">
        Topic id <code>{id}</code>
      </p>
    </>
  )
}

function columnsOf(topic: string, isTiered: boolean): Column<PartitionRow>[] {
  return [
    {
      title: 'Partition',
      value: row => row.partition,
      cell: ({ partition }) => (
        <a href={links.messages(topic, { partition })} aria-label={`Messages of partition ${partition}`}>
          {partition}
        </a>
      ),
    },
    HEALTH,
    {
      title: 'Leader',
      isOptional: true,
      value: row => row.leader,
      cell: ({ leader }) => (leader === null ? NONE : <a href={links.node(leader)}>Broker {leader}</a>),
    },
    { title: 'Replicas', isOptional: true, cell: row => row.replicas.join(', ') },
    {
      title: 'ISR',
      isOptional: true,
      cell: row => row.replicas.filter(id => row.isr.includes(id)).join(', ') || NONE,
    },
    { title: 'Start offset', isNumeric: true, isOptional: true, value: row => row.start },
    ...(isTiered ? TIER_OFFSETS : []),
    { title: 'End offset', isNumeric: true, value: row => row.end },
    ...(isTiered ? [{ ...SIZE, title: 'Local' }, REMOTE] : [SIZE]),
  ]
}
