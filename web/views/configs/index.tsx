import type { ConfigType } from '#src/services/console/api/configs/types.js'
import {
  Empty,
  Loaded,
  links,
  Page,
  Table,
  Tabs,
  TopicTabs,
  url,
  useData,
  useParam,
  useParams,
  visibleName,
} from '../../ui/index.js'
import { ConfigTable } from './config-table.js'

const TYPES = [
  { id: 'cluster', label: 'Cluster defaults' },
  { id: 'broker', label: 'Brokers' },
  { id: 'topic', label: 'Topics' },
  { id: 'group', label: 'Groups' },
] as const
const TABS = TYPES.map(tab => ({ ...tab, href: url('/configs', { type: tab.id }) }))

export function View() {
  const params = useParams()
  const { id: type, label, href } = TABS.find(({ id }) => id === params.get('type')) ?? TABS[0]!
  const name = params.get('name') ?? ''
  if (type === 'cluster' || name === '') {
    return (
      <Page title="Configs" description="Broker, topic and group configs, with the source of each value.">
        <Tabs label="Kind of configs" tabs={TABS} current={type} />
        {type === 'cluster' ? <ConfigTable type={type} name="" /> : <Resources type={type} label={label} />}
      </Page>
    )
  }
  const isTopic = type === 'topic'
  return (
    <Page
      title={isTopic ? name : `Configs of ${type} ${visibleName(name)}`}
      back={{ label, href: isTopic ? '/topics' : href }}
      tabs={isTopic && <TopicTabs topic={name} current="configs" />}
    >
      <ConfigTable key={`${type} ${name}`} type={type} name={name} />
    </Page>
  )
}

function Resources({ type, label }: { type: ConfigType; label: string }) {
  const names = useData<string[]>(url('/api/configs/names', { type }))
  const filter = useParam('filter')[0].trim()
  const cell = (name: string) => (
    <a href={links.configs(type, name)}>{type === 'broker' ? `Broker ${name}` : visibleName(name)}</a>
  )
  return (
    <Loaded of={names}>
      {rows => (
        <Table
          label={label}
          filterLabel={`Filter ${type}s`}
          rows={rows.filter(name => name !== '')}
          rowKey={name => name}
          columns={[{ title: 'Name', value: name => name, cell }]}
          // Allow configuring a group before it exists, which options such as share.auto.offset.reset require.
          toolbar={
            type === 'group' &&
            filter !== '' &&
            !rows.includes(filter) && <a href={links.configs(type, filter)}>Configure a future group with this name</a>
          }
          empty={<Empty title={`No ${type}s`} />}
        />
      )}
    </Loaded>
  )
}
