/** Rolling restarts and preferred elections under aiokafka, whose default is acks=1. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { ElectLeaders } from '#protocol/messages/elect-leaders.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { check, part, type SuiteContext } from '../../harness/checks.js'
import { Program } from '../../harness/program.js'
import { askAddress } from '../../support/cluster-client.js'
import { placedTopic } from '../../support/fixtures/new-topics.js'
import { eventually } from '../../support/wait.js'
import { compatDirectory } from '../broker.js'
import { pythonPackages } from '../cache.js'
import { versions } from '../versions.js'
import { Nodes, type Target } from './nodes.js'

export const PLANNED_MOVES = {
  name: 'planned-moves',
  about: 'rolling restarts and preferred elections lose no record of default aiokafka',
  nodes: 3,
} as const

const TOPIC = 'orders'
/** Each node leads two partitions, and has another successor in each. */
const REPLICAS = [1, 2, 3].flatMap(id => {
  const others = [1, 2, 3].filter(other => other !== id)
  return [others, others.toReversed()].map(followers => [id, ...followers])
})
const SETTLE_MS_MAX = 120_000
/** aiokafka retries in steps of this length, so a smaller difference between two pauses is chance. */
const RETRY_BACKOFF_MS = 100

/** What the producer prints at its end. A pause is the time from `send` to the result. */
interface Outcome {
  readonly acknowledged: number
  readonly lost: number
  readonly doubled: number
  readonly errors: number
  readonly longestPauseMs: number
}

export function installAiokafka(): Promise<string> {
  return pythonPackages('failover', { 'confluent-kafka': versions.confluentKafka, aiokafka: versions.aiokafka })
}

/** Runs the rounds on Ottla. With `kafka`, runs them on Kafka first, and also compares the longest pauses. */
export async function checkPlannedMoves(context: SuiteContext, rounds: number, ottla: Target, kafka: Target | null) {
  let pauseMsMax = Infinity
  if (kafka !== null) {
    await part(context, 'Kafka', own =>
      check(own, `${rounds} restarts and elections are measured`, async () => {
        const outcome = await runRounds(own, rounds, kafka)
        pauseMsMax = outcome.longestPauseMs + RETRY_BACKOFF_MS
        return JSON.stringify(outcome)
      }),
    )
  }

  await check(context, `${rounds} ${PLANNED_MOVES.about}`, async () => {
    const outcome = await runRounds(context, rounds, ottla)
    const text = JSON.stringify(outcome)
    assert.ok(outcome.acknowledged > 0 && outcome.lost === 0, `records are lost: ${text}`)
    assert.ok(outcome.longestPauseMs <= pauseMsMax, `the longest pause is longer than on Kafka: ${text}`)
    return text
  })
}

async function runRounds(context: SuiteContext, rounds: number, target: Target): Promise<Outcome> {
  const nodes = await Nodes.create(context, PLANNED_MOVES, target)
  await nodes.start()
  await eventually(() => createTopic(nodes), SETTLE_MS_MAX)
  await untilWhole(nodes, true)

  const lines: string[] = []
  const script = join(compatDirectory, 'ordinary', 'clients', 'steady_aiokafka.py')
  const command = [await installAiokafka(), '-B', script, nodes.bootstrap, TOPIC, String(REPLICAS.length)]
  const producer = new Program(`ordinary/planned-moves/${target.kind}-aiokafka`, command, {
    onLine: line => lines.push(line),
  })
  context.defer(() => producer.kill())
  await producer.until(() => lines.includes('writing'))

  for (let round = 0; round < rounds; round++) {
    await nodes.restart([nodes.ids[round % nodes.ids.length]!])
    await untilWhole(nodes, false)
    await eventually(() => electPreferredLeaders(nodes), SETTLE_MS_MAX)
    await untilWhole(nodes, true)
    producer.assertRunning()
  }

  producer.endInput()
  assert.equal(await producer.ended(SETTLE_MS_MAX), 0, producer.lastLines())
  return JSON.parse(await eventually(async () => lines.find(line => line.startsWith('{')) ?? assert.fail('no outcome')))
}

async function createTopic(nodes: Nodes): Promise<void> {
  const request = { topics: [placedTopic(TOPIC, REPLICAS)], timeoutMs: 30_000 }
  const { errorCode } = (await askAddress(nodes.address(1), CreateTopics, request, 5)).topics[0]!
  assert.ok(errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS, `error ${errorCode}`)
}

async function electPreferredLeaders(nodes: Nodes): Promise<void> {
  const request = { electionType: 0, topicPartitions: null, timeoutMs: 30_000 }
  const { errorCode, replicaElectionResults } = await askAddress(nodes.address(1), ElectLeaders, request, 2)
  const codes = replicaElectionResults.flatMap(({ partitionResult }) => partitionResult.map(one => one.errorCode))
  assert.deepEqual(new Set([errorCode, ...codes]), new Set([ErrorCode.NONE]))
}

/** Waits until every node reports full ISRs, and also the preferred leaders if `isBalanced` is true. */
async function untilWhole(nodes: Nodes, isBalanced: boolean): Promise<void> {
  const request = { topics: [{ name: TOPIC }], allowAutoTopicCreation: false }
  for (const id of nodes.ids) {
    await eventually(async () => {
      const { partitions } = (await askAddress(nodes.address(id), Metadata, request, 9)).topics[0]!
      const whole = partitions.filter(
        ({ leaderId, replicaNodes, isrNodes }) =>
          isrNodes.length === 3 && (!isBalanced || leaderId === replicaNodes[0]),
      )
      assert.equal(whole.length, REPLICAS.length, `node ${id} reports ${JSON.stringify(partitions)}`)
    }, SETTLE_MS_MAX)
  }
}
