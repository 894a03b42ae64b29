import assert from 'node:assert/strict'
import type { Project } from './project.js'
import { QUICK } from './situations.js'

/** A consumer, and the verdict that `ottla check` must give. If `fix` is absent, the consumer must pass. */
export interface Case {
  readonly consumer: string
  readonly flags?: string
  readonly fix?: RegExp
  readonly cause?: RegExp
  /** True if the case runs only with `--long`, because the short form has a similar one. */
  readonly isLong?: boolean
}

const PIPELINE = '--output receipts --exactly-once'
const STOPS = '--done done.txt --scenario sigterm'
const CRASHES = '--done done.txt --scenario work-crash'
const EARLY = /^OffsetCommit of offset \d+ arrived before/

/** The consumers to check. Those that pass take longer to check, so they come first. */
export const CASES: readonly Case[] = [
  { consumer: 'with_kafka_python.py default', isLong: true },
  { consumer: 'with_confluent.py store', isLong: true },
  { consumer: 'with_confluent.py kip848-store' },
  { consumer: 'with_faststream.py nack', isLong: true },
  { consumer: 'kafkajs.mjs default', isLong: true },
  { consumer: 'platformatic.mjs commit', isLong: true },
  { consumer: 'pipeline.py default', flags: PIPELINE },
  { consumer: 'share.mjs default' },
  { consumer: 'kafkajs.mjs latest', flags: `${QUICK} --allow start-at-end` },
  { consumer: 'kafkajs.mjs latest', flags: QUICK, fix: /fromBeginning: true/, cause: /had no committed offset/ },
  { consumer: 'pipeline.py outside', flags: PIPELINE, fix: /one Kafka transaction/, cause: /finished again after/ },
  { consumer: 'batches.mjs default', flags: STOPS, isLong: true },
  { consumer: 'batches.mjs auto-resolve', flags: STOPS, fix: /eachBatchAutoResolve: false/, cause: /OffsetCommit/ },
  {
    consumer: 'deduplicating.py before',
    flags: CRASHES,
    fix: /marks a record as seen/,
    cause: /in work during a crash/,
  },
  {
    consumer: 'deduplicating.py after',
    flags: `${CRASHES} --exactly-once`,
    fix: /idempotent/,
    cause: /again after a crash/,
  },
  { consumer: 'deduplicating.py early', fix: /from your code/, cause: EARLY },
  { consumer: 'with_confluent.py default', fix: /store_offsets/, cause: EARLY },
  { consumer: 'with_confluent.py kip848-default', fix: /store_offsets/, cause: EARLY, isLong: true },
  { consumer: 'with_aiokafka.py default', fix: /enable_auto_commit=False/, cause: EARLY },
  { consumer: 'with_faststream.py default', fix: /NACK_ON_ERROR/, cause: EARLY },
  { consumer: 'kafkajs.mjs not-awaited', fix: /Await all work/, cause: EARLY },
  { consumer: 'platformatic.mjs autocommit', fix: /autocommit: false/, cause: EARLY },
  { consumer: 'platformatic.mjs latest', fix: /mode: 'committed'/, cause: /restarted consumer began at offset/ },
  { consumer: 'share.mjs early', fix: /Acknowledge a record only after/, cause: /acknowledgement of offset/ },
]

/** Checks a consumer, and asserts the expected verdict. Returns the duration of the check as text for the report. */
export async function expectVerdict(project: Project, { consumer, flags, fix, cause }: Case): Promise<string> {
  const report = await project.check(project.commandOf(consumer), flags)
  const shown = `${report.text}\n${report.output}`
  assert.equal(report.verdict, fix === undefined ? 'pass' : 'fail', shown)
  assert.equal(report.counts.stalled + report.counts['out of order'], 0, shown)
  if (fix !== undefined) {
    assert.match(report.advice.join(), fix, shown)
    const kind = flags?.includes('--exactly-once') ? 'repeated' : 'lost'
    assert.match(report.findings.find(finding => finding.kind === kind)?.cause ?? '', cause!, shown)
  }
  if (report.durationMs > 60_000) assert.match(report.warnings.join(), /took more than a minute\. It waited \d+ s for/)
  const { written, lost, repeated } = report.counts
  return `${Math.round(report.durationMs / 1000)} s: ${written} records, ${lost} lost, ${repeated} repeated`
}
