import { stripVTControlCharacters } from 'node:util'
import { sortedBy } from '../../base/lists.js'
import { shown } from '../../base/place.js'
import type { Millis } from '../../runtime/ports.js'
import { counted, printable } from '../../runtime/text.js'
import { adviceFor } from './advice.js'
import { type CheckPlan, SCENARIO_NAMES, SINK_SCENARIOS } from './check-plan.js'
import type { CheckedScenario, CheckFinding, CheckReport, CheckScenario } from './check-types.js'
import { recognize } from './client-advice.js'
import { isConcurrent } from './observations.js'
import type { Relay } from './relay.js'
import { findRisks } from './risks.js'
import type { Trial } from './trial.js'

/** Whether a scenario was carried out, with a note for the report. The `Ledger` holds the problems that it found. */
export interface Outcome {
  readonly hasHappened: boolean
  /** True if the scenario does not apply to the consumer, and so does not count. */
  readonly isLeftOut?: boolean
  readonly note: string
}

const KINDS: readonly CheckFinding['kind'][] = ['lost', 'stalled', 'repeated', 'out of order']
const SAVES =
  'The consumer commits records before it has finished them. It finished them after a crash, so it seems to save them.'
const NOT_RUN = 'not run'
const FINDINGS_SHOWN = 3
const OUTPUT_LINES_SHOWN = 15
/** If a check takes longer than this, its report explains what it waited for. */
const USUAL_MS_MAX = 60_000
const BUSY_LAG_MS = 2

export function reportOf(trial: Trial, outcomes: ReadonlyMap<CheckScenario, Outcome>, durationMs: Millis): CheckReport {
  const { plan, ledger } = trial
  const isAccepted = { repeated: !plan.exactlyOnce, 'out of order': plan.allow.includes('out-of-order') }
  const failing = KINDS.filter(kind => kind === 'lost' || kind === 'stalled' || !isAccepted[kind])
  const hasFailed = (name: CheckScenario) => failing.some(kind => ledger.hasFound(kind, name))
  const counting = plan.scenarios.filter(name => !outcomes.get(name)?.isLeftOut || hasFailed(name))
  const scenarios = counting.map((name): CheckedScenario => {
    const { hasHappened, note } = outcomes.get(name) ?? { hasHappened: false, note: NOT_RUN }
    return { name, verdict: hasFailed(name) ? 'fail' : hasHappened ? 'pass' : 'not shown', note }
  })
  const verdicts = scenarios.map(({ verdict }) => verdict)
  // A consumer that bypasses a relay has not been checked as the user has asked, whichever scenarios ran.
  if (trial.relays.some(({ requests }) => requests === 0)) verdicts.push('not shown')
  const risks = findRisks(trial)
  if (risks.length > 0) verdicts.push('not shown')
  const verdict = (['fail', 'not shown'] as const).find(each => verdicts.includes(each)) ?? 'pass'
  const report: Omit<CheckReport, 'text'> = {
    verdict,
    seed: plan.seed,
    scenarios,
    counts: ledger.counts,
    findings: ledger.findings,
    client: recognize(trial.watch.signs)?.name ?? null,
    advice: adviceFor(trial),
    warnings: [...risks, ...warningsOnWork(trial, verdict === 'pass'), ...warningsOf(trial, durationMs)],
    untried: untriedOf(trial, outcomes),
    output: outputOf(trial),
    durationMs: Math.round(durationMs),
  }
  return { ...report, text: textOf(report, plan, risks) }
}

/** Hides the relays' values that may hold a password. CI systems mask only the original value, with its own port. */
function outputOf({ instances, relays }: Trial): string {
  let output = stripVTControlCharacters(instances.output)
  for (const [name, value] of relays.flatMap(({ variables }) => Object.entries(variables))) {
    if (/[@=]/.test(value)) output = output.replaceAll(value, `<${name}>`)
  }
  return output
}

function untriedOf(trial: Trial, outcomes: ReadonlyMap<CheckScenario, Outcome>): string[] {
  const { plan, untried, ledger, watch } = trial
  const hasSink = plan.relayed.length > 0 || plan.output !== undefined
  const others = SCENARIO_NAMES.filter(
    name => !plan.scenarios.includes(name) && (hasSink || !SINK_SCENARIOS.includes(name)),
  )
  return [
    plan.relayed.length === 0 && 'failing and slow work in a database or service. Name its address with --dependency.',
    plan.doneCommand !== undefined && plan.relayed.length === 0 && 'a commit before work that takes under 25 ms.',
    isConcurrent(trial) && !hasSink && !watch.isShareGroup && 'a record that is much slower than those after it.',
    // A share group does not guarantee any order.
    ledger.seen.overtaking !== null &&
      !watch.isShareGroup &&
      `the order within a key. The consumer finished ${ledger.seen.overtaking}, so check it with --keys.`,
    others.length > 0 && `${others.join(', ')}.`,
    ...[...outcomes].map(([name, { isLeftOut, note }]) => isLeftOut === true && `${name}, because ${note}.`),
    ledger.seen.filtersByKey &&
      'a record that is marked as seen too early, because that looks like the filter on keys.',
    ledger.seen.hasRepeatedWithoutFault && 'whether a record gets all its results, because their number varies.',
    ...untried,
  ].filter(text => text !== false)
}

function warningsOnWork(trial: Trial, hasPassed: boolean): string[] {
  const { ledger, plan, relays } = trial
  const { firstFiltered, resultsPerRecord } = ledger.seen
  return [
    ...relays.map(relay => problemOf(relay, trial)),
    hasPassed && trial.savesRecords && SAVES,
    plan.filter === true &&
      firstFiltered !== null &&
      `The check counts ${counted(ledger.counts.filtered, 'record')} as filtered, such as ${shown(firstFiltered.key)}.`,
    resultsPerRecord > 1 &&
      `Each record gave ${resultsPerRecord} results without faults, so the check expects that many.`,
  ].filter(text => text !== false)
}

function problemOf(relay: Relay, { ledger, startedAt }: Trial): string | false {
  const { name, requests, isUsed, connectError, endpoint } = relay
  if (connectError !== null) return `The relay could not connect to the address in ${name}: ${connectError}.`
  if (requests === 0) {
    if (startedAt === 0) return false
    return `The consumer never used the address in ${name}. It must read that variable, and no .env file may override it.`
  }
  if (!isUsed && ledger.seen.finishedCount > 0) {
    return `The consumer used the address in ${name} only while it started, so the check could not slow its work down.`
  }
  return (
    ledger.seen.finishedCount === 0 &&
    'host' in endpoint &&
    !['localhost', '127.0.0.1'].includes(endpoint.host) &&
    `In ${name}, the consumer gets the host 127.0.0.1. With TLS, the certificate must be valid for that host, or the ` +
      'consumer must not verify the host name (PostgreSQL: sslmode=verify-ca).'
  )
}

function warningsOf({ warnings, target, waits, lagMs }: Trial, durationMs: Millis): string[] {
  const all = [...warnings, ...target.kafka.trace({ api: 'Produce' }).warnings]
  if (durationMs > USUAL_MS_MAX) {
    const longest = sortedBy(waits, ([, ms]) => -ms).slice(0, 3)
    const reasons = longest.map(([what, ms]) => `${Math.round(ms / 1000)} s for ${what}`)
    const busy = lagMs > BUSY_LAG_MS ? ' The machine was busy, so the check tried more often.' : ''
    all.push(`The check took more than a minute. It waited ${reasons.join(', ')}.${busy}`)
  }
  return all
}

function textOf(report: Omit<CheckReport, 'text'>, { topic, filter }: CheckPlan, risks: readonly string[]): string {
  const { verdict, counts, findings, scenarios } = report
  // Leave out the scenarios that did not run, so that the one that ended the check stands out.
  const rows = scenarios.filter(({ note }) => note !== NOT_RUN)
  const blocks = [rows.map(each => `${each.verdict.padEnd(9)}  ${each.name.padEnd(14)}  ${each.note}`)]
  // Crashes always repeat records, so in a pass their number in the summary is enough.
  for (const kind of KINDS.filter(each => counts[each] > 0 && !(each === 'repeated' && verdict === 'pass'))) {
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
  const labelled = (text: string) => `${risks.includes(text) ? 'Not shown' : 'Warning'}: ${text}`
  const notes = [...report.advice.map(text => `Fix: ${text}`), ...report.warnings.map(labelled)]
  if (verdict === 'pass') notes.push(...report.untried.map(text => `Not tried: ${text}`))
  blocks.push(notes.flatMap(wrapped))

  const found = [...KINDS, 'filtered' as const]
    .filter(kind => kind === 'lost' || counts[kind] > 0)
    .map(kind => `${counts[kind]} ${kind === 'filtered' && !filter ? 'without a result' : kind}`)
  const summary = `${counted(counts.written, 'record')}, ${found.join(', ')}`
  blocks.push([`${verdict.toUpperCase()}: ${summary} (seed ${report.seed}, ${Math.round(report.durationMs / 1000)} s)`])
  return blocks.flatMap(lines => (lines.length === 0 ? [] : lines.map(printable).join('\n'))).join('\n\n')
}

/** Breaks a paragraph into lines of about 100 columns, and indents all but the first. */
function wrapped(text: string): string[] {
  return text.match(/\S.{0,99}(?= |$)|\S+/g)!.map((line, index) => (index === 0 ? line : `  ${line}`))
}
