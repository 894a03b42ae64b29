import type {
  BrokerRates,
  BrokerTraffic,
  ClientRates,
  MissingBroker,
  TopicTraffic,
  TrafficInterval,
} from '#src/services/console/api/traffic/types.js'
import { Card, Chart, formatBytes, formatDuration, formatRate, Loaded, Notice, url, useData } from '../../ui/index.js'

const POLL_MS = 5000

const REASONS: Record<MissingBroker['reason'], string> = {
  silent: 'No traffic report has arrived from',
  unsupported: 'Apache Kafka brokers report no traffic. This applies to',
  pending: 'Waiting for the next measurement of',
  truncated: 'There are too many topics to report them all on',
}

const BYTE_STEPS = [0, 1, 2, 3].flatMap(power => [1, 2, 5, 10, 20, 50, 100, 200, 500].map(step => step * 1024 ** power))

const twoDigits = (value: number) => Number(value.toPrecision(2))

/** The axis of each unit. Small latencies and error rates keep two digits, so that they do not look like 0. */
const UNITS = {
  bytes: { format: (value: number) => `${formatBytes(value)}/s`, axisSteps: BYTE_STEPS },
  count: { format: (value: number) => (value < 1 ? `${twoDigits(value)}/s` : formatRate(value)), axisTop: 1 },
  ms: { format: (value: number) => (value < 1 ? `${twoDigits(value)} ms` : formatDuration(value)), axisTop: 1 },
}

type Intervals<Rates> = readonly TrafficInterval<Rates>[]

interface ChartKind<Rates> {
  label: string
  unit: keyof typeof UNITS
  /** The label of each line, and how to read its value. */
  lines: Readonly<Record<string, (rates: Rates) => number | null>>
  note?: string
}

function TrafficChart<Rates>({ intervals, unit, lines, ...chart }: ChartKind<Rates> & { intervals: Intervals<Rates> }) {
  const series = Object.entries(lines).map(([label, read]) => ({
    label,
    values: intervals.map(({ rates, missing }) => {
      const value = rates === null ? null : read(rates)
      // A sum of 0 that lacks a broker says nothing.
      return value === 0 && missing.length > 0 ? null : value
    }),
  }))
  const gaps = intervals.map(({ missing }) => (missing.length > 0 ? `Missing: ${nameBrokers(missing)}` : null))
  return (
    <Card>
      <Chart {...chart} {...UNITS[unit]} times={intervals.map(({ time }) => time)} series={series} gaps={gaps} />
    </Card>
  )
}

function nameBrokers(missing: readonly MissingBroker[]): string {
  const ids = [...new Set(missing.map(({ broker }) => broker))].sort((left, right) => left - right)
  return `${ids.length === 1 ? 'broker' : 'brokers'} ${ids.join(', ')}`
}

/** Shows charts and explains which brokers they lack. If there is nothing to draw, one line replaces them. */
function Charts<Rates>({ of, kinds }: { of: Intervals<Rates>; kinds: readonly ChartKind<Rates>[] }) {
  const sentences = Object.entries(REASONS).flatMap(([reason, text]) => {
    const alike = of.at(-1)?.missing.filter(one => one.reason === reason) ?? []
    return alike.length === 0 ? [] : `${text} ${nameBrokers(alike)}.`
  })
  if (of.every(({ rates }) => rates === null)) {
    return <p class="hint">{sentences.join(' ') || 'Waiting for the first measurement of traffic.'}</p>
  }
  return (
    <>
      {sentences.length > 0 && <Notice title="Some traffic is missing">{sentences.join(' ')}</Notice>}
      <div class="charts">
        {kinds.map(kind => (
          <TrafficChart key={kind.label} intervals={of} {...kind} />
        ))}
      </div>
    </>
  )
}

const CLIENT_TRAFFIC: ChartKind<ClientRates> = {
  label: 'Client traffic over time',
  unit: 'bytes',
  lines: { 'Bytes in': rates => rates.bytesIn, 'Bytes out': rates => rates.bytesOut },
}

const ERRORS: ChartKind<ClientRates> = {
  label: 'Errors over time',
  unit: 'count',
  lines: { 'Failed produces': rates => rates.failedProduces, 'Failed fetches': rates => rates.failedFetches },
}

const BROKER_CHARTS: readonly ChartKind<BrokerRates>[] = [
  { ...CLIENT_TRAFFIC, note: 'From producers and to consumers.' },
  {
    label: 'Replication traffic over time',
    unit: 'bytes',
    lines: {
      'Replication in': rates => rates.replicationBytesIn,
      'Replication out': rates => rates.replicationBytesOut,
    },
    note: 'From leaders and to followers on other brokers.',
  },
  {
    label: 'Produce latency over time',
    unit: 'ms',
    lines: { 'Mean produce latency': rates => rates.produceMs },
    note: 'With acks=all, this includes the wait for the followers.',
  },
  {
    label: 'Fetch latency over time',
    unit: 'ms',
    lines: { 'Mean fetch latency': rates => rates.fetchMs },
    note: 'This includes the time that consumers and followers wait for new messages.',
  },
  {
    label: 'Requests over time',
    unit: 'count',
    lines: { 'Produce requests': rates => rates.produceRequests, 'Fetch requests': rates => rates.fetchRequests },
  },
  {
    ...ERRORS,
    lines: { ...ERRORS.lines, 'Failed requests': rates => rates.failedRequests },
    note: 'Produces and fetches count once per failed partition. A failed request is one of any type that failed as a whole.',
  },
]

export function BrokerCharts({ broker }: { broker: number }) {
  const traffic = useData<BrokerTraffic>(url('/api/traffic/broker', { broker }), { pollMs: POLL_MS })
  return <Loaded of={traffic}>{({ intervals }) => <Charts of={intervals} kinds={BROKER_CHARTS} />}</Loaded>
}

export function TopicCharts({ topic }: { topic: string }) {
  const traffic = useData<TopicTraffic>(url('/api/traffic/topic', { topic }), { pollMs: POLL_MS })
  return <Loaded of={traffic}>{({ intervals }) => <Charts of={intervals} kinds={topicCharts(intervals)} />}</Loaded>
}

function topicCharts(intervals: Intervals<ClientRates>): ChartKind<ClientRates>[] {
  const lacking = intervals.flatMap(({ rates, missing }) => (rates === null ? [] : missing))
  const note = lacking.length === 0 ? 'The sum of all brokers.' : `Parts of this chart lack ${nameBrokers(lacking)}.`
  return [CLIENT_TRAFFIC, ERRORS].map(kind => ({ ...kind, note }))
}
