/**
 * Groups findings by their cause. One dead node shows in the checks of brokers, partitions and the quorum, but the
 * user needs one explanation and one fix.
 *
 * A finding lists the subjects that it `explains`, and those that it `dependsOn`. It is a consequence if other findings
 * explain all that it depends on. Each other finding is a cause.
 */

import { groupBy, sortedBy, unique } from '../../base/lists.js'
import { type Cause, type Finding, isError, type ReportedFinding, type Step, type Subject } from './finding.js'
import { runbookOf } from './runbooks.js'

/** The findings that explain others, from the deepest cause on. One of them can be a consequence of an earlier one. */
const DEPTHS: readonly Finding['id'][] = [
  'other-history',
  'node-login-failed',
  'broker-down',
  'no-controller',
  'disk-offline',
  'disk-stalled',
  'voter-replaced',
  'broker-sick',
  'leader-unreachable',
]

export function groupByCause(findings: readonly Finding[]): { causes: Cause[]; findings: ReportedFinding[] } {
  const depthOf = ({ id, explains }: Finding) =>
    explains !== undefined && DEPTHS.includes(id) ? DEPTHS.indexOf(id) : DEPTHS.length
  const explainers = new Map<Subject, Finding>()
  const roots = new Map<Finding, Finding>()
  for (const finding of sortedBy(findings, depthOf)) {
    const { dependsOn = [], explains = [] } = finding
    const isConsequence = dependsOn.length > 0 && dependsOn.every(subject => explainers.has(subject))
    const root = isConsequence ? explainers.get(dependsOn[0]!)! : finding
    roots.set(finding, root)
    for (const subject of explains) if (!explainers.has(subject)) explainers.set(subject, root)
  }

  const ranked = sortedBy(findings, rankOf)
  const groups = groupBy(ranked, finding => roots.get(finding)!)
  const deepestFirst = unique(roots.values()).map(root => buildCause(root, groups.get(root)!))
  return {
    causes: sortedBy(deepestFirst, urgencyOf),
    findings: ranked.map(finding => publish(finding, roots.get(finding)!)),
  }
}

/** Orders the causes. The loss of all records comes before other warnings. */
function urgencyOf(cause: Cause): number {
  if (cause.id === 'no-controller') return 0
  return isError(cause) ? 1 : cause.id === 'brokers-wiped' ? 2 : 3
}

/** A lost quorum comes first, because it causes other errors and blocks their fixes. Warnings come last. */
function rankOf(finding: Finding): number {
  if (finding.id === 'no-controller') return 0
  const isCause = finding.id === 'broker-sick' || finding.id === 'leader-unreachable'
  return (isError(finding) ? 1 : 3) + (isCause ? 0 : 1)
}

/** The fixes of consequences are left out, because the fix of the cause removes them. Their alternatives remain. */
function buildCause(root: Finding, group: readonly Finding[]): Cause {
  // What clients suffer comes before the addresses that do not answer.
  const isAddress = ({ dependsOn = [] }: Finding) => dependsOn.some(subject => subject.includes('address'))
  const others = sortedBy(
    group.filter(finding => finding !== root),
    finding => Number(isAddress(finding)),
  )
  const heading = others.some(({ id }) => id === root.id) ? root.asOneOfSeveral : undefined
  const effects = (heading === undefined ? others : [root, ...others]).map(
    ({ asConsequence, problem }) => asConsequence ?? problem,
  )
  const alternatives = [root, ...others].flatMap(({ alternative }) => alternative ?? [])
  const merged = [...groupBy(alternatives, ({ text }) => text)].map(
    ([text, same]): Step => ({ text, commands: unique(same.flatMap(({ commands = [] }) => commands)) }),
  )
  const { runbook = runbookOf(root.id), blockedPartition } = root
  const areMostDown = runbook === runbookOf('broker-down') && group.some(({ id }) => id === 'no-controller')
  return {
    id: root.id,
    severity: group.some(isError) ? 'error' : 'warning',
    problem: heading ?? root.problem,
    consequences: unique(effects.filter(text => text !== '')),
    steps: [{ text: root.fix, settings: root.settings ?? {}, commands: root.commands ?? [] }, ...merged],
    runbook: areMostDown ? runbookOf('no-controller') : runbook,
    ...(blockedPartition !== undefined && { blockedPartition }),
  }
}

function publish(finding: Finding, root: Finding): ReportedFinding {
  const { id, severity, problem, fix, settings = {}, commands = [], alternative } = finding
  return {
    id,
    severity,
    problem,
    fix: alternative === undefined ? fix : `${fix} ${alternative.text}`,
    settings: { ...settings, ...alternative?.settings },
    commands: [...commands, ...(alternative?.commands ?? [])],
    cause: root.id,
  }
}

/** The commands that work on files, and take no connection flags. */
const LOCAL_COMMAND = /^ottla certificates /

/** Appends connection flags to the commands of a step or finding, so that pasting one cannot change another cluster. */
export function withFlags<T extends Pick<Step, 'commands'>>(advice: T, flags: readonly string[]): T {
  const commands = advice.commands?.map(text => (LOCAL_COMMAND.test(text) ? text : [text, ...flags].join(' ')))
  return { ...advice, commands: commands ?? [] }
}

export function causeWithFlags(cause: Cause, flags: readonly string[]): Cause {
  return { ...cause, steps: cause.steps.map(step => withFlags(step, flags)) }
}
