import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describeEnd, run } from '../../harness/process.js'
import { atEnd } from '../../support/system/at-end.js'
import { oracleScript } from '../broker.js'
import type { AllowedDifference } from './allowed.js'
import { NOW, type Step } from './step.js'

const RUN_MS_MAX = 900_000
const DIFFERENCES_SHOWN = 60

export interface Difference {
  /** The step, as a line of the script. */
  readonly step: string
  /** `line N api vN (about)` */
  readonly title: string
  /** `/path: ours | Kafka's` */
  readonly fields: readonly string[]
}

export interface Comparison {
  /** The number of equal responses. */
  readonly same: number
  readonly differences: readonly Difference[]
  /** Kafka's responses, if the caller passed a `Recording`. Ask.java describes the format. */
  readonly responses: string
}

export interface Recording {
  /** Everything besides the requests that affects Kafka's responses. If it changes, the recording is out of date. */
  readonly setup: unknown
  /** Kafka's responses from an earlier run. If they are present, no running Kafka is needed. */
  readonly responses?: string
}

/** Sends the steps to both addresses, or only to Ottla if the recording has responses. */
export async function compare(
  steps: readonly Step[],
  ottla: string,
  kafka: string,
  recording?: Recording,
): Promise<Comparison> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-ask-'))
  const [script, recorded] = [join(folder, 'script.jsonl'), join(folder, 'responses.jsonl')]
  // Kafka reads a double only if it has a fraction.
  const lines = steps.map(step => JSON.stringify(step).replace(/("value":-?\d+)(?=,"remove")/g, '$1.0'))
  writeFileSync(script, `${lines.join('\n')}\n# ${JSON.stringify(recording?.setup)}\n`)
  writeFileSync(recorded, recording?.responses ?? '')
  const args = recording?.responses === undefined ? ['--diff', kafka] : []
  if (recording !== undefined) args.push(args.length > 0 ? '--record' : '--replay', recorded, String(NOW))
  using _folder = atEnd(() => rmSync(folder, { recursive: true, force: true }))
  const finished = await run('bash', [oracleScript, 'ask', ottla, ...args, script], { timeoutMs: RUN_MS_MAX })
  const summary = /(\d+) passed, (\d+) failed\s*$/.exec(finished.stdout)
  if (summary === null) throw new Error(`the script did not come to its end: Ask.java ${describeEnd(finished)}`)
  const differences = differencesOf(finished.stdout, lines)
  return { same: Number(summary[1]), differences, responses: readFileSync(recorded, 'utf8') }
}

/** Parses the output of `kafka ask --diff`. */
function differencesOf(output: string, lines: readonly string[]): Difference[] {
  const differences: { step: string; title: string; fields: string[] }[] = []
  for (const line of output.split('\n')) {
    const title = /^line (\d+) /.exec(line)
    if (title !== null) differences.push({ step: lines[Number(title[1]) - 1]!, title: line, fields: [] })
    else if (line.startsWith('  ')) differences.at(-1)?.fields.push(line.trim())
  }
  return differences
}

/** Prints differences that are not allowed, and how often each allowed one occurred. Returns 0 if all are allowed. */
export function report(
  same: number,
  differences: readonly Difference[],
  allowedDifferences: readonly AllowedDifference[],
): number {
  const seen = new Map<string, number>()
  const refused: Difference[] = []
  for (const difference of differences) {
    const left = difference.fields.filter(field => {
      const allowed = allowedDifferences.find(
        ({ step, field: pattern }) => step.test(difference.step) && pattern.test(field),
      )
      if (allowed !== undefined) seen.set(allowed.reason, (seen.get(allowed.reason) ?? 0) + 1)
      return allowed === undefined
    })
    if (left.length > 0) refused.push({ ...difference, fields: left })
  }
  for (const [reason, count] of seen) console.log(`allowed ${count} times: ${reason}`)
  for (const { reason } of allowedDifferences) if (!seen.has(reason)) console.log(`never seen: ${reason}`)
  for (const { title, step, fields } of refused.slice(0, DIFFERENCES_SHOWN)) {
    console.log(`${title}\n  ${step.slice(0, 300)}`)
    for (const field of fields) console.log(`  ${field}`)
  }
  if (refused.length > DIFFERENCES_SHOWN) console.log(`... and ${refused.length - DIFFERENCES_SHOWN} more`)
  console.log(`${same + differences.length - refused.length} responses are as expected, ${refused.length} differ`)
  return refused.length === 0 ? 0 : 1
}
