import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { attachToBroker, oracleScript, type StartedBroker, startKafka, startOttla } from '../broker.js'
import { run } from '../process.js'
import { allowedDifferences } from './allowed.js'
import { script } from './script.js'
import { startSecuredKafka, startSecuredOttla } from './security/secured.js'
import type { Step } from './step.js'

/** Options that both brokers need for comparable responses. */
const OPTIONS = [
  'group.streams.topology.description.plugin.class=org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin',
  'log.flush.offset.checkpoint.interval.ms=60000',
  'transaction.state.log.num.partitions=5',
  'group.share.min.record.lock.duration.ms=1000',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms=200',
]
const RUN_MS_MAX = 900_000
const DIFFERENCES_SHOWN = 60

interface Difference {
  /** The step, as a line of the script. */
  readonly step: string
  /** `line N api vN (about)` */
  readonly title: string
  /** `/path: ours | Kafka's` */
  readonly fields: readonly string[]
}

/**
 * `npm run compat -- ask [--ottla HOST:PORT] [--kafka HOST:PORT] [--only PART,PART]`: sends the same requests to Ottla
 * and Apache Kafka and compares the responses. Returns the exit status. The secured parts have brokers of their own;
 * with a running broker, they run only if `--only` names them.
 */
export async function askMain(args: readonly string[]): Promise<number> {
  const text = { type: 'string' } as const
  const { values } = parseArgs({ args: [...args], options: { ottla: text, kafka: text, only: text } })
  const { plain, secured } = script(values.only?.split(','))
  const skipsSecured = values.only === undefined && (values.ottla ?? values.kafka) !== undefined
  const runs = [
    { steps: plain, ottla: () => startOttla({ overrides: OPTIONS }), kafka: () => startKafka({ overrides: OPTIONS }) },
    { steps: skipsSecured ? [] : secured, ottla: startSecuredOttla, kafka: startSecuredKafka },
  ]
  let same = 0
  const differences: Difference[] = []
  for (const { steps, ...start } of runs.filter(each => each.steps.length > 0)) {
    const brokers: StartedBroker[] = []
    try {
      for (const name of ['ottla', 'kafka'] as const) {
        const address = values[name]
        brokers.push(await (address === undefined ? start[name]() : attachToBroker(address)))
      }
      const compared = await compare(steps, brokers[0]!, brokers[1]!)
      if (compared === null) return 2
      same += compared.same
      differences.push(...compared.differences)
    } finally {
      for (const broker of brokers) await broker.stop()
    }
  }
  return report(same, differences)
}

/** Returns null if the script did not come to its end. */
async function compare(steps: readonly Step[], ottla: StartedBroker, kafka: StartedBroker) {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-ask-'))
  const file = join(folder, 'script.jsonl')
  // Kafka reads a double only if it has a fraction.
  const lines = steps.map(step => JSON.stringify(step).replace(/("value":-?\d+)(?=,"remove")/g, '$1.0'))
  writeFileSync(file, `${lines.join('\n')}\n`)
  try {
    const finished = await run('bash', [oracleScript, 'ask', ottla.bootstrap, '--diff', kafka.bootstrap, file], {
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

/** Prints differences that are not allowed, and how often each allowed one occurred. */
function report(same: number, differences: readonly Difference[]): number {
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
