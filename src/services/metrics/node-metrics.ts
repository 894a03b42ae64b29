import type { ScrubStatus } from '#protocol/ottla/scrub-tag.js'
import type { NodeParts } from '../../broker/node-parts.js'
import type { LifecycleState } from '../../metadata/registration/broker-lifecycle.js'
import type { ReportSeries } from './catalog.js'
import { reportDisks } from './disk-metrics.js'

/** The numeric values of Kafka's BrokerState. */
const BROKER_STATES: Readonly<Record<LifecycleState, number>> = {
  idle: 1,
  registering: 1,
  fenced: 2,
  running: 3,
  stopping: 6,
  stopped: 7,
}

/** Reports a node's state, memory and disk metrics. */
export function reportNode(parts: NodeParts, report: ReportSeries): void {
  const { broker, budget, pool, server, quorum, publisher } = parts
  report('kafka_server_raft_metrics_current_leader', quorum.leaderPlace.leaderId)
  report('kafka_server_raft_metrics_current_epoch', quorum.leaderPlace.epoch)
  report('kafka_server_raft_metrics_high_watermark', quorum.highWatermark)
  report('kafka_server_raft_metrics_log_end_offset', quorum.endOffset)
  report('kafka_server_broker_metadata_metrics_last_applied_record_offset', publisher.publishedOffset)
  report('ottla_memory_bytes', budget.used, 'requests')
  report('ottla_memory_limit_bytes', budget.bytesMax, 'requests')
  report('ottla_memory_bytes', server.buffers.used, 'receiving')
  report('ottla_memory_bytes', pool.idleBytes, 'pool')
  reportDisks(parts, report)
  if (broker === null) return
  report('ottla_memory_bytes', broker.stateBudget.bytes, 'coordinators')
  report('ottla_memory_limit_bytes', broker.stateBudget.bytesMax, 'coordinators')
  const { producerLimit } = parts.directories
  report('ottla_producers', producerLimit.count)
  report('ottla_producers_limit', producerLimit.countMax)
  report('ottla_producers_evicted_total', producerLimit.evictedCount)
  report('ottla_producers_refused_total', producerLimit.refusedCount)
  report('kafka_server_kafkaserver_brokerstate', BROKER_STATES[broker.lifecycle.state])
  report('kafka_server_fetchsessioncache_numincrementalfetchsessions', broker.replicas.sessions.size)
  report('ottla_delayed_requests', broker.replicas.parking.size)
  report('ottla_dead_letters_total', broker.shareState.deadLetterCounts.written, 'written')
  report('ottla_dead_letters_total', broker.shareState.deadLetterCounts.failed, 'failed')
  report('ottla_dead_letters_waiting', broker.shareState.deadLettersWaiting)
  for (const [cause, count] of Object.entries(broker.shareState.dropped.counts)) {
    report('ottla_share_dropped_records_total', count, cause)
  }
  report('ottla_client_metrics_dropped_total', broker.telemetry.metrics?.dropped ?? 0)
  reportIntegrity(broker.additions.repairs.status(), report)
}

export function reportIntegrity(status: ScrubStatus, report: ReportSeries): void {
  report('ottla_damaged_replicas', status.damagedCount)
  report('ottla_unrepairable_replicas', status.damaged.filter(({ missing }) => missing.length > 0).length)
  report('ottla_replica_repairs_total', status.repairCount)
  report('ottla_scrub_bytes_total', status.checkedBytes)
  report('ottla_scrub_completed_timestamp_seconds', Math.max(0, status.lastPassMs) / 1000)
  report('ottla_clock_skew_seconds', status.clockSkewMs / 1000)
  report('ottla_expiry_suspended', Number(status.isExpirySuspended))
}
