/**
 * Runs the Streams application Counter.java, writes its input and reads its output.
 *
 *   events ──> counter-by-word-repartition ──> the store "totals", with its changelog ──> counts
 */
import assert from 'node:assert/strict'
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { readCommitted } from '../../support/transactional-producer.js'
import { compileClient, startJava } from '../java.js'
import type { PartitionClient } from './partition-client.js'

export const PARTITIONS = [0, 1, 2]
export const REPARTITION = 'counter-by-word-repartition'
const WORDS = 101
const EVENTS_PER_BATCH = 20
const EVENT_BYTES = 1000
const INTERVAL_MS = 50

export type Counts = Record<string, number>

/** Returns a function that starts the application without local state. */
export async function compileCounter(folder: string): Promise<(bootstrap: string) => Disposable> {
  const classpath = await compileClient('backup', 'backup/Counter.java')
  return bootstrap => {
    const program = startJava('counter', classpath, ['Counter', bootstrap, mkdtempSync(join(folder, 'state-'))])
    return { [Symbol.dispose]: () => program.kill() }
  }
}

/** Writes events during `body`. Resolves with the end offset, which is the same in all partitions. */
export async function underLoad(client: PartitionClient, body: () => Promise<void>): Promise<number> {
  let [end, isOver] = [0, false]
  const write = async () => {
    for (; !isOver; end += EVENTS_PER_BATCH) {
      const writes = PARTITIONS.map(partition => writeEvents(client, partition, end, end + EVENTS_PER_BATCH))
      await Promise.all([...writes, setTimeout(INTERVAL_MS)])
    }
  }
  await Promise.all([write(), body().finally(() => (isOver = true))])
  return end
}

/** An event depends only on its partition and offset, so a restored cluster can get the same ones. */
export async function writeEvents(
  client: PartitionClient,
  partition: number,
  start: number,
  end: number,
): Promise<void> {
  for (let offset = start; offset < end; offset += EVENTS_PER_BATCH) {
    const words = Array.from({ length: EVENTS_PER_BATCH }, (_, at) => `w${((offset + at) ** 2 + partition) % WORDS}`)
    const records = words.map(word => ({ key: null, value: Buffer.from(word.padEnd(EVENT_BYTES)) }))
    assert.equal(await client.produceOnce('events', partition, records), offset)
  }
}

/** Throws unless the output has the counts 1, 2, 3 … of each word exactly once. */
export async function readCounts(bootstrap: string): Promise<Counts> {
  const counts: Counts = {}
  for (const partition of PARTITIONS) {
    for (const line of await readCommitted(() => bootstrap.split(','), 'counts', partition)) {
      const word = line.split(' ')[0]!
      counts[word] = (counts[word] ?? 0) + 1
      assert.equal(line, `${word} ${counts[word]}`)
    }
  }
  return counts
}

export function total(counts: Counts): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0)
}
