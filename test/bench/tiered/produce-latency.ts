import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { LATEST_TIERED } from '#src/kafka-client/leader-requests.js'
import { ottla, type Running, removeDirectory } from '../brokers.js'
import { formatCells } from '../cells.js'
import { describeRounds, publish } from '../page.js'
import { Figures } from '../table.js'
import { fill, type LoadResult, runLoad } from '../works.js'
import {
  ARCHIVE,
  createTopic,
  MIB,
  offsetOf,
  startWithArchive,
  TIERED_TOPIC,
  type TieredBench,
} from './tiered-broker.js'

/** 1,000 batches of 16 KiB per second fill a segment each second. */
const PRODUCER = ['paced', '--rate', '1000', '--batch', '16384', '--record', '1024']
const SEGMENT = { 'segment.bytes': String(16 * MIB) }
const SECONDS = 3
/** A consumer that catches up three times as fast as the producer writes, and one that takes all that it gets. */
const CONSUMERS = { 'a consumer at 50 MiB/s': ['--mib-rate', '50'], 'a consumer without a limit': [] }
const LOCAL = 'local'
const QUANTILES = { p50: 'p50_ms', p99: 'p99_ms' } as const

/**
 * The same producer writes to a topic that is not tiered while nothing else happens, and to a tiered topic while its
 * segments are uploaded to a folder in memory and a consumer reads remote records. For comparison, it writes to the
 * first topic while the consumer reads local records.
 */
export async function produceLatency(bench: TieredBench): Promise<void> {
  const home = join(bench.folder, 'produce')
  // A real store is not on the disk of the logs, where its syncs would delay the appends.
  const store = mkdtempSync('/dev/shm/ottla-bench-')
  process.once('exit', () => removeDirectory(store))
  const broker = await startWithArchive(bench, ottla, 'produce', { 'remote.log.storage.url': store })
  const figures = new Figures()
  const add = (work: string, name: string, result: LoadResult): void => {
    for (const [quantile, key] of Object.entries(QUANTILES)) figures.add(`${work} ${quantile}`, name, result[key])
  }
  try {
    await createTopic(broker, 'calm', { ...SEGMENT, 'retention.bytes': '1' })
    await createTopic(broker, 'busy', { ...SEGMENT, ...TIERED_TOPIC, 'retention.bytes': String(32 * MIB) })
    await createTopic(broker, LOCAL, { 'retention.bytes': '-1' })
    await fill(bench.load, broker, LOCAL, bench.mib)
    await produceTiered(bench, broker, [])
    for (let round = 0; round < bench.rounds; round++) {
      // The last upload of the round before ends during the first second.
      await runLoad(bench.load, broker, 'calm', PRODUCER, 1.5)
      const calm = await runLoad(bench.load, broker, 'calm', PRODUCER, SECONDS)
      for (const [work, pace] of Object.entries(CONSUMERS)) {
        add(work, 'calm', calm)
        add(work, 'local', await produceBeside(bench, broker, 'calm', LOCAL, pace))
        add(work, 'busy', await produceTiered(bench, broker, pace))
      }
    }
  } finally {
    await broker.stop('SIGKILL')
    removeDirectory(home)
  }
  const cell = (work: string, name: string) =>
    Object.keys(QUANTILES)
      .map(quantile => figures.median(`${work} ${quantile}`, name).toFixed(2))
      .join(' / ')
  const rows = Object.keys(CONSUMERS).map(work => [work, ...['calm', 'local', 'busy'].map(name => cell(work, name))])
  const header = ['Latency of the producer, p50 / p99 in ms', 'Alone', 'Local reads', 'Remote reads and uploads']
  publish(null, formatCells(header, rows), `${describeRounds(bench.rounds)} of ${SECONDS} s`)
}

async function produceTiered(bench: TieredBench, broker: Running, pace: readonly string[]) {
  const copiedBefore = await offsetOf(broker, 'busy', LATEST_TIERED)
  const result = await produceBeside(bench, broker, 'busy', ARCHIVE, pace)
  if ((await offsetOf(broker, 'busy', LATEST_TIERED)) <= copiedBefore) throw new Error('no segment was uploaded')
  return result
}

async function produceBeside(bench: TieredBench, broker: Running, to: string, from: string, pace: readonly string[]) {
  const { load, mib } = bench
  const until = performance.now() + 1000 * SECONDS
  const consume = async (): Promise<void> => {
    for (let left = SECONDS; left > 0; left = (until - performance.now()) / 1000) {
      await runLoad(load, broker, from, ['fetch', '--mib', String(mib), ...pace], left)
    }
  }
  const [result] = await Promise.all([runLoad(load, broker, to, PRODUCER, SECONDS), consume()])
  return result
}
