import type { Overview, Report } from '#src/services/console/api/health/types.js'
import type { TopicRow } from '#src/services/console/api/topics/types.js'
import {
  Empty,
  formatBytes,
  formatNumber,
  Gaps,
  Loaded,
  Notice,
  Page,
  Stat,
  Stats,
  TableCard,
  useData,
} from '../../ui/index.js'
import { ActivityCharts, GROUP_COLUMNS, RATE, SIZE, TOPIC } from '../topics/activity.js'
import { Mirrors } from './mirrors.js'
import { NoneFound } from './none-found.js'
import { Checks, Findings } from './report.js'
import { Backups, TieredStorage } from './storage.js'

export function View() {
  const report = useData<Report>('/api/health', { pollMs: 5000 })
  const overview = useData<Overview>('/api/overview', { pollMs: 3000 })
  const hasSameError = overview.error !== undefined && overview.error.message === report.error?.message
  return (
    <Page title="Health">
      {report.isLoading ? (
        <Notice title="Checking the cluster…">This takes longer if a node does not respond.</Notice>
      ) : (
        // An old "healthy" must not stay on the page while the cluster cannot be reached.
        <Loaded of={report.error ? { ...report, data: undefined } : report}>{data => <Findings {...data} />}</Loaded>
      )}
      {!hasSameError && <Loaded of={overview}>{data => <Activity {...data} />}</Loaded>}
      {report.data && !report.error && <Checks checks={report.data.checks} />}
    </Page>
  )
}

function Activity(overview: Overview) {
  const internal = overview.internalPartitions > 0 && `and ${formatNumber(overview.internalPartitions)} internal`
  const scope = overview.isRestricted && 'that you may see'
  /** With gaps, a total is only a lower bound, and 0 says nothing. */
  const total = (value: number | null, format: (value: number | null) => string) => {
    if (overview.gaps.length === 0) return format(value)
    return value ? `≥ ${format(value)}` : 'Unknown'
  }
  return (
    <>
      <Gaps gaps={overview.gaps} />
      <Stats>
        <Stat
          label="Brokers online"
          value={overview.hasSilentBroker ? 'Unknown' : overview.brokers}
          hint={overview.hasSilentBroker && `${overview.brokers} in the metadata`}
        />
        <Stat label="Topics" value={formatNumber(overview.topics)} hint={scope} />
        <Stat label="Partitions" value={formatNumber(overview.partitions)} hint={scope || internal} />
        <Stat label="Groups" value={total(overview.groups, formatNumber)} hint={scope} />
        <Stat label={overview.tiers ? 'Local size' : 'Size'} value={total(overview.bytes, formatBytes)} />
      </Stats>
      <Mirrors {...overview} />
      {overview.history.length > 0 && <ActivityCharts history={overview.history} />}
      <div class="columns">
        <TableCard
          label="Busiest topics"
          prefix="topics"
          rows={overview.busiestTopics}
          columns={[TOPIC, SIZE, RATE]}
          rowKey={(row: TopicRow) => row.name}
          empty={
            <NoneFound what="topic with messages" of={overview}>
              {overview.topics > 0 ? (
                <Empty title="No topic with messages found" />
              ) : (
                <Empty title="No topics">
                  Create one under <a href="/topics">Topics</a>.
                </Empty>
              )}
            </NoneFound>
          }
        />
        <TableCard
          label="Groups with the most lag"
          prefix="groups"
          rows={overview.slowestGroups}
          columns={GROUP_COLUMNS}
          rowKey={row => row.group}
          empty={
            <NoneFound what="lag" of={overview}>
              <Empty title="No lag found">This covers partitions that have a committed offset or a consumer.</Empty>
            </NoneFound>
          }
        />
      </div>
      <div class="columns">
        <TieredStorage {...overview} />
        <Backups {...overview} />
      </div>
    </>
  )
}
