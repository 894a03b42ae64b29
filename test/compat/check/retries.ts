/** Consumers that read their own retry topics. */
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import type { CheckReport } from '#src/index.js'
import { listenLocally } from '../../harness/ports.js'
import { QUICK, type Situation } from './situations.js'

const COMMIT_CRASH = '--done done.txt --scenario commit-crash'
const SHORT = '--timeout 12s'

function expecting(args: string, flags: string, verdict: CheckReport['verdict'], ...texts: RegExp[]): Situation {
  return async create => {
    const project = create()
    const report = await project.check(project.commandOf(`retries.mjs ${args}`), flags)
    expectReport(report, verdict, texts)
  }
}

/** Checks a consumer that moves a record only if its API fails. */
function expectingOfHops(variant: string, verdict: CheckReport['verdict'], ...texts: RegExp[]): Situation {
  return async create => {
    const project = create()
    const api = createServer((_, response) => response.end())
    const env = { API_URL: `http://127.0.0.1:${await listenLocally(api)}` }
    const flags = '--done done.txt --dependency API_URL --scenario work-error --outage 2s --dead-letter retry,dead'
    const report = await project.check(project.commandOf(`hops.mjs ${variant}`), flags, env).finally(() => api.close())
    expectReport(report, verdict, texts)
  }
}

function expectReport(report: CheckReport, verdict: CheckReport['verdict'], texts: readonly RegExp[]): void {
  assert.equal(report.verdict, verdict, report.text)
  for (const text of texts) assert.match(report.text.replaceAll('\n  ', ' '), text)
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
    /Not tried: a refused write from orders to retry1\./,
    /Not tried: a refused write from retry1 to dead\./,
  ),
  'a retry handler that swallows a refused dead letter fails': expectingOfHops(
    'swallow',
    'fail',
    /it was moved to retry-0 offset \d+; there/,
    /commit only after the broker has acknowledged that write/,
  ),
  'a careful retry handler passes, and only the refused moves are claimed': expectingOfHops(
    'careful',
    'pass',
    /refused a dead letter from orders to retry, refused a dead letter from retry to dead/,
    /Not tried: a refused write from orders to dead\./,
  ),
  'a retry handler that stops at a refused dead letter is restarted, and passes': expectingOfHops(
    'stop',
    'pass',
    /After a request to the topic dead failed/,
  ),
  'a consumer that starts at the end of its retry topic is not shown': expecting(
    'latest retry1',
    `${COMMIT_CRASH} --dead-letter retry1 --allow start-at-end`,
    'not shown',
    /starts at the end of retry1 .*fromBeginning: true/,
  ),
  'allowing one topic to be read back does not hide another': expecting(
    'log retry1',
    `${QUICK} ${SHORT} --dead-letter retry1,dead --allow reads-back:dead`,
    'not shown',
    /reads retry1, and commits its records without a result/,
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
    /reads retry1, and commits its records without a result.*--allow reads-back:retry1/,
  ),
  'retries whose topic is named as the output are not shown': expecting(
    'log retry1',
    '--output retry1 --filter --scenario lost-response',
    'not shown',
    /also consumes retry1/,
  ),
}
