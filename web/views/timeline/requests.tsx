import { useState } from 'preact/hooks'
import type { Names, Timeline, TimelineEntry } from '#src/services/console/api/timeline/types.js'
import {
  Badge,
  Button,
  Card,
  type Column,
  Empty,
  formatBytes,
  formatNumber,
  Loaded,
  links,
  NONE,
  Notice,
  Page,
  Select,
  Stat,
  Stats,
  Table,
  url,
  useData,
  useParam,
  visibleName,
} from '../../ui/index.js'
import { NO_CLIENT_ID } from './clients.js'
import { hasFailed, Lanes, timeOfDay } from './lanes.js'

const STATES = { waiting: 'Waiting', responded: 'OK', noResponse: 'No response (acks=0)', closed: 'Connection closed' }

const SELECTIONS = [
  { value: 'all', label: 'All requests', shows: () => true },
  {
    value: 'active',
    label: 'No heartbeats or empty fetches',
    shows: (entry: TimelineEntry) => hasFailed(entry) || !isIdle(entry),
  },
  { value: 'failed', label: 'Only errors', shows: hasFailed },
]

const COLUMNS: readonly Column<TimelineEntry>[] = [
  {
    title: 'Time',
    value: row => row.number,
    cell: row => <span class="mono nowrap">{timeOfDay(row.timestamp)}</span>,
    isOptional: true,
  },
  {
    title: 'API',
    value: row => row.api,
    cell: row => (
      <span title={`From ${row.connection}`}>
        {breakable(row.api)} <span class="muted">v{row.version}</span>
      </span>
    ),
  },
  {
    title: 'Topics and groups',
    hasNames: true,
    value: row => [...row.topics.first, ...row.groups.first].join(' '),
    cell: subjects,
  },
  { title: 'Result', hasNames: true, value: row => row.errors.join(' ') || STATES[row.state], cell: result },
  { title: 'Records', value: row => row.records, isNumeric: true, isOptional: true },
  { title: 'Size', value: row => row.bytes, format: formatBytes, isNumeric: true, isOptional: true },
  {
    title: 'Duration',
    value: row => row.durationMs,
    cell: row => (row.durationMs === null ? NONE : `${formatNumber(row.durationMs)} ms`),
    isNumeric: true,
  },
]

/** Lets a name such as ConsumerGroupDescribe wrap between its words, so that the last columns stay in view. */
function breakable(api: string) {
  return api.split(/(?=[A-Z][a-z])/).flatMap(word => [word, <wbr key={word} />])
}

function isIdle({ api, records }: TimelineEntry): boolean {
  return api.endsWith('Heartbeat') || ((api === 'Fetch' || api === 'ShareFetch') && !records)
}

function subjects({ topics, groups }: TimelineEntry) {
  const list = ({ first, count }: Names, prefix: string, linkOf: (name: string) => string) => (
    <>
      {first.map(name => (
        <a key={name} href={linkOf(name)}>
          {prefix}
          {name || '""'}
        </a>
      ))}
      {count > first.length && <span class="muted">and {formatNumber(count - first.length)} not recorded</span>}
    </>
  )
  if (topics.count + groups.count === 0) return NONE
  return (
    <div class="row">
      {list(topics, '', links.topic)}
      {list(groups, 'group ', links.group)}
    </div>
  )
}

function result({ errors, state }: TimelineEntry) {
  if (errors.length > 0)
    return (
      <div class="row">
        {errors.map(error => (
          <Badge key={error} tone="bad">
            {error}
          </Badge>
        ))}
      </div>
    )
  return state === 'closed' ? <Badge tone="warning">{STATES[state]}</Badge> : <span class="muted">{STATES[state]}</span>
}

export function Requests({ clientId }: { clientId: string }) {
  const live = useData<Timeline>(url('/api/timeline', { client: clientId }), { pollMs: 1000 })
  // Polling continues during a pause, so that the node keeps recording.
  const [paused, setPaused] = useState<Timeline>()
  const pause = live.data && (
    <Button icon={paused ? 'play' : 'pause'} onClick={() => setPaused(paused ? undefined : live.data)}>
      {paused ? 'Resume' : 'Pause'}
    </Button>
  )
  return (
    <Page
      title={visibleName(clientId) || NO_CLIENT_ID}
      back={{ label: 'Clients', href: '/timeline' }}
      description={live.data && `Requests to broker ${live.data.nodeId}, recorded while this page is visible.`}
      actions={pause}
    >
      <Loaded of={live}>{timeline => <Recording timeline={paused ?? timeline} />}</Loaded>
    </Page>
  )
}

function Recording({ timeline: { client, entries, requests, skipped, since } }: { timeline: Timeline }) {
  const [show, setShow] = useParam('show', 'all')
  const selection = SELECTIONS.find(({ value }) => value === show) ?? SELECTIONS[0]!
  const failed = entries.filter(hasFailed).length
  const empty =
    entries.length > 0 ? (
      <Empty title="No such requests" />
    ) : (
      <Empty title="Waiting for requests">Requests to other brokers appear in the consoles of those brokers.</Empty>
    )
  return (
    <>
      <Stats>
        <Stat label="Requests" value={formatNumber(requests)} hint={`since ${timeOfDay(since).slice(0, 8)}`} />
        <Stat
          label="Errors"
          value={formatNumber(failed)}
          tone={failed > 0 ? 'bad' : 'neutral'}
          hint={entries.length < requests && `in the ${entries.length} requests below`}
        />
        <Stat
          label="Connections"
          value={formatNumber(client.connections)}
          hint={[...client.users, ...client.addresses, ...client.software].join(' · ')}
        />
      </Stats>
      {skipped > 0 && (
        <Notice title="This is a sample">
          The client is very busy. To stay fast, the broker records only some of its requests.
        </Notice>
      )}
      {entries.length > 0 && (
        <Card>
          <Lanes entries={entries} />
        </Card>
      )}
      <Card>
        <Table
          label="Requests"
          rows={entries.filter(selection.shows)}
          columns={COLUMNS}
          rowKey={row => row.number}
          sort="-time"
          filterLabel="Filter by API, topic, group or error"
          toolbar={<Select label="Show" hidesLabel value={selection.value} onChange={setShow} options={SELECTIONS} />}
          empty={empty}
        />
      </Card>
    </>
  )
}
