/** Tiered storage metrics. This module is loaded only if the broker has a remote store. */
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { Partition } from '../../replication/partition/partition.js'
import type { ReplicaManager } from '../../replication/replica-manager.js'
import type { Tier, TierCounts, TierStatus } from '../../tiered/tier.js'
import { type MetricName, type ReportSeries, type Scrape, toLabel } from './catalog.js'

const COUNTS: readonly (readonly [MetricName, keyof TierCounts])[] = [
  ['kafka_server_brokertopicmetrics_remotecopybytes_total', 'copyBytes'],
  ['kafka_server_brokertopicmetrics_remotecopyrequests_total', 'copyRequests'],
  ['kafka_server_brokertopicmetrics_remotecopyerrors_total', 'copyErrors'],
  ['kafka_server_brokertopicmetrics_remotefetchbytes_total', 'fetchBytes'],
  ['kafka_server_brokertopicmetrics_remotefetchrequests_total', 'fetchRequests'],
  ['kafka_server_brokertopicmetrics_remotefetcherrors_total', 'fetchErrors'],
  ['kafka_server_brokertopicmetrics_remotedeleterequests_total', 'deleteRequests'],
  ['kafka_server_brokertopicmetrics_remotedeleteerrors_total', 'deleteErrors'],
  ['kafka_server_brokertopicmetrics_buildremotelogauxstaterequests_total', 'restartRequests'],
  ['kafka_server_brokertopicmetrics_buildremotelogauxstateerrors_total', 'restartErrors'],
]

const SUMS: readonly (readonly [MetricName, (status: TierStatus) => number])[] = [
  ['kafka_server_brokertopicmetrics_remotelogsizebytes', status => status.remoteBytes],
  ['kafka_server_brokertopicmetrics_remotelogmetadatacount', status => status.remoteSegments],
  ['kafka_server_brokertopicmetrics_remotecopylagbytes', status => status.copyLagBytes],
  ['kafka_server_brokertopicmetrics_remotecopylagsegments', status => status.copyLagSegments],
  ['kafka_server_brokertopicmetrics_remotedeletelagbytes', status => status.deleteLagBytes],
  ['kafka_server_brokertopicmetrics_remotedeletelagsegments', status => status.deleteLagSegments],
  ['ottla_remote_failing_partitions', status => Number(status.failure !== null)],
]

/** Adds up the gauges of the partitions that this broker leads, for one topic or for all. */
class Gauges {
  readonly #sums = SUMS.map(() => 0)
  #lagMs = 0

  add(status: TierStatus): void {
    for (const [at, [, partOf]] of SUMS.entries()) this.#sums[at]! += partOf(status)
    this.#lagMs = Math.max(this.#lagMs, status.copyLagMs)
  }

  report(report: ReportSeries, ...topic: readonly string[]): void {
    for (const [at, [metric]] of SUMS.entries()) report(metric, this.#sums[at]!, ...topic)
    report('ottla_remote_copy_lag_seconds', Math.round(this.#lagMs) / 1000, ...topic)
  }
}

/** Reports tiered storage metrics per topic, plus a broker-wide total without a topic label. */
export function* reportTier(replicas: ReplicaManager, tier: Tier, report: ReportSeries): Scrape {
  const total = new Gauges()
  const waiting = new Map<LogDirectory, number>(replicas.directories.map(directory => [directory, 0]))
  for (const { name, hosted } of [...replicas.topics.all()]) {
    let gauges: Gauges | null = null
    for (const partition of hosted) {
      if (partition === undefined || partition.isRemoved || partition.isOffline || !partition.log.isTiered) continue
      const { log, directory } = partition
      // Count the bytes awaiting upload on followers too: they must keep a segment until the leader has uploaded it.
      if (!log.config.tiering!.isCopyDisabled) waiting.set(directory, waiting.get(directory)! + log.uncopiedBytes)
      const status = tier.statusOf(partition)
      if (status !== null) {
        gauges ??= new Gauges()
        gauges.add(status)
        total.add(status)
        reportRetention(partition, status, report)
      }
      yield
    }
    gauges?.report(report, name)
    const counts = tier.counts.get(name)
    if (counts !== undefined) for (const [metric, key] of COUNTS) report(metric, counts[key], name)
    yield
  }
  total.report(report)
  for (const [metric, key] of COUNTS) report(metric, tier.totals[key])
  reportReader(tier.reader, report)
  report('ottla_remote_copy_throttle_seconds_total', tier.totals.copyThrottleMs / 1000)
  report('ottla_remote_swept_objects_total', tier.totals.sweptObjects)
  for (const [directory, bytes] of waiting) {
    if (directory.offline === null)
      report('ottla_log_directory_upload_backlog_bytes', bytes, toLabel(directory.absolutePath))
  }
}

function reportReader({ counts, queueSize, cacheBytes }: Tier['reader'], report: ReportSeries): void {
  report('kafka_server_delayedremotelistoffsetsmetrics_expires_total', counts.expiredLookups)
  report('ottla_remote_read_queue', queueSize)
  report('ottla_remote_read_refusals_total', counts.refusals)
  report('ottla_remote_read_throttles_total', counts.throttles)
  report('ottla_remote_downloaded_bytes_total', counts.storeBytes)
  report('ottla_remote_cache_lookups_total', counts.chunkHits, 'records', 'hit')
  report('ottla_remote_cache_lookups_total', counts.chunkMisses, 'records', 'miss')
  report('ottla_remote_cache_lookups_total', counts.indexHits, 'indexes', 'hit')
  report('ottla_remote_cache_lookups_total', counts.indexMisses, 'indexes', 'miss')
  report('ottla_memory_bytes', cacheBytes, 'remote-cache')
}

function reportRetention({ topic, index, log }: Partition, status: TierStatus, report: ReportSeries): void {
  const { retentionBytes, tiering } = log.config
  const reportShare = (metric: MetricName, bytes: number, limit: number) => {
    if (limit > 0 && limit < Infinity) report(metric, Math.floor((100 * bytes) / limit), topic.name, index)
  }
  const bothBytes = status.remoteBytes + log.uncopiedBytes + log.activeSegmentBytes
  reportShare('kafka_log_remote_remotelogmanager_retentionsizeinpercent', bothBytes, retentionBytes)
  reportShare('kafka_log_remote_remotelogmanager_localretentionsizeinpercent', log.size, tiering!.localRetentionBytes)
}
