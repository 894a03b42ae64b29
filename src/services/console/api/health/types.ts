import type { RecordedBackup } from '../../../../kafka-client/admin/recorded-backups.js'
import type { RecordedMirror } from '../../../../kafka-client/admin/recorded-mirrors.js'
import type { DoctorReport } from '../../../../tools/doctor/finding.js'
import type { Runbook } from '../../../../tools/doctor/runbooks.js'
import type { HistoryPoint, TierTotals, TopicGroup, TopicRow } from '../topics/types.js'

export type { Cause, CheckResult as Check } from '../../../../tools/doctor/finding.js'

export type { RecordedBackup, RecordedMirror, Runbook }

export interface Report extends DoctorReport {
  /** The runbooks of the causes, by their path in the manual. */
  readonly runbooks: Readonly<Record<string, Runbook>>
}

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
  /** The partitions of internal topics, which the doctor counts too. */
  readonly internalPartitions: number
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
