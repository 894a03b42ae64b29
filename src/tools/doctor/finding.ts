import type { Location } from '../../planner/goal.js'
import type { DrainChoices } from '../balance/drain.js'
import type { Note } from './claims.js'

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
  'node-locked-out',
  'node-login-failed',
  'voter-not-super-user',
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
  'stuck-consumer',
  'unread-records-deleted',
  'offset-beyond-end',
  'not-authorized',
  'topic-config',
  'quota-low',
  'requests-refused',
  'producers-refused',
  'replication-factor',
  'min-isr',
  'broker-options',
  'overridden-setting',
  'ignored-setting',
  'ineffective-acl',
  'open-listener',
  'client-options',
  'disk-offline',
  'disk-full',
  'disk-stalled',
  'disk-slow',
  'uncleanable',
  'records-set-aside',
  'stray-logs',
  'open-directory',
  'replica-damaged',
  'records-damaged',
  'records-lost',
  'brokers-wiped',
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

/** What a finding says is broken. Findings are grouped by these subjects: see causes.ts. */
export type Subject =
  | `${'replicas on' | 'vote of' | 'address of' | 'link to'} ${number}`
  | `transaction in ${string}`
  | 'a bootstrap address'
  | 'quorum'
  | 'certificates'

/** All that is broken when a node does not take part in the cluster. */
export function subjectsOfNode(id: number): Subject[] {
  return [`replicas on ${id}`, `vote of ${id}`, `address of ${id}`, 'a bootstrap address']
}

/** One thing that the user can do. */
export interface Step {
  readonly text: string
  /** The suggested options, if any. Words in <angle brackets> are placeholders. */
  readonly settings?: Readonly<Record<string, string>>
  readonly commands?: readonly string[]
}

/** What a command needs: an active controller, a plan that empties places, or a balance that moves something. */
export type Need =
  'controller' | ({ readonly drain: readonly Location[] } & DrainChoices) | { readonly relieve: Location | null }

interface Observation {
  readonly id: (typeof FINDING_IDS)[number]
  /** An error makes clients fail now. A warning affects only some uses, or makes a later failure worse. */
  readonly severity: 'error' | 'warning'
  /** What is wrong. The first sentence must make sense alone, because it may begin the report. */
  readonly problem: string
  /** Advice for the user. It also says where to apply `settings`. */
  readonly fix: string
  readonly settings?: Readonly<Record<string, string>>
  /** Commands that fix the problem, without their connection flags. */
  readonly commands?: readonly string[]
}

/** A finding as a check returns it. */
export interface Finding extends Observation {
  /** A way out if the fix is not possible. The report leaves it out unless the cluster has what it `needs`. */
  readonly alternative?: Step & { readonly needs?: Need }
  readonly explains?: readonly Subject[]
  readonly dependsOn?: readonly Subject[]
  /** Replaces `problem` if the finding is listed beneath its cause. It is empty if the cause says it all. */
  readonly asConsequence?: string
  /** Replaces `problem` if findings with the same id follow from this one. All are then listed beneath it. */
  readonly asOneOfSeveral?: string
  /** The partitions in which consumers cannot get past some offset. */
  readonly stopsReadsOf?: readonly string[]
  /** What the finding means for the claims of the first line, beyond what summary.ts concludes from its id. */
  readonly notes?: readonly Note[]
  /** The place in the manual, if it is not that of the id. */
  readonly runbook?: string | null
  /** A partition of the open transaction that the finding is about. */
  readonly blockedPartition?: string
}

/** A finding as the report has it. Its fix and commands include those of its alternative. */
export interface ReportedFinding extends Required<Observation> {
  /** The id of the cause, which is the finding's own id unless it is a consequence of another finding. */
  readonly cause: Finding['id']
}

/** A finding together with those that follow from it. */
export interface Cause extends Pick<Finding, 'id' | 'severity' | 'problem' | 'blockedPartition'> {
  readonly consequences: readonly string[]
  /** The fix, and then its alternatives. */
  readonly steps: readonly Step[]
  /** The page and the section of the manual. */
  readonly runbook: string | null
}

/** An answer is null if the doctor cannot tell. */
export interface Summary {
  /** The first line of the report. */
  readonly text: string
  /** True if all topics that this client may see accept its writes with acks=all. */
  readonly canWrite: boolean | null
  readonly canRead: boolean | null
  readonly isDataAtRisk: boolean | null
  /** The nodes of which any one may be stopped. */
  readonly safeToStop: readonly number[] | null
}

export function isError({ severity }: Pick<Finding, 'severity'>): boolean {
  return severity === 'error'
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

const TITLES: Readonly<Record<string, string>> = {
  options: 'configs',
  access: 'writes and reads',
  offsets: 'committed offsets',
  copies: 'mirrors and restores',
  groups: 'consumer groups',
}

/** What a check is called in text for people. Scripts rely on its `name`. */
export function titleOfCheck(name: string): string {
  return TITLES[name] ?? name
}

/** The summary and the findings of one check. */
export interface Examined {
  readonly detail: string
  readonly findings: readonly Finding[]
  readonly notes?: readonly Note[]
}

export interface DoctorReport {
  /** True if no finding is an error. */
  readonly ok: boolean
  readonly summary: Summary
  /** The causes, with those of errors first. */
  readonly causes: readonly Cause[]
  readonly checks: readonly CheckResult[]
  /** The findings of all checks, with errors before warnings, and a lost quorum first. */
  readonly findings: readonly ReportedFinding[]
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

export function sentenceStart(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}
