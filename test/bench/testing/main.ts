import { join } from 'node:path'
import { kafkajsPackages } from '../../compat/suites/kafkajs.js'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { atEnd } from '../../support/system/at-end.js'
import { kafka, kafkaClasspath, start } from '../brokers.js'
import { readFlags, roundsFlag, SKIP_KAFKA } from '../flags.js'
import { describeRounds } from '../page.js'
import { Figures, publishRows, row, temporaryFolder } from '../table.js'

const ABOUT = `Measures what tests wait for, on an embedded Ottla and on Apache Kafka in turn.`

const FLAGS = { rounds: roundsFlag(3), 'only-ottla': SKIP_KAFKA }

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
  const { values } = readFlags('testing', ABOUT, FLAGS, args)
  const rounds = values.rounds
  if (!Number.isInteger(rounds) || rounds < 1) throw new Error('--rounds must be a positive integer')
  const figures = new Figures()
  const add = (name: string, times: Times) => {
    for (const [key, ms] of Object.entries(times)) figures.add(key, name, ms)
  }
  for (let round = 0; round < rounds; round++) {
    for (let run = 0; run < OTTLA_RUNS_PER_ROUND; run++) {
      add('Ottla', { ...(await scenario('withoutClient')), ...(await scenario('embedded')) })
    }
    if (!values['only-ottla']) add('Kafka', await onKafka())
  }
  const rows = Object.entries(ROWS).map(([key, work]) => row(work, { name: 'time', unit: 'ms' }, figures.of(key)))
  publishRows('times', rows, `${describeRounds(rounds)}, with ${OTTLA_RUNS_PER_ROUND} runs of Ottla per round`)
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
  await using _running = atEnd(() => running.stop('SIGKILL'))
  const times = await scenario('external', `localhost:${port}`)
  return { ...times, firstRecord: startMs + times.firstRecord! }
}
