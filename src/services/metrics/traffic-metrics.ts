import type { TopicIndex } from '../../replication/topic-index.js'
import { addTraffic, type TopicTraffic } from '../../replication/topic-traffic.js'
import type { MetricName, Report, Steps } from './catalog.js'

const BY_TOPIC: readonly (readonly [MetricName, keyof TopicTraffic])[] = [
  ['kafka_server_brokertopicmetrics_messagesin_total', 'recordsIn'],
  ['kafka_server_brokertopicmetrics_bytesin_total', 'bytesIn'],
  ['kafka_server_brokertopicmetrics_bytesout_total', 'bytesOut'],
  ['kafka_server_brokertopicmetrics_bytesrejected_total', 'bytesRejected'],
  ['kafka_server_brokertopicmetrics_totalproducerequests_total', 'produces'],
  ['kafka_server_brokertopicmetrics_failedproducerequests_total', 'failedProduces'],
  ['kafka_server_brokertopicmetrics_totalfetchrequests_total', 'fetches'],
  ['kafka_server_brokertopicmetrics_failedfetchrequests_total', 'failedFetches'],
]

/** Reports traffic as Kafka does: one series for each topic, and one without a topic for the whole broker. */
export function* reportTraffic(topics: TopicIndex, report: Report): Steps {
  const total = { ...topics.removedTraffic }
  for (const { name, traffic, hosted } of [...topics.all()]) {
    addTraffic(total, traffic)
    if (hosted.some(Boolean)) for (const [metric, key] of BY_TOPIC) report(metric, traffic[key], name)
    yield
  }
  for (const [metric, key] of BY_TOPIC) report(metric, total[key])
  report('kafka_server_brokertopicmetrics_replicationbytesin_total', total.replicationBytesIn)
  report('kafka_server_brokertopicmetrics_replicationbytesout_total', total.replicationBytesOut)
}
