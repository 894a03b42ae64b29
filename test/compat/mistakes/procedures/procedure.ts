/**
 * Runs a procedure of the manual with one mistake: a step is left out, or two steps are swapped.
 *
 * Applications write after each step. The operator goes on until a step fails, and then brings the cluster back as the
 * manual says. At the end, the ledger must find each acknowledged record, unless a question has stated its loss.
 */

import assert from 'node:assert/strict'
import { eventually } from '../../../support/wait.js'
import { PATIENCE_MS, type Scenario, type Site } from '../site.js'
import { Operator, Refusal } from './operator.js'

/** After a mistake, a node may never become ready. An operator who gives up too early only skips the further steps. */
const PATIENCE_AFTER_MISTAKE_MS = 25_000
const JUDGE_PAUSE_MS = 3000

type Mistake<Step> = ({ readonly leftOut: Step } | { readonly swapped: readonly [Step, Step] }) & {
  /** Also runs in the short form. */
  readonly isQuick?: boolean
}

interface Table<Setting, Step extends string> {
  readonly name: string
  /** The headings and bold titles of this procedure in the manual, such as 'quorum.md: Changing voters'. */
  readonly sections: readonly string[]
  /** Whether the long form also runs it without a mistake, because no other suite does. */
  readonly runsAsWritten?: boolean
  /** Builds the situation in which the procedure begins. */
  readonly prepare: (operator: Operator) => Promise<Setting>
  /** In the order of the manual. */
  readonly steps: Readonly<Record<Step, (setting: Setting) => unknown>>
  /** The most dangerous ones. */
  readonly mistakes: readonly Mistake<NoInfer<Step>>[]
  /** Starts whatever the steps have left stopped. */
  readonly resume: (setting: Setting) => unknown
  /** What the manual advises if the records cannot be read after that. */
  readonly lastResort?: (setting: Setting) => Promise<unknown>
}

export interface Procedure {
  readonly name: string
  readonly sections: readonly string[]
  readonly mistakes: readonly Mistake<string>[]
  /** With `isExhaustive`, also without a mistake, without each step, and with each pair of neighbours swapped. */
  scenarios(isExhaustive: boolean): Scenario[]
}

export function procedure<Setting, Step extends string>(table: Table<Setting, Step>): Procedure {
  const steps = Object.keys(table.steps) as Step[]
  const further: (Mistake<Step> | null)[] = [
    null,
    ...steps.map(leftOut => ({ leftOut })),
    ...steps.slice(1).map((step, at) => ({ swapped: [steps[at]!, step] as const })),
  ]
  const scenarios = (isExhaustive: boolean) => {
    const mistakes = [...(isExhaustive ? further : []), ...(table.runsAsWritten ? [null] : []), ...table.mistakes]
    return [...new Map(mistakes.map(mistake => [describe(mistake), mistake]))].map(([text, mistake]) => ({
      name: `${table.name}, ${text}`,
      isLong: mistake?.isQuick !== true,
      run: (site: Site) => follow(table, mistake, site),
    }))
  }
  return { name: table.name, sections: table.sections, mistakes: table.mistakes, scenarios }
}

function describe(mistake: Mistake<string> | null): string {
  if (mistake === null) return 'as written'
  return 'leftOut' in mistake ? `without "${mistake.leftOut}"` : `with "${mistake.swapped.join('" and "')}" swapped`
}

function applyMistake<Step>(steps: readonly Step[], mistake: Mistake<Step>): Step[] {
  if ('leftOut' in mistake) return steps.filter(step => step !== mistake.leftOut)
  const [first, second] = mistake.swapped
  return steps.map(step => (step === first ? second : step === second ? first : step))
}

async function follow<Setting, Step extends string>(
  table: Table<Setting, Step>,
  mistake: Mistake<Step> | null,
  site: Site,
): Promise<void> {
  const operator = new Operator(site)
  const setting = await table.prepare(operator)
  const written = Object.keys(table.steps) as Step[]
  const note = (text: string) => process.stdout.write(`     ${table.name}, ${describe(mistake)}: ${text}\n`)
  let hasErred = false
  for (const [at, step] of (mistake === null ? written : applyMistake(written, mistake)).entries()) {
    hasErred ||= step !== written[at]
    if (hasErred) operator.patienceMs = PATIENCE_AFTER_MISTAKE_MS
    try {
      await table.steps[step](setting)
    } catch (error) {
      // Up to the mistake, the procedure must work.
      if (!(error instanceof Refusal && hasErred)) throw error
      note(`"${step}" fails: ${error.message.replace(/\s+/g, ' ')}`)
      break
    }
    if (operator.areClientsRunning) await operator.ledger.write('orders', '2s')
  }
  operator.patienceMs = PATIENCE_MS
  await table.resume(setting)
  const judge = (timeoutMs: number) =>
    eventually(() => operator.ledger.judge(operator.questions), timeoutMs, JUDGE_PAUSE_MS)
  if (mistake !== null && table.lastResort !== undefined) {
    const verdict = await judge(PATIENCE_AFTER_MISTAKE_MS).catch((error: Error) => error)
    if (typeof verdict === 'string') return void note(verdict)
    assert(verdict instanceof assert.AssertionError, verdict)
    note(`needs the last resort: ${verdict.message.replace(/\s+/g, ' ')}`)
    await table.lastResort(setting)
  }
  note(await judge(PATIENCE_MS))
}
