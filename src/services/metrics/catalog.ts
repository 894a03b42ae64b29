import { createHash } from 'node:crypto'
import { printable } from '../../runtime/text.js'
/**
 * The catalog of all metrics. Names ending in `_total` are counters. Names ending in `_seconds_bucket`, `_seconds_sum`
 * and `_seconds_count` form a histogram. The rest are gauges. The `kafka_` names match the JMX exporter's example rules
 * for Kafka, or kafka_exporter in the case of group metrics.
 */
export const METRICS = {
  // Node metrics
  ottla_ready: metric('1 if /readyz answers 200.', 'node_id', 'cluster_id'),
  kafka_server_kafkaserver_brokerstate: metric(
    '1 starting, 2 recovering or fenced, 3 running, 6 in controlled shutdown, 7 stopping.',
  ),

  // Cluster metrics
  kafka_controller_kafkacontroller_activecontrollercount: metric('1 on the active controller.'),
  kafka_controller_kafkacontroller_activebrokercount: metric('Brokers that are not fenced.'),
  kafka_controller_kafkacontroller_fencedbrokercount: metric('Registered brokers that are fenced.'),
  ottla_broker_demoted: metric('1 while this broker is demoted as sick. Reported by the controllers.', 'broker'),
  kafka_controller_kafkacontroller_globaltopiccount: metric('Topics of the cluster.'),
  kafka_controller_kafkacontroller_globalpartitioncount: metric('Partitions of the cluster.'),
  kafka_controller_kafkacontroller_offlinepartitionscount: metric('Partitions without a leader.'),
  kafka_controller_kafkacontroller_preferredreplicaimbalancecount: metric(
    'Partitions whose leader is not the preferred leader.',
  ),
  kafka_controller_controllerstats_uncleanleaderelections_total: metric('Unclean leader elections.'),
  kafka_server_raft_metrics_current_leader: metric('Id of the active controller; -1 if unknown.'),
  kafka_server_raft_metrics_current_epoch: metric('Epoch of the metadata quorum.'),
  kafka_server_raft_metrics_high_watermark: metric('End of the committed metadata.'),
  kafka_server_raft_metrics_log_end_offset: metric('End of the metadata log.'),
  kafka_server_broker_metadata_metrics_last_applied_record_offset: metric(
    'Offset of the last applied metadata record.',
  ),
  ottla_auto_balance_running_moves: metric('Automatic replica moves in progress. Reported by the active controller.'),
  ottla_auto_balance_planned_moves: metric('Automatic moves that are planned but not started.'),
  ottla_auto_balance_moves_total: metric('Automatic moves that were completed or cancelled.', 'reason', 'result'),
  ottla_auto_balance_waiting: metric(
    '1 while automatic balancing waits because of a restart, an outage or an administrator.',
    'cause',
  ),
  ottla_auto_balance_silent_nodes: metric('Running brokers that do not report their disk use to the balancer.'),

  // Replica metrics
  kafka_server_replicamanager_partitioncount: metric('Replicas on this broker.'),
  kafka_server_replicamanager_leadercount: metric('Partitions that this broker leads.'),
  kafka_server_replicamanager_underreplicatedpartitions: metric('Under-replicated partitions that this broker leads.'),
  kafka_server_replicamanager_underminisrpartitioncount: metric(
    'Partitions that this broker leads and that are below min.insync.replicas.',
  ),
  kafka_server_replicamanager_atminisrpartitioncount: metric(
    'Partitions that this broker leads and that are exactly at min.insync.replicas.',
  ),
  kafka_server_replicamanager_reassigningpartitions: metric('Partitions in reassignment that this broker leads.'),
  kafka_server_replicamanager_offlinereplicacount: metric('Replicas in failed log directories.'),
  kafka_server_replicamanager_isrshrinks_total: metric('Times that an ISR shrank.'),
  kafka_server_replicamanager_isrexpands_total: metric('Times that an ISR grew.'),
  kafka_server_replicamanager_failedisrupdates_total: metric('ISR changes that the controller rejected.'),
  kafka_server_replicafetchermanager_maxlag: metric(
    'Largest lag of a follower on this broker, in records.',
    'clientId',
  ),
  kafka_cluster_partition_underreplicated: metric(
    '1 if a replica is not in sync. Reported by the leader.',
    'topic',
    'partition',
  ),
  kafka_cluster_partition_underminisr: metric(
    '1 below min.insync.replicas. Reported by the leader.',
    'topic',
    'partition',
  ),
  kafka_cluster_partition_insyncreplicascount: metric('Size of the ISR. Reported by the leader.', 'topic', 'partition'),
  kafka_cluster_partition_replicascount: metric('Assigned replicas. Reported by the leader.', 'topic', 'partition'),

  // Integrity metrics
  ottla_damaged_replicas: metric('Replicas with damage that is not repaired yet.'),
  ottla_unrepairable_replicas: metric('Damaged replicas with records that no other replica has supplied intact.'),
  ottla_replica_repairs_total: metric('Finished repairs of damaged replicas.'),
  ottla_scrub_bytes_total: metric('Bytes that the scrubber has checked.'),
  ottla_scrub_completed_timestamp_seconds: metric('Unix time at which the last full scrub ended, or 0.'),
  ottla_clock_skew_seconds: metric("How far this broker's clock is ahead of the other brokers; negative if behind."),
  ottla_expiry_suspended: metric(
    '1 while time-based retention and expiry are suspended, until other brokers confirm the time of this broker.',
  ),

  // Disk metrics
  kafka_log_log_size: metric('Local bytes of a replica.', 'topic', 'partition'),
  kafka_log_log_logstartoffset: metric('First offset of a replica.', 'topic', 'partition'),
  kafka_log_log_logendoffset: metric('Next offset of a replica.', 'topic', 'partition'),
  kafka_log_log_numlogsegments: metric('Local segments of a replica.', 'topic', 'partition'),
  kafka_log_logmanager_offlinelogdirectorycount: metric('Failed log directories.'),
  kafka_log_logcleanermanager_uncleanable_partitions_count: metric('Replicas whose compaction fails.', 'logDirectory'),
  kafka_log_logcleanermanager_uncleanable_bytes: metric(
    'Bytes left to compact in uncleanable replicas.',
    'logDirectory',
  ),
  ottla_log_directory_capacity_bytes: metric('Size of the file system.', 'directory'),
  ottla_log_directory_free_bytes: metric('Usable space on the file system.', 'directory'),
  ottla_log_directory_state: metric('0 healthy, 1 slow, 2 stalled.', 'directory'),
  ottla_log_directory_stalls_total: metric('Times that the directory stalled.', 'directory'),
  ottla_log_directory_handed_over_replicas: metric('Replicas that left their ISR because of a stall.', 'directory'),
  ottla_set_aside_bytes: metric('Bytes of set-aside records, by kind: loss, precaution or stray.', 'directory', 'kind'),
  ottla_set_aside_given_up_total: metric(
    'Set-aside entries of the kind "loss" that retention or a full disk has deleted.',
  ),
  ottla_log_directory_queue_operations: metric('Queued or running disk operations.', 'directory'),
  ottla_log_directory_queue_bytes: metric('Bytes that are not written yet.', 'directory'),
  ottla_log_directory_io_seconds_bucket: metric(
    'Duration of background disk operations, by kind: write, read, sync or probe.',
    'directory',
    'kind',
    'le',
  ),
  ottla_log_directory_io_seconds_sum: metric('Total duration of background disk operations.', 'directory', 'kind'),
  ottla_log_directory_io_seconds_count: metric('Number of background disk operations.', 'directory', 'kind'),

  // Traffic metrics
  kafka_server_brokertopicmetrics_messagesin_total: metric('Records appended as leader.', 'topic'),
  kafka_server_brokertopicmetrics_bytesin_total: metric('Bytes appended as leader.', 'topic'),
  kafka_server_brokertopicmetrics_bytesout_total: metric('Bytes of records sent to consumers.', 'topic'),
  kafka_server_brokertopicmetrics_bytesrejected_total: metric('Bytes of refused batches.', 'topic'),
  kafka_server_brokertopicmetrics_totalproducerequests_total: metric('Batches from producers.', 'topic'),
  kafka_server_brokertopicmetrics_failedproducerequests_total: metric(
    'Batches that the leader refused, including invalid and oversized ones.',
    'topic',
  ),
  kafka_server_brokertopicmetrics_totalfetchrequests_total: metric('Reads of a partition.', 'topic'),
  kafka_server_brokertopicmetrics_failedfetchrequests_total: metric(
    'Reads that failed because of the broker or its disk.',
    'topic',
  ),
  kafka_server_brokertopicmetrics_replicationbytesin_total: metric('Bytes copied from leaders.'),
  kafka_server_brokertopicmetrics_replicationbytesout_total: metric('Bytes of records sent to followers.'),

  // Tiered storage metrics
  kafka_server_brokertopicmetrics_remotecopybytes_total: metric('Bytes uploaded to the object store.', 'topic'),
  kafka_server_brokertopicmetrics_remotecopyrequests_total: metric('Uploads of a segment.', 'topic'),
  kafka_server_brokertopicmetrics_remotecopyerrors_total: metric('Uploads that failed.', 'topic'),
  kafka_server_brokertopicmetrics_remotefetchbytes_total: metric('Bytes of remote records that were read.', 'topic'),
  kafka_server_brokertopicmetrics_remotefetchrequests_total: metric('Remote reads of a partition.', 'topic'),
  kafka_server_brokertopicmetrics_remotefetcherrors_total: metric('Remote reads that failed.', 'topic'),
  kafka_server_brokertopicmetrics_remotedeleterequests_total: metric('Deletions of a remote segment.', 'topic'),
  kafka_server_brokertopicmetrics_remotedeleteerrors_total: metric('Deletions that failed.', 'topic'),
  kafka_server_brokertopicmetrics_buildremotelogauxstaterequests_total: metric(
    'Attempts of followers to load producer state and leader epochs from the object store.',
    'topic',
  ),
  kafka_server_brokertopicmetrics_buildremotelogauxstateerrors_total: metric(
    'Failed attempts to load producer state and leader epochs from the object store.',
    'topic',
  ),
  kafka_server_brokertopicmetrics_remotelogsizebytes: metric(
    'Bytes in the object store. Reported by the leaders.',
    'topic',
  ),
  kafka_server_brokertopicmetrics_remotelogmetadatacount: metric(
    'Segments in the object store. Reported by the leaders.',
    'topic',
  ),
  kafka_server_brokertopicmetrics_remotecopylagbytes: metric(
    'Bytes of closed segments that are not uploaded.',
    'topic',
  ),
  kafka_server_brokertopicmetrics_remotecopylagsegments: metric('Closed segments that are not uploaded.', 'topic'),
  kafka_server_brokertopicmetrics_remotedeletelagbytes: metric(
    'Bytes of expired remote segments that are not deleted.',
    'topic',
  ),
  kafka_server_brokertopicmetrics_remotedeletelagsegments: metric(
    'Expired remote segments that are not deleted.',
    'topic',
  ),
  ottla_remote_copy_lag_seconds: metric('Longest time that a segment has been due for upload.', 'topic'),
  ottla_remote_failing_partitions: metric('Partitions whose last upload or remote deletion failed.', 'topic'),
  kafka_log_remote_remotelogmanager_retentionsizeinpercent: metric(
    'Local plus remote size, in % of retention.bytes.',
    'topic',
    'partition',
  ),
  kafka_log_remote_remotelogmanager_localretentionsizeinpercent: metric(
    'Local size, in % of local.retention.bytes.',
    'topic',
    'partition',
  ),
  kafka_server_delayedremotelistoffsetsmetrics_expires_total: metric('Remote offset lookups that timed out.'),
  ottla_remote_copy_throttle_seconds_total: metric('Time that uploads have waited for the copy quota.'),
  ottla_remote_read_queue: metric('Remote reads that wait for the store or for memory.'),
  ottla_remote_read_refusals_total: metric('Remote reads that were put off because too many were waiting.'),
  ottla_remote_read_throttles_total: metric('Times that the fetch quota held remote records back.'),
  ottla_remote_downloaded_bytes_total: metric('Bytes of records read from the store, including read-ahead.'),
  ottla_remote_cache_lookups_total: metric(
    'Hits and misses in the caches of records and of indexes.',
    'cache',
    'result',
  ),
  ottla_remote_swept_objects_total: metric('Orphaned objects and unfinished uploads that were removed.'),
  ottla_log_directory_upload_backlog_bytes: metric(
    'Bytes of closed segments that wait for upload, on leaders and followers.',
    'directory',
  ),

  // Backup metrics
  ottla_backup_completed_timestamp_seconds: metric('Unix time at which the last backup completed.', 'backup'),
  ottla_backup_overdue_timestamp_seconds: metric('Unix time from which the next backup is overdue.', 'backup'),
  ottla_backup_expected_interval_seconds: metric('Longest time between two backups, if the Helm chart schedules them.'),
  ottla_backup_problems: metric('Problems that the last backup reported.', 'backup'),
  ottla_backup_unsaved_records: metric('Records written to the backed-up partitions since the last backup.', 'backup'),

  // Metrics of mirrors and restores
  ottla_topic_copy: metric(
    '1 for a topic that is mirrored, half-promoted or half-restored.',
    'topic',
    'state',
    'mirror',
  ),
  ottla_mirror_lag_seconds: metric(
    'Replication lag of the mirror in seconds. It keeps growing if the mirror stops.',
    'mirror',
  ),
  ottla_mirror_lag_records: metric('Replication lag in records, as of the last contact with the source.', 'mirror'),
  ottla_mirror_silent_seconds: metric('Time since the mirror last reported. It reports every second.', 'mirror'),
  ottla_mirror_first_copy: metric('1 until the mirror has caught up for the first time.', 'mirror'),
  ottla_mirror_partitions: metric('Partitions of the mirror.', 'mirror'),
  ottla_mirror_stopped_partitions: metric(
    'Partitions that have diverged from the source, or were deleted there.',
    'mirror',
  ),
  ottla_mirror_problems: metric('Problems listed by ottla mirror status.', 'mirror'),

  // Request metrics
  kafka_network_requestmetrics_requests_total: metric(
    'Requests of an API. FetchConsumer and FetchFollower are parts of Fetch.',
    'request',
  ),
  kafka_network_requestmetrics_totaltimems: metric('Recent request latency in milliseconds.', 'request', 'quantile'),
  kafka_network_requestchannel_requestqueuesize: metric(
    'Pipelined requests in progress, not counting the first request on each connection.',
  ),
  kafka_server_socket_server_metrics_connection_count: metric('Open connections.', 'listener'),
  kafka_server_fetchsessioncache_numincrementalfetchsessions: metric('Fetch sessions.'),
  ottla_request_failures_total: metric('Requests that failed as a whole.', 'request'),
  ottla_delayed_requests: metric('Requests that wait for records or for replicas.'),
  ottla_connections_accepted_total: metric('New connections.'),
  ottla_connections_dropped_total: metric('Connections that the node closed.', 'reason'),

  // Group metrics
  kafka_coordinator_group_groupmetadatamanager_numgroups: metric('Groups that this broker coordinates.'),
  kafka_coordinator_group_groupmetadatamanager_numgroupsstable: metric('Stable groups.'),
  kafka_coordinator_group_groupmetadatamanager_numgroupsempty: metric('Groups without members.'),
  kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance: metric(
    'Groups that wait for members to join.',
  ),
  kafka_coordinator_group_groupmetadatamanager_numgroupscompletingrebalance: metric(
    'Groups that wait for their assignment.',
  ),
  kafka_coordinator_group_groupmetadatamanager_numoffsets: metric('Committed offsets.'),
  ottla_groups: metric('Groups by type (classic, consumer, share, streams) and state.', 'type', 'state'),
  kafka_consumergroup_members: metric('Members of a group.', 'consumergroup'),
  kafka_consumergroup_current_offset: metric('Committed offset.', 'consumergroup', 'topic', 'partition'),
  kafka_consumergroup_lag: metric('High watermark minus committed offset.', 'consumergroup', 'topic', 'partition'),
  kafka_consumergroup_lag_sum: metric(
    'Consumer lag, summed over the partitions whose lag is known.',
    'consumergroup',
    'topic',
  ),
  ottla_consumergroup_unknown_lags: metric('Partitions of groups whose consumer lag could not be determined.'),

  ottla_dead_letters_total: metric(
    'Dead letters that were written, and attempts that failed because the topic refused them.',
    'result',
  ),
  ottla_dead_letters_waiting: metric('Dead letters that their topic has not taken yet.'),
  ottla_share_dropped_records_total: metric(
    'Records that share groups gave up without a dead letter: rejected, or at the delivery-limit.',
    'cause',
  ),

  // Client metrics
  ottla_client_metrics_dropped_total: metric('Client metric values that were dropped because of a limit.'),

  // Process metrics
  ottla_event_loop_delay_seconds: metric('Recent event loop delay, sampled every 100 ms.', 'quantile'),
  ottla_event_loop_blocked_seconds_total: metric('Total delay of the event loop.'),
  ottla_memory_bytes: metric('Memory in use.', 'component'),
  ottla_memory_limit_bytes: metric('Memory limit of a component, if it has one.', 'component'),
  ottla_producers: metric('Remembered producers, counted once per partition.'),
  ottla_producers_limit: metric('Limit of remembered producers.'),
  ottla_producers_evicted_total: metric('Producers forgotten at that limit.'),
  ottla_producers_refused_total: metric('Batches of new producers that were refused at that limit.'),
  process_resident_memory_bytes: metric('Resident memory.'),
  process_cpu_seconds_total: metric('CPU time.'),
  process_start_time_seconds: metric('Unix time at which the process started.'),
  process_open_fds: metric('Open files and sockets. Only on Linux.'),
  process_max_fds: metric('Limit of open files and sockets. Only on Linux.'),
  ottla_metrics_omitted_series: metric('Series that were left out because of the limit per metric.'),
  ottla_metrics_names_hidden: metric(
    '1 if the series of topics, groups, backups and mirrors are left out, because a secured node lacks http.token.',
  ),
}

export type MetricName = keyof typeof METRICS

/** Callback that receives one series and its label values. An all-topics total is reported without labels. */
export type ReportSeries = (name: MetricName, value: number, ...labels: readonly (string | number)[]) => void

export interface Metric {
  readonly name: string
  readonly help: string
  readonly labels: readonly string[]
}

/** Like `ReportSeries`, but also accepts the metrics that clients push, which are not in the catalog. */
export type SeriesTarget = (metric: MetricName | Metric, value: number, ...labels: readonly (string | number)[]) => void

export function definitionOf(metric: MetricName | Metric): Metric {
  if (typeof metric !== 'string') return metric
  const { help, labels } = METRICS[metric]
  return { name: metric, help, labels }
}

/** A metrics collection task. It yields at each point where it may be paused for the event loop. */
export type Scrape = Generator<void, void, void>

export function isCounter(name: string): boolean {
  return name.endsWith('_total') || histogramOf(name) !== undefined
}

/** Returns the histogram's name for a `_bucket`, `_sum` or `_count` metric, and otherwise undefined. */
export function histogramOf(name: string): string | undefined {
  return name.startsWith('ottla_') ? /^(.*_seconds)_(?:bucket|sum|count)$/.exec(name)?.[1] : undefined
}

function metric(help: string, ...labels: readonly string[]) {
  return { help, labels }
}

const LABEL_LENGTH_MAX = 255
const HASH_LENGTH = 12

/** Converts a user-chosen name to a label value. An escaped or shortened name gets a hash suffix, to stay unique. */
export function toLabel(name: string): string {
  if (name.length <= LABEL_LENGTH_MAX && printable(name) === name) return name
  const start = printable(name.slice(0, LABEL_LENGTH_MAX)).slice(0, LABEL_LENGTH_MAX - HASH_LENGTH - 1)
  const hash = createHash('sha256').update(name).digest('hex').slice(0, HASH_LENGTH)
  return `${start.replace(/[\ud800-\udbff]$/, '')}~${hash}`
}
