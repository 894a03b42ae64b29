/** The charts of bytes, latency and errors. A console measures only the broker that serves it, and says so. */
import type { ComponentChildren } from 'preact'
import type { BrokerTraffic, TopicTraffic, TopicTrafficPoint } from '#src/services/console/api/traffic/types.js'
import {
  Card,
  Chart,
  Empty,
  formatBytes,
  formatCount,
  formatDuration,
  formatNumber,
  formatRate,
  Loaded,
  links,
  Notice,
  url,
  useData,
} from '../../ui/index.js'

const POLL_MS = 5000
const UNAVAILABLE = 'No charts of bytes, request latency and errors'

const BYTE_STEPS = [0, 1, 2, 3].flatMap(power => [1, 2, 5, 10, 20, 50, 100, 200, 500].map(step => step * 1024 ** power))

const twoDigits = (value: number) => Number(value.toPrecision(2))

/** The axis of each unit. Small latencies and error rates keep two digits, so that they do not look like 0. */
const UNITS = {
  bytes: { format: (value: number) => `${formatBytes(value)}/s`, axisSteps: BYTE_STEPS },
  count: { format: (value: number) => (value < 1 ? `${twoDigits(value)}/s` : formatRate(value)), axisTop: 1 },
  ms: { format: (value: number) => (value < 1 ? `${twoDigits(value)} ms` : formatDuration(value)), axisTop: 1 },
}

interface TrafficChartProps<Point> {
  label: string
  points: readonly Point[]
  unit: keyof typeof UNITS
  /** The label of each line, and how to read its value. */
  lines: Readonly<Record<string, (point: Point) => number | null>>
  note?: string
}

function TrafficChart<Point extends TopicTrafficPoint>({ points, unit, lines, ...chart }: TrafficChartProps<Point>) {
  const series = Object.entries(lines).map(([label, read]) => ({ label, values: points.map(read) }))
  return (
    <Card>
      <Chart {...chart} {...UNITS[unit]} times={points.map(({ time }) => time)} series={series} />
    </Card>
  )
}

const ERRORS = {
  'Failed produces': (point: TopicTrafficPoint) => point.failedProduces,
  'Failed fetches': (point: TopicTrafficPoint) => point.failedFetches,
}

export function BrokerCharts({ broker }: { broker: number }) {
  return (
    <Loaded of={useData<BrokerTraffic>(url('/api/traffic/broker', { broker }), { pollMs: POLL_MS })}>
      {({ measuredBroker, points }) => {
        if (measuredBroker === null) return <NoMetrics />
        if (measuredBroker !== broker) {
          return (
            <OtherBroker measured={measuredBroker}>Open the console of broker {broker} to see its charts.</OtherBroker>
          )
        }
        return (
          <div class="charts">
            <TrafficChart
              label="Client traffic over time"
              points={points}
              unit="bytes"
              lines={{ 'Bytes in': point => point.bytesIn, 'Bytes out': point => point.bytesOut }}
              note="From producers and to consumers."
            />
            <TrafficChart
              label="Replication traffic over time"
              points={points}
              unit="bytes"
              lines={{
                'Replication in': point => point.replicationBytesIn,
                'Replication out': point => point.replicationBytesOut,
              }}
              note="From leaders and to followers on other brokers."
            />
            <TrafficChart
              label="Produce latency over time"
              points={points}
              unit="ms"
              lines={{ 'Mean produce latency': point => point.produceMs }}
              note="With acks=all, this includes the wait for the followers."
            />
            <TrafficChart
              label="Fetch latency over time"
              points={points}
              unit="ms"
              lines={{ 'Mean fetch latency': point => point.fetchMs }}
              note="This includes the time that consumers and followers wait for new messages."
            />
            <TrafficChart
              label="Requests over time"
              points={points}
              unit="count"
              lines={{
                'Produce requests': point => point.produceRequests,
                'Fetch requests': point => point.fetchRequests,
              }}
            />
            <TrafficChart
              label="Errors over time"
              points={points}
              unit="count"
              lines={{ ...ERRORS, 'Failed requests': point => point.failedRequests }}
              note="Produces and fetches count once per failed partition. A failed request is one of any type that failed as a whole."
            />
          </div>
        )
      }}
    </Loaded>
  )
}

export function TopicCharts({ topic }: { topic: string }) {
  return (
    <Loaded of={useData<TopicTraffic>(url('/api/traffic/topic', { topic }), { pollMs: POLL_MS })}>
      {({ measuredBroker: broker, partitions, hosted, led, points }) => {
        if (broker === null) return <NoMetrics />
        if (hosted === 0) return <OtherBroker measured={broker}>That broker has no replica of this topic.</OtherBroker>
        const outOfAll = (count: number) => `${formatNumber(count)} of ${formatCount(partitions, 'partition')}`
        const ledScope = `Covers only broker ${broker}, which leads ${outOfAll(led)}.`
        return (
          <div class="charts">
            {/* A follower receives the same bytes as its leader, so this chart also covers the followed partitions. */}
            <TrafficChart
              label="Bytes in over time"
              points={points}
              unit="bytes"
              lines={{ 'Bytes in': point => point.bytesIn + point.replicationBytesIn }}
              note={
                hosted === partitions
                  ? `Covers all partitions, measured at their replicas on broker ${broker}.`
                  : `Covers only broker ${broker}, which has replicas of ${outOfAll(hosted)}.`
              }
            />
            {led === 0 && !points.some(point => point.bytesOut + point.failedProduces + point.failedFetches > 0) ? (
              <Card>
                <Empty title="No charts of bytes out and errors">
                  This console measures only broker {broker}, which leads no partition of this topic.
                </Empty>
              </Card>
            ) : (
              <>
                <TrafficChart
                  label="Bytes out over time"
                  points={points}
                  unit="bytes"
                  lines={{ 'Bytes out': point => point.bytesOut }}
                  note={ledScope}
                />
                <TrafficChart label="Errors over time" points={points} unit="count" lines={ERRORS} note={ledScope} />
                <Card>
                  <Empty title="Request latency is not measured per topic">
                    One request can cover many topics. See{' '}
                    <a class="nowrap" href={links.node(broker)}>
                      the latency of broker {broker}
                    </a>
                    .
                  </Empty>
                </Card>
              </>
            )}
          </div>
        )
      }}
    </Loaded>
  )
}

function NoMetrics() {
  return (
    <Notice title={UNAVAILABLE}>
      This console is a Kafka client, and Kafka's protocol has no broker metrics. Use your monitoring system, or the
      console that an Ottla broker serves with <code>ottla start --console</code>.
    </Notice>
  )
}

function OtherBroker({ measured, children }: { measured: number; children: ComponentChildren }) {
  return (
    <Notice title={UNAVAILABLE}>
      This console measures only <a href={links.node(measured)}>broker {measured}</a>, which serves it. {children}{' '}
      Prometheus can collect the metrics of all brokers.
    </Notice>
  )
}
