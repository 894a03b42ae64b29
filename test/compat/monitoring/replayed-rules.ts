/** Gives promtool the series of problems that take hours or days, and checks when their alerts fire. */
import { MISSING_SERIES } from './missing-series.js'
import { RULES } from './prometheus.js'
import { replay, type Story } from './story.js'

const LAG = 'ottla_remote_copy_lag_seconds{job="ottla",instance="leader"}'
const BACKLOG = 'ottla_log_directory_upload_backlog_bytes{job="ottla",instance="follower",directory="/data"}'
const FREE = 'ottla_log_directory_free_bytes{job="ottla",instance="follower",directory="/data"}'
const DELETIONS = 'kafka_server_brokertopicmetrics_remotedeletelagsegments{job="ottla",instance="leader"}'
const DELETION_ERRORS = DELETIONS.replace('lagsegments', 'errors_total')
const overdueOn = (node: string) => `ottla_backup_overdue_timestamp_seconds{job="ottla",instance="${node}",backup="b"}`
const setAside = (kind: string) => `ottla_set_aside_bytes{job="ottla",instance="a",directory="/data",kind="${kind}"}`
const expectedOn = (node: string) => `ottla_backup_expected_interval_seconds{job="ottla",instance="${node}"}`
const COMPLETED = 'ottla_backup_completed_timestamp_seconds{job="ottla",instance="one",backup="b"}'
const copy = (state: string) => `ottla_topic_copy{job="ottla",instance="a",topic="t",state="${state}",mirror="m"}`
const mirror = (metric: string) => `ottla_mirror_${metric}{job="ottla",instance="b",mirror="m"}`
const ofNode = (metric: string) => `${metric}{job="ottla",instance="a"}`
const MISSING = 'OttlaScheduledBackupMissing'
const FILLS = 'OttlaUploadBacklogFillsDisk'

const STORIES: readonly Story[] = [
  ...MISSING_SERIES,
  {
    name: 'a broker is demoted briefly, and later again and again, while a cut-off controller has stale metadata',
    alert: 'OttlaBrokerDemoted',
    interval: '15s',
    series: {
      'ottla_broker_demoted{job="ottla",instance="a",broker="3"}': '0x20 1 0x38 1x2 0 1x2 0 1x2 0x40',
      'ottla_broker_demoted{job="ottla",instance="stale",broker="3"}': '1x110',
      [ofNode('kafka_controller_kafkacontroller_activecontrollercount')]: '1x110',
    },
    fires: { '6m': false, '18m': true, '25m': false },
  },
  {
    name: 'records are set aside as a precaution, and later after a loss, until the operator deletes those',
    alert: 'OttlaRecordsSetAside',
    interval: '1m',
    series: { [setAside('precaution')]: '500x30', [setAside('loss')]: '0x10 900x10 0x10' },
    fires: { '5m': false, '15m': true, '28m': false },
  },
  {
    name: 'records that were set aside expire',
    alert: 'OttlaSetAsideRecordsDeleted',
    interval: '1m',
    series: { 'ottla_set_aside_given_up_total{job="ottla",instance="follower"}': '0x10 1x80' },
    fires: { '5m': false, '15m': true, '85m': false },
  },
  {
    name: 'new producers are refused for five minutes',
    alert: 'OttlaProducersRefused',
    interval: '1m',
    series: { [ofNode('ottla_producers_refused_total')]: '0x10 100+100x4 500x20' },
    fires: { '5m': false, '14m': true, '30m': false },
  },
  {
    name: 'a repair succeeds, and a later one finds no intact replica until the records are given up',
    alert: 'OttlaRecordsDamaged',
    interval: '1m',
    series: {
      [ofNode('ottla_damaged_replicas')]: '1x20 0x10',
      [ofNode('ottla_unrepairable_replicas')]: '0x10 1x9 0x10',
    },
    fires: { '5m': false, '15m': true, '25m': false },
  },
  {
    name: 'a repair takes half an hour, and then finds no intact replica',
    alert: 'OttlaReplicaDamaged',
    interval: '1m',
    series: { [ofNode('ottla_damaged_replicas')]: '1x60', [ofNode('ottla_unrepairable_replicas')]: '0x30 1x29' },
    fires: { '10m': false, '20m': true, '55m': false },
  },
  {
    name: 'a node repairs a replica before its first scrape, and another one two hours later',
    alert: 'OttlaReplicaRepaired',
    interval: '1m',
    series: { [ofNode('ottla_replica_repairs_total')]: '1x120 2x80', [ofNode('process_start_time_seconds')]: '0x201' },
    fires: { '5m': true, '70m': false, '130m': true, '195m': false },
  },
  {
    name: 'a clock is in doubt for a moment, later for a quarter of an hour, and is then outvoted',
    alert: 'OttlaClockSkew',
    interval: '1m',
    series: {
      [ofNode('ottla_expiry_suspended')]: '1x2 0x10 1x15 0x30',
      [ofNode('ottla_clock_skew_seconds')]: '60x40 -61x19',
    },
    fires: { '2m': false, '25m': true, '35m': false, '55m': true },
  },
  {
    name: 'a compaction fails once, and later for half an hour',
    alert: 'OttlaUncleanablePartitions',
    interval: '1m',
    series: {
      'kafka_log_logcleanermanager_uncleanable_partitions_count{job="ottla",instance="a",logDirectory="/data"}':
        '1x2 0x10 1x30 0x10',
    },
    fires: { '2m': false, '20m': false, '35m': true, '50m': false },
  },
  {
    name: 'uploads stop for half an hour',
    alert: 'OttlaUploadBehind',
    interval: '1m',
    series: { [LAG]: '0+60x30 0x10' },
    fires: { '15m': false, '25m': true, '35m': false },
  },
  {
    name: 'the backlog of a follower grows, and three quarters of its disk are still free',
    alert: FILLS,
    interval: '1m',
    series: { [LAG]: '0x30 0+60x40 0x10', [BACKLOG]: '0x30 0+5x40 0x10', [FREE]: '1000x30 1000-5x40 1000x10' },
    fires: { '35m': false, '60m': true, '78m': false },
  },
  {
    name: 'the backlog grows, but the disk lasts for days',
    alert: FILLS,
    interval: '1m',
    series: { [LAG]: '0+60x60', [BACKLOG]: '0+5x60', [FREE]: '100000-5x60' },
    fires: { '60m': false },
  },
  {
    name: 'a steady backlog is larger than the free space, at first on purpose',
    alert: FILLS,
    interval: '1m',
    series: { [LAG]: '0x30 600x30', [BACKLOG]: '600x60', [FREE]: '400x60' },
    fires: { '30m': false, '40m': true },
  },
  {
    name: 'deletions wait briefly, and then for more than an hour',
    alert: 'OttlaRemoteDeletionsBehind',
    interval: '1m',
    series: { [DELETIONS]: '3x20 0x10 3x70 0x10' },
    fires: { '20m': false, '80m': false, '100m': true, '110m': false },
  },
  {
    name: 'one deletion fails, and later all those of a deleted topic',
    alert: 'OttlaRemoteDeletionsBehind',
    interval: '1m',
    series: { [DELETIONS]: '0x150', [DELETION_ERRORS]: '0x5 1x70 1+2x75' },
    fires: { '70m': false, '145m': true },
  },
  {
    name: 'the cluster forgets a backup after seven days, and another coordinator sees the next one',
    alert: 'OttlaBackupOld',
    interval: '1h',
    series: { [overdueOn('one')]: '93600x168', [overdueOn('two')]: '_x240 957600x10' },
    fires: { '25h': false, '29h': true, '239h': true, '242h': false },
  },
  {
    name: 'backups are scheduled after five hours, a pod is replaced, and the first one succeeds after ten',
    alert: MISSING,
    interval: '5m',
    series: { [expectedOn('one')]: '_x60 3600x20', [expectedOn('two')]: '_x82 3600x60', [COMPLETED]: '_x120 36000x20' },
    fires: { '4h': false, '7h30m': false, '8h30m': true, '10h30m': false },
  },
  {
    name: 'scheduled backups stop after four hours, and later the schedule is removed',
    alert: MISSING,
    interval: '5m',
    series: { [expectedOn('one')]: '3600x108', [COMPLETED]: '0+300x48 14400x80' },
    fires: { '4h': false, '6h30m': false, '7h30m': true, '10h': false },
  },
  {
    name: 'a daily backup is left out',
    alert: MISSING,
    interval: '1h',
    series: { [expectedOn('one')]: '86400x30', [COMPLETED]: '0x30' },
    fires: { '25h': false, '29h': true },
  },
  {
    name: 'a mirror dies, the cluster forgets its mark, and it is promoted',
    alert: 'OttlaMirrorDown',
    interval: '1m',
    series: {
      [mirror('silent_seconds')]: '1x10 60+60x10',
      [copy('mirrored')]: '1x50 stale',
      [copy('half-promoted')]: '_x45 1x5 stale',
    },
    fires: { '10m': false, '15m': true, '40m': true, '48m': false, '60m': false },
  },
  {
    name: 'the first copy takes half an hour, and later the mirror falls behind and dies',
    alert: 'OttlaMirrorBehind',
    interval: '1m',
    series: {
      [mirror('lag_seconds')]: '0+60x30 1x10 60+60x30',
      [mirror('first_copy')]: '1x30 0x41',
      [mirror('silent_seconds')]: '1x60 60+60x11',
    },
    fires: { '29m': false, '40m': false, '55m': true, '70m': false },
  },
  {
    name: 'two secured nodes lack a token, and get it one after the other',
    alert: 'OttlaAlertsDisabled',
    interval: '1m',
    series: {
      [ofNode('ottla_metrics_names_hidden')]: '1x10 0x20',
      'ottla_metrics_names_hidden{job="ottla",instance="b"}': '1x20 0x10',
    },
    fires: { '2m': false, '8m': true, '15m': true, '25m': false },
  },
  {
    name: 'a restore is forgotten for ten hours',
    alert: 'OttlaRestoreUnfinished',
    interval: '5m',
    series: { [copy('half-restored')]: '1x120' },
    fires: { '5h': false, '7h': true, '11h': false },
  },
  {
    name: 'a group lags in a mirrored topic: without members, with one, without, and after the promotion',
    alert: 'OttlaConsumerGroupBehind',
    interval: '1m',
    series: {
      'kafka_consumergroup_lag_sum{job="ottla",instance="b",consumergroup="g",topic="t"}': '5000x90',
      'kafka_consumergroup_members{job="ottla",instance="b",consumergroup="g"}': '0x20 1x20 0x50',
      [copy('mirrored')]: '1x60',
    },
    fires: { '20m': false, '40m': true, '60m': false, '85m': true },
  },
]

/** Resolves with the names of the alerts that have fired. */
export async function replayRules(folder: string): Promise<string[]> {
  for (const story of STORIES) await replay(story, RULES, folder)
  return STORIES.filter(({ fires }) => Object.values(fires).includes(true)).map(({ alert }) => alert)
}
