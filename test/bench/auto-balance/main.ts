import assert from 'node:assert/strict'
import { type ChildProcess, fork } from 'node:child_process'
import { on } from 'node:events'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { ascending, batches } from '#src/base/lists.js'
import { number } from '../../harness/flags.js'
import { freePort } from '../../harness/ports.js'
import { CLUSTER_ID } from '../../src/controller/support.js'
import { askAddress } from '../../support/cluster-client.js'
import { SeededRandom } from '../../support/random.js'
import { type Cells, formatCells, formatLine } from '../cells.js'
import { readFlags } from '../flags.js'
import { describeRounds, publish } from '../page.js'
import { temporaryFolder } from '../table.js'
import { median } from '../works.js'
import type { Pauses } from './controller-process.js'
import { type Hosted, startStandIn } from './stand-in.js'

const TOPIC_PARTITIONS = 100

const ABOUT = `Measures a controller while automatic balancing asks for all sizes, plans to fill one empty broker and starts the first
moves, and for the same time with balancing off. The brokers are stand-ins that send four heartbeats a second. The
longest pause and the slowest heartbeat are medians of alternating rounds.`

const FLAGS = {
  brokers: number('the number of brokers', 100),
  partitions: number('the number of partitions, with three replicas each', 100_000),
  rounds: number('the number of rounds', 5),
}

interface Window extends Pauses {
  readonly ms: number
  readonly latencies: readonly number[]
}

export async function autoBalanceBench(args: readonly string[]): Promise<void> {
  const { values, usage } = readFlags('auto-balance', ABOUT, FLAGS, args)
  const { brokers, partitions, rounds } = values
  assert.ok(brokers >= 4 && partitions >= TOPIC_PARTITIONS && rounds > 0, usage)
  const address = `127.0.0.1:${await freePort()}`
  const controller = await startController(address)
  let latencies: number[] = []
  await populate(address, brokers, partitions, ms => latencies.push(ms))
  const measure = async (work: () => Promise<unknown>): Promise<Window> => {
    await pausesOf(controller)
    latencies = []
    const startedAt = performance.now()
    await work()
    return { ms: performance.now() - startedAt, latencies: [...latencies], ...(await pausesOf(controller)) }
  }
  const switchTo = async (isEnabled: boolean, line: string): Promise<void> => {
    const configs = [{ name: 'auto.balance.enable', configOperation: 0, value: String(isEnabled) }]
    const request = { resources: [{ resourceType: 4, resourceName: '', configs }], validateOnly: false }
    const logged = messageOf(controller, message => String(message).startsWith(line))
    await Promise.all([logged, askAddress(address, IncrementalAlterConfigs, request)])
  }
  const windows = { off: [] as Window[], planning: [] as Window[] }
  for (let round = 0; round < rounds; round++) {
    // The controller finishes with the new topics, or with the cancelled moves.
    await sleep(2000)
    const planning = await measure(() => switchTo(true, 'automatic balancing moves'))
    await switchTo(false, 'automatic balancing gives up')
    windows.planning.push(planning)
    windows.off.push(await measure(() => sleep(planning.ms)))
    for (const cells of summarize(windows)) console.log(formatLine(cells))
  }
  const header = ['Balancing', 'Round', 'Longest pause', 'In CPU time', 'Heartbeats: median', 'p99', 'Slowest']
  const method = `${describeRounds(rounds)} with ${brokers} brokers and ${partitions.toLocaleString('en')} partitions`
  publish(null, formatCells(header, summarize(windows)), method)
  process.exit()
}

function summarize(windows: Readonly<Record<string, readonly Window[]>>): Cells[] {
  return Object.entries(windows).map(([name, all]) => {
    const latencies = ascending(all.flatMap(one => one.latencies))
    const of = (read: (one: Window) => number) => median(all.map(read))
    const times = [
      of(one => one.longestMs),
      of(one => one.longestCpuMs),
      median(latencies),
      latencies[Math.floor(0.99 * latencies.length)]!,
      of(one => Math.max(...one.latencies)),
    ]
    return [name, `${(of(one => one.ms) / 1000).toFixed(1)} s`, ...times.map(ms => `${ms.toFixed(1)} ms`)]
  })
}

async function startController(address: string): Promise<ChildProcess> {
  const options = {
    'process.roles': 'controller',
    'node.id': '1000000',
    'controller.quorum.voters': `1000000@${address}`,
    listeners: `CONTROLLER://${address}`,
    'controller.listener.names': 'CONTROLLER',
    'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
    'log.dirs': join(temporaryFolder(), 'data'),
    'auto.balance.check.interval.ms': '200',
  }
  const child = fork(new URL('controller-process.js', import.meta.url), [CLUSTER_ID, JSON.stringify(options)])
  child.on('exit', () => assert.fail('the controller has ended'))
  child.on('message', message => assert.doesNotMatch(String(message), /cannot read|failed|is fenced/))
  const isActive = (message: unknown) => message === 'this node is the active controller'
  await Promise.all([messageOf(child, message => message === 'started'), messageOf(child, isActive)])
  return child
}

async function messageOf(child: ChildProcess, isWanted: (message: unknown) => boolean): Promise<unknown> {
  for await (const [message] of on(child, 'message')) if (isWanted(message)) return message
  return null
}

/** The pauses since the last call. */
function pausesOf(controller: ChildProcess): Promise<Pauses> {
  controller.send('pauses')
  return messageOf(controller, message => typeof message === 'object') as Promise<Pauses>
}

/** Spreads partitions from 1 MiB to 1 GiB over all brokers but the last. */
async function populate(address: string, brokers: number, partitions: number, onLatency: (ms: number) => void) {
  const random = new SeededRandom(1)
  const topics = Array.from({ length: Math.floor(partitions / TOPIC_PARTITIONS) }, (_, topic) => {
    const assignments = Array.from({ length: TOPIC_PARTITIONS }, (_, partitionIndex) => {
      const brokerIds = [0, 1, 2].map(at => ((topic * TOPIC_PARTITIONS + partitionIndex + at) % (brokers - 1)) + 1)
      return { partitionIndex, brokerIds, partitionSize: Math.round(2 ** (20 + 10 * random.next())) }
    })
    return { name: `topic-${topic}`, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }
  })
  for (let id = 1; id <= brokers; id++) {
    const hosted: Hosted = topics.map(({ name, assignments }) => {
      const own = assignments.filter(({ brokerIds }) => brokerIds.includes(id))
      return { name, partitions: own.map(one => ({ ...one, offsetLag: 0, isFutureKey: false })) }
    })
    await startStandIn(id, address, hosted, onLatency)
  }
  for (const some of batches(topics, 20)) {
    const response = await askAddress(address, CreateTopics, { topics: some, timeoutMs: 60_000 })
    assert.ok(response.topics.every(({ errorCode }) => errorCode === ErrorCode.NONE))
  }
}
