import { counted } from '../../runtime/text.js'

/** The ids of all findings. Users' scripts rely on them, and docs/operate/doctor.md explains each. */
export const FINDING_IDS = [
  'unknown-host',
  'connection-refused',
  'unreachable',
  'no-response',
  'not-kafka',
  'controller-listener',
  'wrong-protocol',
  'certificate-untrusted',
  'certificate-name',
  'certificate-dates',
  'client-certificate',
  'tls-failed',
  'sasl-mechanism',
  'login-failed',
  'no-brokers',
  'advertised-unknown-host',
  'advertised-unreachable',
  'advertised-elsewhere',
  'advertised-loopback',
  'broker-down',
  'broker-sick',
  'demotion-delayed',
  'leader-unreachable',
  'partitions-offline',
  'under-min-isr',
  'under-replicated',
  'single-rack',
  'unbalanced',
  'unfinished-drain',
  'leftover-throttle',
  'hanging-transaction',
  'replication-factor',
  'min-isr',
  'broker-options',
  'overridden-setting',
  'ignored-setting',
  'client-options',
  'disk-offline',
  'disk-full',
  'disk-stalled',
  'disk-slow',
  'uncleanable',
  'records-set-aside',
  'stray-logs',
  'replica-damaged',
  'records-damaged',
  'replica-repaired',
  'clock-skew',
  'store-missing',
  'store-failing',
  'upload-behind',
  'remote-unreadable',
  'local-retention',
  'remote-metadata',
  'backup-old',
  'mirror-silent',
  'mirror-behind',
  'mirror-partitions-stopped',
  'mirror-problems',
  'unfinished-promotion',
  'unfinished-restore',
  'other-history',
  'no-controller',
  'voter-behind',
  'voter-replaced',
  'voter-unreachable',
  'voter-address',
  'clock',
  'incomplete',
] as const

export interface Finding {
  readonly id: (typeof FINDING_IDS)[number]
  /** An error makes clients fail now. A warning affects only some uses, or makes a later failure worse. */
  readonly severity: 'error' | 'warning'
  readonly problem: string
  /** Advice for the user. It also says where to apply `settings`. */
  readonly fix: string
  /** The suggested options, if any. Words in <angle brackets> are placeholders. */
  readonly settings?: Readonly<Record<string, string>>
  /** Commands that fix the problem, without their connection flags. */
  readonly commands?: readonly string[]
}

type Explanation = Omit<Finding, 'id' | 'severity'>

export function newError(id: Finding['id'], explanation: Explanation): Finding {
  return { id, severity: 'error', ...explanation }
}

export function newWarning(id: Finding['id'], explanation: Explanation): Finding {
  return { id, severity: 'warning', ...explanation }
}

export interface CheckResult {
  readonly name: string
  readonly status: 'ok' | 'skipped' | Finding['severity']
  /** What the check saw, or why it was skipped. */
  readonly detail: string
}

const TITLES: Readonly<Record<string, string>> = { options: 'configs', copies: 'mirrors and restores' }

/** What a check is called in text for people. Scripts rely on its `name`. */
export function titleOfCheck(name: string): string {
  return TITLES[name] ?? name
}

/** The summary and the findings of one check. */
export interface Examined {
  readonly detail: string
  readonly findings: readonly Finding[]
}

export interface DoctorReport {
  /** True if no finding is an error. */
  readonly ok: boolean
  readonly checks: readonly CheckResult[]
  /** The findings of all checks, with errors before warnings, and a lost quorum first. */
  readonly findings: readonly Finding[]
}

/** Thrown to skip a check, because the cluster lacks the needed API or the user lacks a permission. */
export class CheckSkipped extends Error {
  override readonly name = 'Skipped'
}

const NAMES_SHOWN_MAX = 5

/** Truncates a list to the number of items that a message shows. */
export function firstFew<T>(items: readonly T[]): T[] {
  return items.slice(0, NAMES_SHOWN_MAX)
}

export function ageText(ageMs: number): string {
  const minutes = Math.floor(ageMs / 60_000)
  if (minutes === 0) return counted(Math.floor(ageMs / 1000), 'second')
  return minutes < 120 ? counted(minutes, 'minute') : counted(Math.floor(minutes / 60), 'hour')
}
