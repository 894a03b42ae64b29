import type { MetadataImage } from '../../metadata/image.js'
import type { Partition } from '../../replication/partition/partition.js'
import { addTraffic, type TopicIndex, type TopicTraffic } from '../../replication/partition/topic-index.js'
import type { ReplicaManager } from '../../replication/replica-manager.js'
import type { MetricName, ReportSeries, Scrape } from './catalog.js'

class Counts {
  replicas = 0
  offline = 0
  leaders = 0
  underReplicated = 0
  underMinIsr = 0
  atMinIsr = 0
  reassigning = 0
  lagMax = 0
}

/** Reports a broker's replica metrics. It yields only between replicas, because one may move away during a pause. */
export function* reportReplicas(replicas: ReplicaManager, image: () => MetadataImage, report: ReportSeries): Scrape {
  const counts = new Counts()
  const { cluster } = replicas
  for (const topic of [...replicas.topics.all()]) {
    counts.offline += topic.offline.size
    for (const partition of topic.hosted) {
      if (partition === undefined || partition.isRemoved) continue
      counts.replicas++
      if (partition.isOffline) {
        counts.offline++
        continue
      }
      reportLog(partition, report)
      if (partition.isLeader) reportLeader(partition, image(), counts, report)
      else counts.lagMax = Math.max(counts.lagMax, cluster?.fetchers.lagOf(partition) ?? 0)
      yield
    }
  }
  report('kafka_server_replicamanager_partitioncount', counts.replicas)
  report('kafka_server_replicamanager_offlinereplicacount', counts.offline)
  report('kafka_server_replicamanager_leadercount', counts.leaders)
  report('kafka_server_replicamanager_underreplicatedpartitions', counts.underReplicated)
  report('kafka_server_replicamanager_underminisrpartitioncount', counts.underMinIsr)
  report('kafka_server_replicamanager_atminisrpartitioncount', counts.atMinIsr)
  report('kafka_server_replicamanager_reassigningpartitions', counts.reassigning)
  report('kafka_server_replicafetchermanager_maxlag', counts.lagMax, 'Replica')
  report('kafka_server_replicamanager_isrshrinks_total', cluster?.isrManager.shrinks ?? 0)
  report('kafka_server_replicamanager_isrexpands_total', cluster?.isrManager.expands ?? 0)
  report('kafka_server_replicamanager_failedisrupdates_total', cluster?.isrManager.failedUpdates ?? 0)
}

function reportLog({ topic, index, log }: Partition, report: ReportSeries): void {
  report('kafka_log_log_size', log.size, topic.name, index)
  report('kafka_log_log_logstartoffset', log.logStartOffset, topic.name, index)
  report('kafka_log_log_logendoffset', log.logEndOffset, topic.name, index)
  report('kafka_log_log_numlogsegments', log.segmentCount, topic.name, index)
}

function reportLeader(partition: Partition, image: MetadataImage, counts: Counts, report: ReportSeries): void {
  const { topic, index, isr, replicas } = partition
  const { isUnderMinInsync, effectiveMinInsyncReplicas } = partition.leader!
  const { addingReplicas = [], removingReplicas = [] } = image.topics.partitionById(topic.id, index) ?? {}
  // Replicas that a reassignment is adding do not make a partition under-replicated.
  const replicationFactor = replicas.filter(id => !addingReplicas.includes(id)).length
  const isUnderReplicated = isr.length < replicationFactor
  counts.leaders++
  if (isUnderReplicated) counts.underReplicated++
  if (isUnderMinInsync) counts.underMinIsr++
  if (isr.length === effectiveMinInsyncReplicas) counts.atMinIsr++
  if (addingReplicas.length + removingReplicas.length > 0) counts.reassigning++
  report('kafka_cluster_partition_underreplicated', Number(isUnderReplicated), topic.name, index)
  report('kafka_cluster_partition_underminisr', Number(isUnderMinInsync), topic.name, index)
  report('kafka_cluster_partition_insyncreplicascount', isr.length, topic.name, index)
  report('kafka_cluster_partition_replicascount', replicationFactor, topic.name, index)
}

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

/** Reports traffic as Kafka does: per topic, plus a broker-wide total without a topic label. */
export function* reportTraffic(topics: TopicIndex, report: ReportSeries): Scrape {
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
