import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { kafkaClasspath } from './brokers.js'
import { createTopics } from './partitions.js'
import { type Figure, type Measurable, perCpu, rate, runLoad, type Work } from './works.js'

/*
 * Works that resemble real traffic: JSON events with a key, about 270 bytes per record, in batches of the Java client.
 */
export const WIDE_PARTITIONS = 100
/** A pass reads this much data, 2 MiB per partition. It is larger than the caches of the processor. */
const FETCHED_MIB = 200

export const recordsPerCpuSecond: Figure = {
  name: 'per CPU second',
  unit: '1,000 records',
  of: measured => (measured.rec_s * measured.seconds) / measured.cpuSeconds / 1000,
}

/** Writes the batches of `name`, such as `lz4-1000`, next to the load generator, unless they are there. */
export function writeBatches(load: string, name: string): void {
  const folder = dirname(load)
  if (existsSync(join(folder, name))) return
  execFileSync('java', ['-cp', kafkaClasspath(), 'test/bench/EventBatches.java', folder, name], { stdio: 'pipe' })
}

/** A topic that exists is left as it is. */
export async function createWideTopic(load: string, broker: Measurable, topic: string): Promise<void> {
  await createTopics(broker.kind.port, [topic], WIDE_PARTITIONS)
  await runLoad(load, broker, topic, ['ready'], 60)
}

function produce(name: string, batches: string, args: readonly string[], topic = 'bench'): Work {
  return {
    name: `events: ${name}`,
    topic,
    args: ['produce', '--file', batches, ...args],
    figures: [recordsPerCpuSecond],
    async prepare(load, broker) {
      writeBatches(load, batches)
      if (topic !== 'bench') await createWideTopic(load, broker, topic)
    },
  }
}

function batchesOf(codec: string, records: number): Work {
  const name = `${codec === 'none' ? 'uncompressed' : codec}, batches of ${records.toLocaleString('en')}`
  return produce(name, `${codec}-${records}`, ['--depth', '4'])
}

const wideFetch: Work = {
  name: `events: fetch ${WIDE_PARTITIONS} partitions, 256 KiB each`,
  topic: 'wide-fill',
  args: ['catch-up', '--fetch-max', String(256 * 1024), '--mib', String(FETCHED_MIB - WIDE_PARTITIONS / 4)],
  figures: [perCpu, rate],
  async prepare(load, broker) {
    writeBatches(load, 'none-60')
    await createWideTopic(load, broker, this.topic)
    const args = ['produce', '--file', 'none-60', '--spread', String(WIDE_PARTITIONS), '--depth', '1']
    await runLoad(load, broker, this.topic, [...args, '--mib', String(FETCHED_MIB)], 120)
  },
}

/** One broker, acks=1. */
export const EVENT_WORKS: readonly Work[] = [
  ...['lz4', 'snappy', 'zstd', 'gzip'].map(codec => batchesOf(codec, 1000)),
  ...['none', 'lz4', 'zstd'].map(codec => batchesOf(codec, 60)),
  produce(
    `${WIDE_PARTITIONS} partitions per request, 4 records each`,
    'none-4',
    ['--spread', String(WIDE_PARTITIONS)],
    'wide',
  ),
  produce('100 producers, one record per request', 'none-1', ['--conns', '100', '--depth', '1'], 'wide'),
  wideFetch,
]

function generated(name: string, args: string): Work {
  return {
    name,
    topic: 'wide',
    args: `produce --record 260 ${args}`.split(' '),
    figures: [recordsPerCpuSecond],
    prepare: (load, broker) => createWideTopic(load, broker, 'wide'),
  }
}

/** Two of these works with generated records of the same size, so that they need no Java. */
export const GENERATED_WORKS: readonly Work[] = [
  generated(`${WIDE_PARTITIONS} partitions per request, 4 records each`, `--batch 1200 --spread ${WIDE_PARTITIONS}`),
  generated('100 producers, one record per request', '--batch 1 --conns 100 --depth 1'),
]
