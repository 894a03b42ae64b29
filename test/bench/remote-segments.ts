import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { batches } from '#src/base/lists.js'
import { poll } from '#src/base/retry.js'
import { createBroker } from '#src/broker/create-broker.js'
import { embeddedProfile } from '#src/config/profiles.js'
import { singleNodeOptions } from '#src/config/single-node.js'
import { silentLogger } from '#src/runtime/logger.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { embeddedPorts } from '#src/testing/node-ports.js'
import type { MetadataTopic } from '#src/tiered/metadata/metadata-topic.js'
import type { SegmentRecord } from '#src/tiered/metadata/records.js'
import { SegmentState } from '#src/tiered/remote-segment.js'
import { idOf } from '#src/tiered/tasks/replica-view.js'
import { ProducerState } from '#storage/producers/producer-state.js'
import { encodeSnapshot } from '#storage/producers/snapshot.js'
import { number, text } from '../harness/flags.js'
import { validConfig } from '../src/config/recorded.js'
import { segmentOf } from '../src/tiered/segments.js'
import { liveMemory } from '../support/heap.js'
import { SeededRandom } from '../support/random.js'
import { atEnd } from '../support/system/at-end.js'
import { formatCells } from './cells.js'
import { readFlags } from './flags.js'
import { describeRounds, publish } from './page.js'
import { Figures } from './table.js'

const ABOUT = `Starts a node whose one tiered partition has many remote segments. Figures are medians of alternating runs.`

const FLAGS = {
  segments: text('N,...', 'the numbers of segments', '0,10000,100000'),
  rounds: number('the number of rounds', 5),
  measure: text('FOLDER', 'only measure one start with these files; each round does this'),
}
const RECORDS_PER_SEGMENT = 1000
const WAIT_MS = 120_000

interface Start {
  readonly readyMs: number
  readonly loadedMs: number
  readonly heapMib: number
}

export async function remoteSegmentsBench(args: readonly string[]): Promise<void> {
  const { values } = readFlags('remote-segments', ABOUT, FLAGS, args)
  if (values.measure !== undefined) return void console.log(JSON.stringify(await measure(values.measure)))
  const directory = makeTemporaryDirectory()
  await using _directory = atEnd(() => directory.remove())
  const counts = values.segments.split(',')
  const { rounds } = values
  for (const count of counts) await prepare(join(directory.path, count), Number(count))
  const main = fileURLToPath(new URL('main.js', import.meta.url))
  const figures = new Figures()
  for (let round = 0; round < rounds; round++) {
    for (const count of counts) {
      const command = ['--expose-gc', main, 'remote-segments', '--measure', join(directory.path, count)]
      const start: Start = JSON.parse(execFileSync(process.execPath, command, { encoding: 'utf8' }))
      for (const [figure, value] of Object.entries(start)) figures.add(figure, count, value)
    }
  }
  const rows = counts.map(count => {
    const of = (key: keyof Start) => figures.median(key, count).toFixed(0)
    return [Number(count).toLocaleString('en'), `${of('readyMs')} ms`, `${of('loadedMs')} ms`, `${of('heapMib')} MiB`]
  })
  const header = ['Remote segments', 'Serves local records after', 'Serves remote records after', 'Heap']
  publish(null, formatCells(header, rows), describeRounds(rounds))
}

async function startNode(path: string) {
  const options = { 'remote.log.storage.system.enable': 'true', 'remote.log.storage.url': join(path, 'bucket') }
  const listeners = 'PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0'
  const profile = { ...embeddedProfile, listeners, 'log.dirs': join(path, 'data') }
  const config = validConfig(singleNodeOptions(new Map(Object.entries(options)), profile))
  const broker = createBroker(config, { ...embeddedPorts(true), logger: silentLogger })
  await broker.start()
  const { replicas, tier } = broker.parts!.broker!
  const catalog = tier!.catalog as MetadataTopic
  return { broker, replicas, catalog, loaded: async () => assert.ok(await poll(WAIT_MS, 1, () => catalog.isComplete)) }
}

/** The segments are only listed, because a start reads no object. Each record has its own batch, as in real life. */
async function prepare(path: string, count: number): Promise<void> {
  const { broker, replicas, catalog, loaded } = await startNode(path)
  await loaded()
  const configs = Object.entries({ 'remote.storage.enable': 'true', 'retention.ms': '-1' })
  const topic = { name: 'orders', numPartitions: 1, replicationFactor: 1, assignments: [] }
  await broker.callController(CreateTopics, {
    topics: [{ ...topic, configs: configs.map(([name, value]) => ({ name, value })) }],
  })
  await broker.catchUp()
  const partition = replicas.partitionOf('orders', 0)
  const random = new SeededRandom(1)
  const records = Array.from({ length: count }, (_, at): SegmentRecord[] => {
    const start = at * RECORDS_PER_SEGMENT
    const segment = { ...segmentOf(random.uuid(), start, start + RECORDS_PER_SEGMENT - 1), of: idOf(partition) }
    return [
      { type: 'segment', segment },
      { type: 'update', segment: { ...segment, state: SegmentState.COPY_FINISHED } },
    ]
  })
  for (const some of batches(records.flat(), 20)) await Promise.all(some.map(record => catalog.write([record])))
  const offset = count * RECORDS_PER_SEGMENT
  const producerSnapshot = encodeSnapshot(new ProducerState(offset))
  partition.log.restartAt({ offset, logStartOffset: 0, epochs: [[0, 0]], producerSnapshot })
  partition.advanceHighWatermark()
  await broker.stop()
}

async function measure(path: string): Promise<Start> {
  const startedAt = performance.now()
  const { broker, replicas, loaded } = await startNode(path)
  const readyMs = performance.now() - startedAt
  await loaded()
  const loadedMs = performance.now() - startedAt
  const { log } = replicas.partitionOf('orders', 0)
  assert.ok(await poll(WAIT_MS, 1, () => log.highestRemoteOffset === log.logEndOffset - 1))
  const heapMib = liveMemory().heapUsed / 2 ** 20
  await broker.stop()
  return { readyMs, loadedMs, heapMib }
}
