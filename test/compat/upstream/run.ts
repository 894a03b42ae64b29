import { writeFileSync } from 'node:fs'
import type { SuiteContext } from '../../harness/checks.js'
import { logPath } from '../../harness/folders.js'
import type { SuiteBrokers } from './nodes.js'
import {
  type BrokerKind,
  brokerName,
  judge,
  type Outcome,
  readRecord,
  reasonLeftOut,
  type SuiteRecord,
  writeRecord,
} from './record.js'
import type { CaseResult, InstalledSuite, UpstreamSuite } from './suite.js'

export interface RunOptions {
  /** Records the outcomes for this kind of broker; undefined: only compare them. */
  readonly record: BrokerKind | undefined
  /** Run only units whose name contains one of these texts. Empty: all. */
  readonly match: readonly string[]
  /** Whether to run units that take more than a minute. */
  readonly long: boolean
  /** The number of concurrent processes; undefined: the default of the suite. */
  readonly jobs: number | undefined
}

/** If more cases than this fail, it is no accident, and they do not get a second attempt. */
const triedAgainMax = 40

/** Runs a suite against a broker. */
export class SuiteRun {
  readonly #context: SuiteContext
  readonly #suite: UpstreamSuite
  readonly #ready: InstalledSuite
  readonly #record: SuiteRecord
  readonly #brokers: SuiteBrokers
  readonly #options: RunOptions
  readonly #log: string[] = []
  /** The cases already reported as passed. A retry repeats a whole group of cases, which must not be reported twice. */
  readonly #reported = new Set<string>()

  constructor(
    context: SuiteContext,
    suite: UpstreamSuite,
    ready: InstalledSuite,
    record: SuiteRecord,
    brokers: SuiteBrokers,
    options: RunOptions,
  ) {
    this.#context = context
    this.#suite = suite
    this.#ready = ready
    this.#record = record
    this.#brokers = brokers
    this.#options = options
  }

  async run(): Promise<void> {
    const units = this.#ready.units.filter(unit => this.#isWanted(unit))
    const results = await this.#runUnits(units)
    const bad = this.#worse(units, results)
    const again = [...new Set(bad.map(this.#suite.unitOf))]
    const isAccident = this.#options.record !== undefined || bad.length <= triedAgainMax
    if (bad.length > 0) this.#tellTrialAgain(bad.length, isAccident)
    const second = isAccident ? await this.#runUnits(again) : new Map<string, CaseResult>()
    const flaky = bad.filter(name => second.get(name)?.outcome === 'pass')
    for (const name of flaky) {
      results.set(name, second.get(name)!)
      process.stdout.write(`flaky ${this.#suite.name}: ${name}: passed at the second attempt\n`)
    }
    writeFileSync(logPath(`upstream-${this.#suite.name}`), this.#log.join('\n'))
    if (this.#options.record !== undefined) this.#keep(this.#options.record, units, results)
    this.#judge(units, results, flaky.length)
  }

  #tellTrialAgain(count: number, isAccident: boolean): void {
    const what = `${this.#suite.name}: ${count} did not pass`
    process.stdout.write(isAccident ? `${what}: once more\n` : `${what}: too many to try them again\n`)
  }

  #isWanted(unit: string): boolean {
    if (reasonLeftOut(this.#record, unit) !== undefined) return false
    const { match } = this.#options
    if (match.length > 0 && !match.some(text => unit.includes(text))) return false
    return this.#options.long || !this.#suite.isLong(unit)
  }

  async #runUnits(units: readonly string[]): Promise<Map<string, CaseResult>> {
    const results = new Map<string, CaseResult>()
    if (units.length === 0) return results
    const among = new Set(units)
    await this.#ready.run({
      bootstrap: this.#brokers.bootstrap,
      nodes: this.#brokers.nodes,
      prefix: `${this.#suite.name}-${Math.random().toString(36).slice(2, 8)}-`,
      units,
      leftOut: Object.keys(this.#record.leftOut).filter(name => among.has(this.#suite.unitOf(name))),
      jobs: this.#options.jobs ?? this.#suite.jobs,
      report: result => {
        results.set(result.name, result)
        this.#show(result)
      },
    })
    return results
  }

  /** Reports a case that has passed. Any other outcome is only printed, because the case may still pass on a retry. */
  #show({ name, outcome, tookMs, output = '' }: CaseResult): void {
    if (outcome === 'pass') {
      if (!this.#reported.has(name)) this.#context.report({ check: name, tookMs })
      this.#reported.add(name)
      return
    }
    const isLikeKafka = judge(this.#expected[name], outcome) === 'same'
    console.log(`${outcome}${isLikeKafka ? '*' : '?'} ${this.#suite.name}: ${name} (${tookMs} ms)`)
    this.#log.push(`${outcome} ${name}`, output, '')
    if (!isLikeKafka) console.log(output.trimEnd().replace(/^/gm, '       '))
  }

  /** Returns cases that should pass but failed or have no outcome. */
  #worse(units: readonly string[], results: ReadonlyMap<string, CaseResult>): string[] {
    const among = new Set(units)
    const names = Object.keys(this.#expected).filter(name => among.has(this.#suite.unitOf(name)))
    const worse = names.filter(name => judge(this.#expected[name], results.get(name)?.outcome) === 'worse')
    if (this.#options.record === undefined) return worse
    // When recording, give every failed case a second attempt.
    return [...results.values()].filter(result => result.outcome === 'fail').map(result => result.name)
  }

  #keep(kind: BrokerKind, units: readonly string[], results: ReadonlyMap<string, CaseResult>): void {
    const { version } = this.#ready
    const record = this.#record
    if (kind === 'ottla' && version !== record.version)
      throw new Error(
        `${record.suite} ${version} has no recorded outcomes with Apache Kafka, only ${record.version} has`,
      )
    const ran = new Set(units)
    const others = Object.entries(record.on[kind].cases).filter(([name]) => !ran.has(this.#suite.unitOf(name)))
    const exist = new Set(this.#ready.units)
    const still = others.filter(([name]) => exist.has(this.#suite.unitOf(name)) && !reasonLeftOut(record, name))
    // Many cases fail with Kafka on a busy machine. That must not lower what is expected of Ottla.
    const before = kind === 'kafka' && version === record.version ? this.#expected : {}
    const found = [...results.values()].map(({ name, outcome }) => [name, before[name] === 'pass' ? 'pass' : outcome])
    const scores = { broker: brokerName(kind), cases: Object.fromEntries([...still, ...found]) }
    writeRecord({ ...record, version, on: { ...record.on, [kind]: scores } })
  }

  /** The recorded outcomes with Apache Kafka. */
  get #expected(): Readonly<Record<string, Outcome>> {
    return this.#record.on.kafka.cases
  }

  /** Reports the failures, and prints a line that compares the results with those on Apache Kafka. */
  #judge(units: readonly string[], results: ReadonlyMap<string, CaseResult>, flaky: number): void {
    const expected = this.#options.record === 'kafka' ? readRecord(this.#suite.name).on.kafka.cases : this.#expected
    const among = new Set(units)
    const failed = this.#missing(units, results)
    let [passed, better, alike, wanted] = [0, 0, 0, 0]
    for (const name of new Set([...results.keys(), ...Object.keys(expected)])) {
      if (!among.has(this.#suite.unitOf(name))) continue
      const found = results.get(name)?.outcome
      const verdict = judge(expected[name], found)
      if (found === 'pass') passed++
      if (expected[name] === 'pass') wanted++
      if (verdict === 'better') better++
      if (verdict === 'same' && found !== 'pass') alike++
      if (verdict === 'worse') failed.push(`${name}: ${found ?? 'gave no result'}`)
      if (verdict === 'unknown') failed.push(`${name}: neither recorded nor left out`)
    }
    if (passed === 0 && this.#options.match.length === 0) failed.push('nothing passed')
    for (const check of failed) this.#context.report({ check, tookMs: 0, error: '' })

    const parts = [`${passed - better} of the ${wanted} pass that pass on Apache Kafka`]
    if (failed.length > 0) parts.push(`${failed.length} failed`)
    if (flaky > 0) parts.push(`${flaky} only when tried again`)
    if (better > 0) parts.push(`${better} pass that do not pass there`)
    if (alike > 0) parts.push(`${alike} pass on neither`)
    parts.push(`${Object.keys(this.#record.leftOut).length} left out`)
    console.log(`${this.#suite.name} ${this.#ready.version}: ${parts.join(', ')}`)
  }

  /** Returns units without results that are not in the record, and recorded cases whose unit no longer exists. */
  #missing(units: readonly string[], results: ReadonlyMap<string, CaseResult>): string[] {
    const recorded = Object.keys(this.#expected)
    const known = new Set(
      [...recorded, ...Object.keys(this.#record.leftOut), ...results.keys()].map(this.#suite.unitOf),
    )
    const exist = new Set(this.#ready.units)
    const gone = recorded.filter(name => !exist.has(this.#suite.unitOf(name)))
    return [
      ...units.filter(unit => !known.has(unit)).map(unit => `${unit}: neither recorded nor left out`),
      ...(this.#options.record === undefined
        ? gone.map(name => `${name}: recorded, and the suite has it no more`)
        : []),
    ]
  }
}
