import { useState } from 'preact/hooks'
import type { TopicList, TopicRow } from '#src/services/console/api/topics/types.js'
import {
  Button,
  Checkbox,
  type Column,
  Empty,
  formatCount,
  Gaps,
  Loaded,
  Page,
  setParams,
  Table,
  useData,
  useParams,
} from '../../ui/index.js'
import { HEALTH, LAG, RATE, SIZE, TOPIC } from './activity.js'
import { CreateDialog } from './dialogs.js'
import { useRetentionColumns } from './settings.js'
import { REMOTE } from './tiers.js'

const COLUMNS: readonly Column<TopicRow>[] = [
  TOPIC,
  HEALTH,
  { title: 'Partitions', isNumeric: true, isOptional: true, value: row => row.partitions },
  { title: 'Replicas', isNumeric: true, isOptional: true, value: row => row.replicas },
  { title: 'Messages', isNumeric: true, isOptional: true, value: row => row.messages },
  { ...SIZE, isOptional: true },
  REMOTE,
  RATE,
  LAG,
]

export function TopicListPage() {
  const list = useData<TopicList>('/api/topics', { pollMs: 3000 })
  const retention = useRetentionColumns()
  const [isCreating, setCreating] = useState(false)
  const params = useParams()
  const isChosen = (name: string) => params.get(name) === 'true'
  const rows = (list.data?.topics ?? []).filter(
    ({ isInternal, health }) => (isChosen('internal') || !isInternal) && !(isChosen('unhealthy') && health === 'ok'),
  )
  const partitions = rows.reduce((sum, row) => sum + row.partitions, 0)
  const toggle = (name: string, label: string) => (
    <Checkbox label={label} value={isChosen(name)} onChange={isOn => setParams({ [name]: isOn, page: null })} />
  )
  const empty = isChosen('unhealthy') ? (
    <Empty title="All topics are healthy" />
  ) : (
    <Empty title="No topics">Topics that you may describe appear here.</Empty>
  )
  return (
    <Page
      title="Topics"
      description={
        list.data ? `${formatCount(rows.length, 'topic')} with ${formatCount(partitions, 'partition')}` : '\u00a0'
      }
      actions={
        <Button writes kind="primary" icon="plus" onClick={() => setCreating(true)}>
          Create topic
        </Button>
      }
    >
      <Loaded of={list}>
        {({ gaps }) => (
          <>
            <Gaps gaps={[...gaps, ...retention.gaps]} />
            <Table
              label="Topics"
              filterLabel="Filter topics"
              sort="topic"
              rows={rows}
              columns={[
                ...COLUMNS.filter(column => column !== REMOTE || rows.some(({ tiers }) => tiers)),
                ...retention.columns,
              ]}
              rowKey={row => row.name}
              empty={empty}
              toolbar={[toggle('internal', 'Show internal'), toggle('unhealthy', 'Only unhealthy')]}
            />
          </>
        )}
      </Loaded>
      {isCreating && <CreateDialog onClose={() => setCreating(false)} />}
    </Page>
  )
}
