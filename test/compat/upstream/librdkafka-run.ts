import { chmodSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { inParallel } from '../../harness/checks.js'
import { type Finished, run } from '../../harness/process.js'
import { oracleScript } from '../broker.js'
import type { Outcome } from './record.js'
import type { UpstreamContext } from './suite.js'

/** The tests by name, for example `0012_produce_consume`. */
export type TestTable = ReadonlyMap<string, TestEntry>

export interface TestEntry {
  /** The broker options that the test expects: `default` or `noautocreate`. */
  readonly scenario: string
}

/** Reads the table of tests in test.c. */
export function readTable(source: string): TestTable {
  const table = new Map<string, TestEntry>()
  const entries = source.slice(source.indexOf('struct test tests[] ='))
  for (const [, name = '', rest = ''] of entries.matchAll(/_TEST\((\d{4}_\w+),([\s\S]*?)(?=_TEST\(|\{NULL\})/g)) {
    const scenario = /\.scenario\s*=\s*"(\w+)/.exec(rest)?.[1] ?? 'default'
    table.set(name, { scenario })
  }
  return table
}

/** How the clients of a unit connect. */
export interface ClientSetup {
  readonly bootstrap: string
  /** Settings of librdkafka as `name=value`. */
  readonly settings: readonly string[]
  readonly env: Readonly<Record<string, string>>
}

export interface UnitContext extends UpstreamContext {
  /** The `group.protocol` of all consumers. Default: classic. */
  readonly groupProtocol?: 'consumer'
  /** The factor for the time limits of all tests. The default depends on the test. */
  readonly timeoutFactor?: number
  /** Only for brokers with security. */
  readonly setupOf?: (unit: string) => ClientSetup
}

const unitMsMax = 900_000

/**
 * Tests use only features that this broker version supports. With a version below 2.1 they skip ACLs, which lets the
 * rest of a test run on brokers without an authorizer.
 */
const brokerVersion = '4.4.0'
const brokerVersions: Readonly<Record<string, string>> = { '0109_auto_create_topics': '2.0.0' }

/**
 * Factors for the time limit of a test. 0059 has ten seconds for ten searches, and the client pauses for a second
 * before a search if it notices its full queue before the seek that empties it.
 */
const timeoutFactors: Readonly<Record<string, number>> = { '0059_bsearch': 3 }

/** Tests of security wait for logins and for Java tools. */
const securedTimeoutFactor = 3

/** The units that one process runs. Tests are selected by number, and some share one. */
interface Batch {
  readonly number: string
  readonly scenario: string
  /** Selects a part of the test; undefined for the whole test. */
  readonly part: string | undefined
  /** The units by the name of the test. */
  readonly units: Map<string, string>
}

/** Runs units of librdkafka's tests. Each has its own process, so that a crash affects no other unit. */
export async function runUnits(source: string, table: TestTable, context: UnitContext): Promise<void> {
  const scratch = mkdtempSync(join(tmpdir(), 'ottla-librdkafka-'))
  const batches = batchesOf(table, context.units)
  try {
    writeKafkaTools(scratch)
    await inParallel(batches, context.jobs, batch => runBatch(source, scratch, batch, context))
  } finally {
    rmSync(scratch, { recursive: true, force: true })
    const tests = join(source, 'tests')
    for (const file of readdirSync(tests)) if (/^stats_.*\.json$/.test(file)) rmSync(join(tests, file))
  }
}

function batchesOf(table: TestTable, units: readonly string[]): Batch[] {
  const batches = new Map<string, Batch>()
  for (const unit of units) {
    const [test = '', part] = split(unit)
    const scenario = table.get(test)?.scenario ?? 'default'
    const number = test.slice(0, 4)
    const key = [number, scenario, part].join(' ')
    const batch = batches.get(key) ?? { number, scenario, part, units: new Map<string, string>() }
    batch.units.set(test, unit)
    batches.set(key, batch)
  }
  return [...batches.values()]
}

function split(unit: string): readonly [string, string | undefined] {
  const slash = unit.indexOf('/')
  return slash < 0 ? [unit, undefined] : [unit.slice(0, slash), unit.slice(slash + 1)]
}

/** Some tests run commands of Kafka's distribution. */
function writeKafkaTools(scratch: string): void {
  const bin = join(scratch, 'bin')
  mkdirSync(bin)
  const commands = {
    'kafka-topics.sh': `exec bash '${oracleScript}' tool topics "$@"`,
    'kafka-acls.sh': `exec bash '${oracleScript}' tool acls "$@"`,
    'kafka-run-class.sh': `exec java -cp "$CLASSPATH:$(bash '${oracleScript}' classpath)" "$@"`,
  }
  for (const [name, command] of Object.entries(commands)) {
    writeFileSync(join(bin, name), `#!/bin/bash\n${command}\n`)
    chmodSync(join(bin, name), 0o755)
  }
}

let processes = 0

async function runBatch(source: string, scratch: string, batch: Batch, context: UnitContext): Promise<void> {
  const id = ++processes
  const [unit = ''] = batch.units.values()
  const setup = context.setupOf?.(unit)
  const report = join(scratch, `${id}.json`)
  const config = join(scratch, `${id}.conf`)
  // Tests derive random names from the time. The prefix keeps concurrent processes from using the same topics.
  const prefix = `${context.prefix}${batch.number}-${id}`
  writeFileSync(
    config,
    [
      `metadata.broker.list=${setup?.bootstrap ?? context.bootstrap}`,
      ...(setup?.settings ?? []),
      'broker.address.family=v4',
      `test.topic.prefix=${prefix}`,
      'test.topic.random=true',
      `test.timeout.multiplier=${context.timeoutFactor ?? (setup === undefined ? timeoutFactorFor(batch) : securedTimeoutFactor)}`,
      '',
    ].join('\n'),
  )
  const startedAt = Date.now()
  // Run one test at a time. Skip local tests and those with known issues.
  const finished = await run('./test-runner', ['-p1', '-L', '-K'], {
    cwd: join(source, 'tests'),
    env: {
      ...setup?.env,
      TEST_CONSUMER_GROUP_PROTOCOL: context.groupProtocol,
      TESTS: batch.number,
      SUBTESTS: batch.part,
      TEST_SCENARIO: batch.scenario,
      TEST_KAFKA_VERSION: setup === undefined ? versionFor(batch) : brokerVersion,
      TEST_SEED: String(1 + Math.floor(Math.random() * 0x7ffffffe)),
      TEST_REPORT: report,
      RDKAFKA_TEST_CONF: config,
      KAFKA_PATH: scratch,
      KAFKA_HEAP: '-Xmx256M',
      BROKERS: context.bootstrap,
      LD_LIBRARY_PATH: `${join(source, 'src')}:${join(source, 'src-cpp')}`,
      // Tests do not measure latencies if CI is set.
      CI: undefined,
    },
    timeoutMs: unitMsMax,
  })
  const tookMs = Date.now() - startedAt
  const states = readReport(report)
  for (const [test, name] of batch.units) {
    const outcome = outcomeOf(states, test, batch.part, finished)
    const result = { name, outcome, tookMs }
    context.report(outcome === 'pass' ? result : { ...result, output: explain(finished) })
  }
}

function timeoutFactorFor(batch: Batch): number {
  const [test = ''] = batch.units.keys()
  return timeoutFactors[test] ?? 1
}

function versionFor(batch: Batch): string {
  const [test = ''] = batch.units.keys()
  return brokerVersions[test] ?? brokerVersion
}

/** Returns the states of tests by name; empty if the process ended before it wrote them. */
function readReport(file: string): Readonly<Record<string, string>> {
  try {
    const { tests } = JSON.parse(readFileSync(file, 'utf8')) as { tests: Record<string, { state: string }> }
    return Object.fromEntries(Object.entries(tests).map(([name, { state }]) => [name, state]))
  } catch {
    return {}
  }
}

function outcomeOf(
  states: Readonly<Record<string, string>>,
  test: string,
  part: string | undefined,
  finished: Finished,
): Outcome {
  if (states[test] === 'SKIPPED') return 'skip'
  if (states[test] !== 'PASSED' || finished.code !== 0) return 'fail'
  // An unknown part passes without running anything, so check that it has run.
  const ran = plain(finished.stdout + finished.stderr)
  return part === undefined || ran.split('\n').some(line => line.includes(part) && line.includes(': PASS ('))
    ? 'pass'
    : 'skip'
}

function plain(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: colours of a terminal.
  return text.replace(/\u001b\[[0-9;]*m/g, '')
}

/** Returns the output of a test from its first failure, or its last lines. */
function explain(finished: Finished): string {
  const lines = plain(finished.stdout + finished.stderr)
    .split('\n')
    .filter(line => !/ test\(s\) running: |^\s*$/.test(line))
  const failure = lines.findIndex(line => line.includes('TEST FAILURE'))
  const shown = failure < 0 ? lines.slice(-15) : lines.slice(Math.max(0, failure - 10), failure + 10)
  return finished.timedOut ? ['did not end in time', ...shown].join('\n') : shown.join('\n')
}
