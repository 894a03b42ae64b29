import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { run } from '../../harness/process.js'
import { oracleScript } from '../broker.js'
import type { AllowedDifference } from './allowed.js'
import type { Step } from './step.js'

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

/** Sends the steps to both addresses. Returns null if the script did not come to its end. */
export async function compare(steps: readonly Step[], ottla: string, kafka: string) {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-ask-'))
  const file = join(folder, 'script.jsonl')
  // Kafka reads a double only if it has a fraction.
  const lines = steps.map(step => JSON.stringify(step).replace(/("value":-?\d+)(?=,"remove")/g, '$1.0'))
  writeFileSync(file, `${lines.join('\n')}\n`)
  try {
    const finished = await run('bash', [oracleScript, 'ask', ottla, '--diff', kafka, file], {
      timeoutMs: RUN_MS_MAX,
    })
    const summary = /(\d+) passed, (\d+) failed\s*$/.exec(finished.stdout)
    if (summary !== null) return { same: Number(summary[1]), differences: differencesOf(finished.stdout, lines) }
    console.log(finished.stdout.slice(-4000) + finished.stderr.slice(-4000))
    console.log('the script did not come to its end')
    return null
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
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

/** Prints differences that are not allowed, and how often each allowed one occurred. Returns the exit status. */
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
  console.log(`${same + differences.length - refused.length} passed, ${refused.length} failed`)
  return refused.length === 0 ? 0 : 1
}
