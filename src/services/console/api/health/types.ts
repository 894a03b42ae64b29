import type { RecordedBackup } from '../../../../kafka-client/admin/recorded-backups.js'
import type { RecordedMirror } from '../../../../kafka-client/admin/recorded-mirrors.js'
import type { HistoryPoint, TierTotals, TopicGroup, TopicRow } from '../topics/types.js'

export type { CheckResult as Check, DoctorReport as Report, Finding } from '../../../../tools/doctor/finding.js'

export type { RecordedBackup, RecordedMirror }

/** Totals for the health page. They cover only what the user may see, and exclude internal topics. */
export interface Overview {
  /** The brokers that the metadata lists as running. */
  readonly brokers: number
  /** True if one of those brokers did not respond. The metadata may then be stale. */
  readonly hasSilentBroker: boolean
  /** True unless the user may alter the cluster. Brokers may then omit topics and groups without an error. */
  readonly isRestricted: boolean
  readonly topics: number
  readonly partitions: number
  readonly unhealthyPartitions: number
  readonly groups: number
  readonly bytes: number | null
  readonly history: readonly HistoryPoint[]
  /** The topics with the highest rates. Empty topics are left out. */
  readonly busiestTopics: readonly TopicRow[]
  readonly slowestGroups: readonly TopicGroup[]
  /** Null if no topic is tiered. */
  readonly tiers: (TierTotals & { readonly topics: number }) | null
  readonly backups: readonly RecordedBackup[]
  readonly mirrors: readonly RecordedMirror[]
  readonly gaps: readonly string[]
}
