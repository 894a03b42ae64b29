/** The charts of bytes, latency and errors. They name each broker whose traffic they lack. */
import type { ComponentChildren } from 'preact'
import type {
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

interface TrafficChartProps<Rates> {
  label: string
  intervals: readonly TrafficInterval<Rates>[]
  unit: keyof typeof UNITS
  /** The label of each line, and how to read its value. */
  lines: Readonly<Record<string, (rates: Rates) => number | null>>
  note?: string
}

function TrafficChart<Rates>({ intervals, unit, lines, ...chart }: TrafficChartProps<Rates>) {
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
function Charts({ of, children }: { of: readonly TrafficInterval<object>[]; children: ComponentChildren }) {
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
      <div class="charts">{children}</div>
    </>
  )
}

const BYTES = {
  'Bytes in': (rates: ClientRates) => rates.bytesIn,
  'Bytes out': (rates: ClientRates) => rates.bytesOut,
}

const ERRORS = {
  'Failed produces': (rates: ClientRates) => rates.failedProduces,
  'Failed fetches': (rates: ClientRates) => rates.failedFetches,
}

export function BrokerCharts({ broker }: { broker: number }) {
  return (
    <Loaded of={useData<BrokerTraffic>(url('/api/traffic/broker', { broker }), { pollMs: POLL_MS })}>
      {({ intervals }) => (
        <Charts of={intervals}>
          <TrafficChart
            label="Client traffic over time"
            intervals={intervals}
            unit="bytes"
            lines={BYTES}
            note="From producers and to consumers."
          />
          <TrafficChart
            label="Replication traffic over time"
            intervals={intervals}
            unit="bytes"
            lines={{
              'Replication in': rates => rates.replicationBytesIn,
              'Replication out': rates => rates.replicationBytesOut,
            }}
            note="From leaders and to followers on other brokers."
          />
          <TrafficChart
            label="Produce latency over time"
            intervals={intervals}
            unit="ms"
            lines={{ 'Mean produce latency': rates => rates.produceMs }}
            note="With acks=all, this includes the wait for the followers."
          />
          <TrafficChart
            label="Fetch latency over time"
            intervals={intervals}
            unit="ms"
            lines={{ 'Mean fetch latency': rates => rates.fetchMs }}
            note="This includes the time that consumers and followers wait for new messages."
          />
          <TrafficChart
            label="Requests over time"
            intervals={intervals}
            unit="count"
            lines={{
              'Produce requests': rates => rates.produceRequests,
              'Fetch requests': rates => rates.fetchRequests,
            }}
          />
          <TrafficChart
            label="Errors over time"
            intervals={intervals}
            unit="count"
            lines={{ ...ERRORS, 'Failed requests': rates => rates.failedRequests }}
            note="Produces and fetches count once per failed partition. A failed request is one of any type that failed as a whole."
          />
        </Charts>
      )}
    </Loaded>
  )
}

export function TopicCharts({ topic }: { topic: string }) {
  return (
    <Loaded of={useData<TopicTraffic>(url('/api/traffic/topic', { topic }), { pollMs: POLL_MS })}>
      {({ intervals }) => {
        const lacking = intervals.flatMap(({ rates, missing }) => (rates === null ? [] : missing))
        const note =
          lacking.length === 0 ? 'The sum of all brokers.' : `Parts of this chart lack ${nameBrokers(lacking)}.`
        return (
          <Charts of={intervals}>
            <TrafficChart
              label="Client traffic over time"
              intervals={intervals}
              unit="bytes"
              lines={BYTES}
              note={note}
            />
            <TrafficChart label="Errors over time" intervals={intervals} unit="count" lines={ERRORS} note={note} />
          </Charts>
        )
      }}
    </Loaded>
  )
}
