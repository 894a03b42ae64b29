import { sortedBy } from '../../base/lists.js'
import { shown } from '../../base/place.js'
import type { Millis } from '../../runtime/ports.js'
import { counted, printable } from '../../runtime/text.js'
import { adviceFor, recognize } from './advice.js'
import type { CheckedScenario, CheckFinding, CheckReport, CheckScenario } from './check-types.js'
import type { Trial } from './trial.js'

/** Whether a scenario was carried out, with a note for the report. The `Ledger` holds the problems that it found. */
export interface Outcome {
  readonly hasHappened: boolean
  readonly note: string
}

const KINDS: readonly CheckFinding['kind'][] = ['lost', 'stalled', 'repeated', 'out of order']
const STARTS_AT_END =
  'The consumer starts at the end of a partition that has no committed offset. So it loses records if it crashes ' +
  'before its first commit, if partitions are added, or if its offsets expire. Set auto.offset.reset=earliest ' +
  "(kafkajs: fromBeginning: true; @platformatic/kafka: fallbackMode: 'earliest')."
const NOT_RUN = 'not run'
const FINDINGS_SHOWN = 3
const OUTPUT_LINES_SHOWN = 15
/** If a check takes longer than this, its report explains what it waited for. */
const USUAL_MS_MAX = 60_000
const BUSY_LAG_MS = 2

export function reportOf(trial: Trial, outcomes: ReadonlyMap<CheckScenario, Outcome>, durationMs: Millis): CheckReport {
  const { plan, ledger } = trial
  const failing = KINDS.slice(0, plan.exactlyOnce ? 3 : 2)
  const scenarios = plan.scenarios.map((name): CheckedScenario => {
    const { hasHappened, note } = outcomes.get(name) ?? { hasHappened: false, note: NOT_RUN }
    const hasFailed = failing.some(kind => ledger.kinds.get(name)?.has(kind))
    return { name, verdict: hasFailed ? 'fail' : hasHappened ? 'pass' : 'not shown', note }
  })
  const verdicts = scenarios.map(({ verdict }) => verdict)
  const report = {
    verdict: (['fail', 'not shown'] as const).find(verdict => verdicts.includes(verdict)) ?? ('pass' as const),
    seed: plan.seed,
    scenarios,
    counts: ledger.counts,
    findings: ledger.findings,
    client: recognize(trial.watch.signs)?.name ?? null,
    advice: adviceFor(trial),
    warnings: warningsOf(trial, durationMs),
    output: trial.instances.output,
    durationMs: Math.round(durationMs),
  }
  return { ...report, text: textOf(report, plan.topic) }
}

function warningsOf({ warnings, ledger, target, waits, watch, lagMs }: Trial, durationMs: Millis): string[] {
  const all = [...warnings, ...target.kafka.trace({ api: 'Produce' }).warnings]
  if (ledger.startsAtEnd) all.push(STARTS_AT_END)
  // Do not warn about the order for a share group, which does not guarantee any.
  if (ledger.overtaking !== null && !watch.isShareGroup) {
    const advice = 'To check the order within a key, let the records share a few keys (--keys).'
    all.push(`The consumer finished ${ledger.overtaking}. ${advice}`)
  }
  if (durationMs > USUAL_MS_MAX) {
    const longest = sortedBy(waits, ([, ms]) => -ms).slice(0, 3)
    const reasons = longest.map(([what, ms]) => `${Math.round(ms / 1000)} s for ${what}`)
    const busy = lagMs > BUSY_LAG_MS ? ' The machine was busy, so the check tried more often.' : ''
    all.push(`The check took more than a minute. It waited ${reasons.join(', ')}.${busy}`)
  }
  return all
}

function textOf(report: Omit<CheckReport, 'text'>, topic: string): string {
  const { verdict, counts, findings, scenarios } = report
  // Leave out the scenarios that did not run, so that the one that ended the check stands out.
  const rows = scenarios.filter(({ note }) => note !== NOT_RUN)
  const blocks = [rows.map(each => `${each.verdict.padEnd(9)}  ${each.name.padEnd(14)}  ${each.note}`)]
  for (const kind of KINDS.filter(each => counts[each] > 0)) {
    const first = findings.filter(finding => finding.kind === kind).slice(0, FINDINGS_SHOWN)
    blocks.push([
      `${counted(counts[kind], 'record')} ${kind}:`,
      ...first.map(each => `  ${topic}-${each.partition} offset ${each.offset}, key ${shown(each.key)}: ${each.cause}`),
      ...(counts[kind] > first.length ? [`  and ${counts[kind] - first.length} more`] : []),
    ])
  }
  if (report.output.trim() !== '' && (verdict === 'not shown' || counts.stalled > 0)) {
    const lines = report.output.trimEnd().split(/\r?\n/).slice(-OUTPUT_LINES_SHOWN)
    blocks.push(['The last output of the command:', ...lines.map(line => `  ${shown(line)}`)])
  }
  const notes = [...report.advice.map(text => `Fix: ${text}`), ...report.warnings.map(text => `Warning: ${text}`)]
  blocks.push(notes.flatMap(wrapped))

  const found = KINDS.filter(kind => kind === 'lost' || counts[kind] > 0).map(kind => `${counts[kind]} ${kind}`)
  const summary = `${counted(counts.written, 'record')}, ${found.join(', ')}`
  blocks.push([`${verdict.toUpperCase()}: ${summary} (seed ${report.seed}, ${Math.round(report.durationMs / 1000)} s)`])
  return blocks.flatMap(lines => (lines.length === 0 ? [] : lines.map(printable).join('\n'))).join('\n\n')
}

/** Breaks a paragraph into lines of about 100 columns, and indents all but the first. */
function wrapped(text: string): string[] {
  return text.match(/\S.{0,99}(?= |$)|\S+/g)!.map((line, index) => (index === 0 ? line : `  ${line}`))
}
