import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { compatDirectory, oracleVersion, projectDirectory } from '../broker.js'

/** The outcome of a test case. */
export type Outcome = 'pass' | 'fail' | 'skip'

/** The kinds of brokers that suites run against. */
export type BrokerKind = 'kafka' | 'ottla'

/** The outcomes of a suite with one broker. */
export interface Scores {
  /** The name and version of the broker. */
  readonly broker: string
  /** The outcomes by name, sorted. */
  readonly cases: Readonly<Record<string, Outcome>>
}

/** The recorded outcomes of a suite with Apache Kafka and Ottla, and the cases that do not run. */
export interface SuiteRecord {
  readonly suite: string
  /** The version of the client. */
  readonly version: string
  readonly on: Readonly<Record<BrokerKind, Scores>>
  /** Reasons why cases fail with Apache Kafka. A name that ends with `*` matches all names with this prefix. */
  readonly notPassing: Readonly<Record<string, string>>
  /** Reasons why cases do not run. A name that ends with `*` matches all names with this prefix. */
  readonly leftOut: Readonly<Record<string, string>>
}

/** Reasons with this prefix name missing features. These cases should run as soon as Ottla has the feature. */
const notYet = 'Ottla has no '

const directory = join(compatDirectory, 'upstream')

/** The readable page of all outcomes, generated from the records. */
const scoresFile = join(directory, 'SCORES.md')

/** Returns the path of a suite's record. */
function recordFile(suite: string): string {
  return join(directory, `${suite}.json`)
}

/** Reads the record of a suite. Throws if it does not exist. */
export function readRecord(suite: string): SuiteRecord {
  return JSON.parse(readFileSync(recordFile(suite), 'utf8')) as SuiteRecord
}

/** Writes the record of a suite with sorted names. */
export function writeRecord(record: SuiteRecord): void {
  const { kafka, ottla } = record.on
  const inOrderOn = (scores: Scores) => ({ ...scores, cases: inOrder(scores.cases) })
  const on = { kafka: inOrderOn(kafka), ottla: inOrderOn(ottla) }
  const { notPassing, leftOut } = record
  const whole = { ...record, on, notPassing: inOrder(notPassing), leftOut: inOrder(leftOut) }
  writeFileSync(recordFile(record.suite), `${JSON.stringify(whole, null, 2)}\n`)
}

function inOrder<Value>(values: Readonly<Record<string, Value>>): Record<string, Value> {
  return Object.fromEntries(Object.entries(values).sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0)))
}

/** Returns the reason why a case does not run; undefined if it does. */
export function reasonLeftOut(record: Pick<SuiteRecord, 'leftOut'>, name: string): string | undefined {
  return reasonFor(record.leftOut, name)
}

function reasonFor(reasons: Readonly<Record<string, string>>, name: string): string | undefined {
  const exact = reasons[name]
  if (exact !== undefined) return exact
  const groups = Object.keys(reasons).filter(key => key.endsWith('*') && name.startsWith(key.slice(0, -1)))
  const closest = groups.sort((a, b) => b.length - a.length)[0]
  return closest === undefined ? undefined : reasons[closest]
}

/**
 * - `same`: the outcome that stands in the record
 * - `better`: passes here, and not on Kafka
 * - `worse`: passes on Kafka, and not here
 * - `unknown`: neither recorded nor left out
 */
export type Verdict = 'same' | 'better' | 'worse' | 'unknown'

/** Compares an outcome with the record. `undefined`: the case ended without an outcome. */
export function judge(recorded: Outcome | undefined, found: Outcome | undefined): Verdict {
  if (recorded === undefined) return 'unknown'
  if (recorded === 'pass') return found === 'pass' ? 'same' : 'worse'
  return found === 'pass' ? 'better' : 'same'
}

/** Returns the page with the outcomes of all suites. */
function renderScores(records: readonly SuiteRecord[]): string {
  const lines = [
    "# Results of the clients' own test suites",
    '',
    'Generated from the JSON files next to this page by `npm run compat -- upstream --render`. A case that passes on Apache',
    'Kafka must pass on Ottla. The JSON files name the cases of each reason. [README.md](../README.md) explains how to run',
    'the suites. `franz-go`, `librdkafka` and `librdkafka-groups` use one broker, the others three.',
    '',
    `The brokers are ${[...new Set(records.flatMap(({ on }) => [on.kafka.broker, on.ottla.broker]))].join(' and ')}.`,
    '',
    '| suite | version | passed on Kafka | passed on Ottla | failed on Kafka | failed on Ottla | skipped | excluded | missing in Ottla |',
    '|---|---|---|---|---|---|---|---|---|',
  ]
  for (const record of records) {
    const reasons = Object.values(record.leftOut)
    const later = reasons.filter(reason => reason.startsWith(notYet)).length
    const count = (outcome: Outcome) =>
      [record.on.kafka, record.on.ottla].map(({ cases }) => Object.values(cases).filter(one => one === outcome).length)
    const skipped = [...new Set(count('skip'))].join(' on Kafka, ')
    const counts = [...count('pass'), ...count('fail'), skipped, reasons.length - later, later].join(' | ')
    lines.push(`| [${record.suite}](${record.suite}.json) | ${record.version} | ${counts} |`)
  }
  for (const record of records) {
    const reasons = [...notPassing(record), ...countReasons('Excluded', Object.values(record.leftOut))]
    const details = [...reasons, ...worseOnOttla(record)]
    if (details.length > 0) lines.push('', `## ${record.suite}`, '', ...details)
  }
  return `${lines.join('\n')}\n`
}

function worseOnOttla(record: SuiteRecord): string[] {
  const { kafka, ottla } = record.on
  const names = Object.keys(kafka.cases).filter(name => judge(kafka.cases[name], ottla.cases[name]) === 'worse')
  return names.length === 0 ? [] : ['', 'Pass on Apache Kafka but not on Ottla:', '', ...names.map(item)]
}

function notPassing(record: SuiteRecord): string[] {
  const { kafka, ottla } = record.on
  const lines: string[] = []
  for (const [outcome, title] of [
    ['fail', 'Fail on Apache Kafka'],
    ['skip', 'Skipped on Apache Kafka'],
  ] as const) {
    const names = Object.keys(kafka.cases).filter(name => kafka.cases[name] === outcome)
    const reasonOf = (name: string) => reasonFor(record.notPassing, name) ?? 'unknown reason'
    const reasons = names.map(name => `${reasonOf(name)}${ottla.cases[name] === 'pass' ? ' (passes on Ottla)' : ''}`)
    lines.push(...countReasons(title, reasons))
  }
  return lines
}

/** Takes the reason of each case, and returns a line for each distinct reason. */
function countReasons(title: string, reasons: readonly string[]): string[] {
  const countOf = (reason: string) => reasons.filter(one => one === reason).length
  return [...new Set(reasons)].sort().map(reason => `- ${title} (${countOf(reason)}): ${reason}`)
}

function item(name: string): string {
  return `- ${code(name)}`
}

function code(name: string): string {
  return name.includes('`') ? `\`\` ${name} \`\`` : `\`${name}\``
}

/** Writes the page from the records on disk. */
export function writeScores(suites: readonly string[]): void {
  writeFileSync(scoresFile, renderScores(suites.map(readRecord)))
}

/** Returns the name and version of a broker that this process starts. Throws if the version is not found. */
export function brokerName(kind: BrokerKind): string {
  if (kind === 'kafka') return `Apache Kafka ${oracleVersion()}`
  const { version } = JSON.parse(readFileSync(join(projectDirectory, 'package.json'), 'utf8')) as { version: string }
  return `Ottla ${version}`
}
