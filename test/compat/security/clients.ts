import assert from 'node:assert/strict'
import { join } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import { compatDirectory } from '../broker.js'
import { confluentPython } from '../suites/confluent.js'
import { franzGoProgram } from '../suites/franz-go.js'
import { copyClient, kafkajsPackages } from '../suites/kafkajs.js'
import { platformaticPackages } from '../suites/platformatic.js'
import type { JavaTools } from './java-tools.js'
import type { Login } from './login.js'
import { PREFIX } from './plan.js'

/**
 * A client writes numbered records to an empty topic, one request for each, and a member of a group reads them. The
 * first error ends the round trip. The name of the topic is also the group and the client id.
 */
export interface RoundTrip extends Login {
  readonly topic: string
  readonly records: number
  /** The size of a value: the number of the record, then blanks. */
  readonly bytes: number
  /** The time between two records. */
  readonly pauseMs: number
}

export interface Outcome {
  /** The message of the client; empty if it had no error. */
  readonly error: string
  /** The numbers of the records that it read. */
  readonly read: readonly number[]
  readonly tookMs: number
}

export interface Client {
  readonly name: string
  readonly hasDelegationTokens: boolean
  readonly run: (trips: readonly RoundTrip[]) => Promise<Outcome[]>
}

/** Installs the libraries. Their programs read round trips as JSON, run all at once, and print the outcomes. */
export async function installLibraries(): Promise<Client[]> {
  const [kafkajs, platformatic] = [await kafkajsPackages(), await platformaticPackages()]
  copyClient('kafkajs', kafkajs)
  copyClient('platformatic', platformatic)
  const library = (name: string, command: string, ...args: string[]): Client => ({
    name,
    hasDelegationTokens: name === 'franz-go',
    run: async trips => JSON.parse((await runOrThrow(command, args, { input: JSON.stringify(trips) })).stdout),
  })
  return [
    library('kafkajs', process.execPath, join(kafkajs, 'round-trip.mjs')),
    library('@platformatic/kafka', process.execPath, join(platformatic, 'round-trip.mjs')),
    library(
      'librdkafka',
      await confluentPython(),
      '-B',
      join(compatDirectory, 'clients', 'confluent', 'round_trip.py'),
    ),
    library('franz-go', await franzGoProgram(), 'round-trip'),
  ]
}

/** Kafka's console producer, then its console consumer. They do not pause between records. */
export function javaClient(tools: JavaTools): Client {
  const roundTrip = async (trip: RoundTrip): Promise<Outcome> => {
    const startedAt = Date.now()
    const input = numbersOf(trip)
      .map(number => `${String(number).padEnd(trip.bytes)}\n`)
      .join('')
    const settings = [`client.id=${trip.topic}`, 'enable.idempotence=false', 'max.partition.fetch.bytes=32768']
    const write = `console-producer --topic ${trip.topic} --sync --timeout 0 --max-block-ms 15000`
    const read = `console-consumer --topic ${trip.topic} --group ${trip.topic} --from-beginning --max-messages ${trip.records}`
    const written = await tools.run(trip, write, { input, settings })
    const { code, stdout, stderr } = written.code === 0 ? await tools.run(trip, read, { settings }) : written
    const tookMs = Date.now() - startedAt
    if (code === 0)
      return {
        error: '',
        read: stdout
          .trim()
          .split('\n')
          .map(text => Number.parseInt(text, 10)),
        tookMs,
      }
    return { error: /common\.errors\.(\w+: .*)/.exec(stderr)?.[1] ?? `status ${code}: ${stderr}`, read: [], tookMs }
  }
  const run = async (trips: readonly RoundTrip[]) => {
    const outcomes: Outcome[] = []
    for (const trip of trips) outcomes.push(await roundTrip(trip))
    return outcomes
  }
  return { name: 'Java tools', hasDelegationTokens: true, run }
}

let topics = 0

/** Returns a short round trip on a topic with a new name. */
export function tripOf(login: Login, changes: Partial<RoundTrip> = {}): RoundTrip {
  return { ...login, topic: `${PREFIX}${++topics}`, records: 3, bytes: 10, pauseMs: 0, ...changes }
}

/** Creates the topics of round trips, and waits until they have leaders. */
export async function createTopics(tools: JavaTools, login: Login, trips: readonly { topic: string }[]): Promise<void> {
  for (const { topic } of trips) await tools.succeed(login, `topics --create --topic ${topic} --partitions 1`)
  await tools.untilPrints(login, `get-offsets --topic ${trips.at(-1)!.topic}`, /:0:0/)
}

/** Throws unless the client had no error and read each record once, in order. */
export function assertComplete(trip: RoundTrip, outcome: Outcome | undefined): void {
  assert.equal(outcome?.error, '')
  assert.deepEqual(outcome.read, numbersOf(trip))
}

function numbersOf({ records }: RoundTrip): number[] {
  return Array.from({ length: records }, (_, number) => number)
}
