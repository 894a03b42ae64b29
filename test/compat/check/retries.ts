/** Consumers that read their own retry topics. */
import assert from 'node:assert/strict'
import type { CheckReport } from '#src/index.js'
import { QUICK, type Situation } from './situations.js'

const COMMIT_CRASH = '--done done.txt --scenario commit-crash'
const SHORT = '--timeout 12s'

function expecting(args: string, flags: string, verdict: CheckReport['verdict'], ...texts: RegExp[]): Situation {
  return async create => {
    const project = create()
    const report = await project.check(project.commandOf(`retries.mjs ${args}`), flags)
    assert.equal(report.verdict, verdict, report.text)
    for (const text of texts) assert.match(report.text.replaceAll('\n  ', ' '), text)
  }
}

export const RETRIES: Readonly<Record<string, Situation>> = {
  'retries in a timer are lost at the end of a chain': expecting(
    'timer retry1 retry2',
    `${COMMIT_CRASH} --dead-letter retry1,retry2`,
    'fail',
    /it was moved to retry2-0 offset \d+; there, OffsetCommit of offset \d+ arrived before/,
    /Fix: The retry was committed before it was finished/,
  ),
  'retries in a timer are lost in the checked topic': expecting(
    'timer orders',
    COMMIT_CRASH,
    'fail',
    /moved to orders-/,
  ),
  'awaited retries pass': expecting('await retry1 retry2', `${COMMIT_CRASH} --dead-letter retry1,retry2`, 'pass'),
  'retries that end in a dead letter topic pass': expecting(
    'await retry1 dead',
    `${QUICK} --dead-letter retry1,dead`,
    'pass',
  ),
  'retries with a long delay are not shown': expecting(
    'slow retry1',
    `${QUICK} ${SHORT} --dead-letter retry1`,
    'not shown',
    /has not seen the end of \d+ records? in retry1/,
  ),
  'retries that never give a result are not shown': expecting(
    'log retry1',
    `${QUICK} ${SHORT} --dead-letter retry1`,
    'not shown',
    /reads retry1, and commits its records without a result.*--allow reads-back/,
  ),
  'retries whose topic is named as the output are not shown': expecting(
    'log retry1',
    '--output retry1 --filter --scenario lost-response',
    'not shown',
    /also consumes retry1/,
  ),
}
