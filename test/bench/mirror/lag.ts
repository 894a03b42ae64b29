/**
 * Measures the lag without asking the mirror. A sample is the last stable offsets of the source, and its lag is the time
 * until all partitions of the target have reached them.
 */
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { ascending } from '#src/base/lists.js'
import { kafka, OTTLA_MAIN, ottlaOf, readPeakMib } from '../brokers.js'
import { type Cells, formatCells } from '../cells.js'
import { publish } from '../page.js'
import { createTopics } from '../partitions.js'
import { assertRunning, type Child, RECORDS_PER_MIB, readOutput, Setup, STEADY_MIB_PER_SECOND } from './setup.js'

const TOPIC = 'events'
/** Gives the steady rate, with the commit interval of Kafka Streams. */
const TRANSACTIONS = `transactions --producers 4 --txn-rate 10 --batches 17 --seconds 86400 --topic ${TOPIC}`
const INTERVAL_MS = 20
const WARM_SECONDS = 30
const DRAIN_MS_MAX = 60_000
const LOADS = [
  { name: 'no transactions', isTransactional: false, idleTopics: 0 },
  { name: '40 transactions per second', isTransactional: true, idleTopics: 0 },
  { name: 'the same, beside 5,000 idle partitions', isTransactional: true, idleTopics: 500 },
]

/** `isLight` takes one node of Ottla for each side, which leaves a small machine some idle time. */
export async function measureLag(load: string, seconds: number, isLight: boolean): Promise<void> {
  const rows: Cells[] = []
  const source = isLight ? ottlaOf('Ottla', OTTLA_MAIN, kafka.port) : kafka
  for (const { name, isTransactional, idleTopics } of LOADS.filter(one => isLight || one.idleTopics === 0)) {
    await using setup = await Setup.start(load, isLight ? 1 : 3, [TOPIC], source)
    const idle = Array.from({ length: idleTopics }, (_, at) => `${TOPIC}-${at}`)
    if (idleTopics > 0) await createTopics(source.port, idle, 10)
    const mirror = setup.startMirror(`${TOPIC}*`)
    const producer = isTransactional
      ? setup.spawn(load, `${TRANSACTIONS} --port ${setup.source.kind.port}`.split(' '))
      : await setup.startProducer(TOPIC)
    await setup.untilOffsets('source', TOPIC, WARM_SECONDS * STEADY_MIB_PER_SECOND * RECORDS_PER_MIB, producer)
    assertRunning(mirror)
    const [offsets, cpu, begun] = [await setup.countOffsets('source', TOPIC), mirror.cpuSeconds(), performance.now()]
    const [lags, syncMs] = await Promise.all([sampleLags(setup, mirror, seconds), findSlowestSync(setup, seconds)])
    const elapsed = (performance.now() - begun) / 1000
    rows.push([
      name,
      (((await setup.countOffsets('source', TOPIC)) - offsets) / RECORDS_PER_MIB / elapsed).toFixed(1),
      ...[0.5, 0.99, 1].map(share => `${lags[Math.ceil(lags.length * share) - 1]!.toFixed(0)} ms`),
      `${syncMs.toFixed(0)} ms`,
      `${((100 * (mirror.cpuSeconds() - cpu)) / elapsed).toFixed(0)} %`,
      `${readPeakMib(mirror).toFixed(0)} MiB`,
    ])
  }
  const header = ['Load', 'MiB/s', 'Lag, p50', 'p99', 'Highest', 'Slowest sync', 'Share of a core', 'Peak memory']
  publish(null, formatCells(header, rows), `A sample every ${INTERVAL_MS} ms for ${seconds} s`)
}

/** Appends and syncs one byte again and again, to tell a stall of the disk from one of the mirror. */
async function findSlowestSync({ folder }: Setup, seconds: number): Promise<number> {
  await using file = await open(join(folder, 'sync-probe'), 'a')
  let slowestMs = 0
  for (const endMs = performance.now() + seconds * 1000; performance.now() < endMs; await setTimeout(100)) {
    const begun = performance.now()
    await file.write('.')
    await file.datasync()
    slowestMs = Math.max(slowestMs, performance.now() - begun)
  }
  return slowestMs
}

/** Each side has its own loop, so that a target that stalls does not reduce the number of samples. */
async function sampleLags(setup: Setup, mirror: Child, seconds: number): Promise<number[]> {
  const waiting: { readonly timeMs: number; readonly ends: readonly number[] }[] = []
  const lags: number[] = []
  const endMs = performance.now() + seconds * 1000
  const sampleSource = async () => {
    for (; performance.now() < endMs; await setTimeout(INTERVAL_MS)) {
      waiting.push({ timeMs: performance.now(), ends: await setup.readEnds('source', TOPIC) })
    }
  }
  const watchTarget = async () => {
    for (; performance.now() < endMs || waiting.length > 0; await setTimeout(INTERVAL_MS)) {
      assertRunning(mirror)
      if (performance.now() > endMs + DRAIN_MS_MAX)
        throw new Error(`the mirror does not keep up:\n${readOutput(mirror)}`)
      const reached = await setup.readEnds('target', TOPIC)
      while (waiting[0]?.ends.every((end, at) => end <= reached[at]!))
        lags.push(performance.now() - waiting.shift()!.timeMs)
    }
  }
  await Promise.all([sampleSource(), watchTarget()])
  return ascending(lags)
}
