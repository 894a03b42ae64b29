import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { runOrThrow } from '../../compat/process.js'
import { kafkajsPackages } from '../../compat/suites/kafkajs.js'
import { freePort } from '../../support/spawned-broker.js'
import { kafka, kafkaClasspath, start } from '../brokers.js'
import { Figures, temporaryFolder } from '../table.js'
import { median } from '../works.js'
import { machine, writeTable } from './page.js'

/*
 * npm run bench -- testing [--rounds N] [--only-ottla]: measures what tests wait for, on an embedded Ottla and on Apache
 * Kafka in turn, and writes the table of docs/internals/performance.md. --only-ottla only prints.
 */

/** The runs of Ottla are short, so each round has several. */
const OTTLA_RUNS_PER_ROUND = 2

/** By the names that scenarios.mjs prints. */
const ROWS: Readonly<Record<string, string>> = {
  withoutClient: 'From the import to the first record, with `produce` and `records`',
  firstRecord: 'From the import or start to the first record that a kafkajs group consumes',
  nextBroker: 'The same for a further broker in the process',
  joinTogether: 'A group of two joins, started together',
  joinInTurn: 'A group of two joins, one after the other',
  joinWithHeartbeats: 'The same with `heartbeatInterval: 100`',
  resume: 'A consumer resumes after its predecessor was killed',
  reset: 'Reset: a topic with 3 partitions and 1,000 records',
  restore: 'Snapshot and restore of the same',
}

type Times = Record<string, number>

export async function testingBench(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: { rounds: { type: 'string', default: '3' }, 'only-ottla': { type: 'boolean', default: false } },
  })
  const rounds = Number(values.rounds)
  if (!Number.isInteger(rounds) || rounds < 1) throw new Error('--rounds must be a positive integer')
  const figures = new Figures()
  const add = (name: string, times: Times) => {
    console.log(
      name,
      Object.entries(times)
        .map(([row, ms]) => `${row} ${duration(ms)}`)
        .join(', '),
    )
    for (const [row, ms] of Object.entries(times)) figures.add(row, name, ms)
  }
  for (let round = 0; round < rounds; round++) {
    for (let run = 0; run < OTTLA_RUNS_PER_ROUND; run++) {
      add('Ottla', { ...(await scenario('withoutClient')), ...(await scenario('embedded')) })
    }
    if (!values['only-ottla']) add('Kafka', await onKafka())
  }
  const table = tableOf(figures)
  console.log(`\n${table}`)
  const runs = `Medians of ${rounds * OTTLA_RUNS_PER_ROUND} runs of Ottla and ${rounds} of Kafka, in turn`
  if (!values['only-ottla']) writeTable('times', `${table}\n\n${runs}; Node.js ${process.versions.node}, ${machine()}.`)
}

/** Runs a scenario in a new process, where nothing is loaded or compiled yet. */
async function scenario(...args: string[]): Promise<Times> {
  const env = { NODE_PATH: join(await kafkajsPackages(), 'node_modules') }
  const { stdout } = await runOrThrow(process.execPath, ['test/bench/testing/scenarios.mjs', ...args], { env })
  return JSON.parse(stdout) as Times
}

async function onKafka(): Promise<Times> {
  // Installs Kafka, which must not count as its start.
  kafkaClasspath()
  const port = await freePort(2)
  const startedAt = performance.now()
  const running = await start({ ...kafka, port }, temporaryFolder(), { 'offsets.topic.num.partitions': '1' })
  const startMs = performance.now() - startedAt
  try {
    const times = await scenario('external', `localhost:${port}`)
    return { ...times, firstRecord: startMs + times.firstRecord! }
  } finally {
    await running.stop('SIGKILL')
  }
}

function tableOf(figures: Figures): string {
  const rows = Object.entries(ROWS).map(([row, text]) => {
    const ours = median(figures.of(row).get('Ottla')!)
    const theirs = figures.of(row).get('Kafka')
    return `| ${text} | ${duration(ours)} | ${theirs === undefined ? '' : duration(median(theirs))} |`
  })
  return ['| What a test waits for | Ottla | Apache Kafka |', '|---|---|---|', ...rows].join('\n')
}

function duration(ms: number): string {
  return ms >= 1000 ? `${Number((ms / 1000).toFixed(1))} s` : `${Number(ms.toFixed(ms < 10 ? 1 : 0))} ms`
}
