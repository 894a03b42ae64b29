/**
 * Counter.java runs on the source from the first event to the last, and gives the counts of an undisturbed run. Two
 * backups are made meanwhile. Each is restored, gets the events that came after it, and must reach the same counts.
 *
 *   events ──> counter-by-word-repartition ──> the store "totals", with its changelog ──> counts
 */

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { readCommitted } from '../../support/transactional-producer.js'
import { eventually } from '../../support/wait.js'
import { compatDirectory } from '../broker.js'
import { compileJava, kafkaClasspath, startJava } from '../java.js'
import type { Drill } from './drill.js'
import { PartitionClient, SETTLE_MS } from './partition-client.js'

const PARTITIONS = [0, 1, 2]
const REPARTITION = 'counter-by-word-repartition'
const WORDS = 101
const EVENTS_PER_BATCH = 20
const EVENT_BYTES = 1000
const INTERVAL_MS = 50
/** These topics keep the backup busy. Their names are sorted before and after those of the application. */
const BALLAST = ['archive', 'warehouse']
/** For each partition and backup. In all, that is more than a backup holds in memory, so it must wait for the store. */
const BALLAST_BATCHES = 640
/** Gives batches of exactly 64 KiB, which leave too little room for the repartition topic in a fetch response. */
const BALLAST_VALUE_BYTES = 64 * 1024 - 72
const STORE_LATENCY_MS = 600
const PURGES_MIN = 3

type Counts = Record<string, number>

export async function streamsApplication(drill: Drill): Promise<void> {
  const { cluster } = drill
  const files = [join(compatDirectory, 'backup', 'Counter.java')]
  const classpath = await compileJava('backup', files, await kafkaClasspath())
  const startCounter = (bootstrap: string): Disposable => {
    const emptyState = mkdtempSync(join(cluster.folder, 'state-'))
    const program = startJava('backup-counter', classpath, ['Counter', bootstrap, emptyState])
    return { [Symbol.dispose]: () => program.kill() }
  }
  await cluster.startAll()
  await drill.createTopics(`events counts --partitions ${PARTITIONS.length}`)
  await drill.createTopics(`${BALLAST.join(' ')} --partitions ${PARTITIONS.length} --replication-factor 1`)
  const backups = new Map<string, string>()
  let [end, undisturbed]: [number, Counts] = [0, {}]
  await drill.step('two backups through a slow store have status 0, while the application purges', async () => {
    using _counter = startCounter(cluster.allAddresses)
    using client = new PartitionClient(cluster.allAddresses)
    end = await underLoad(client, async () => {
      await eventually(async () => assert.ok((await client.offset(REPARTITION, 0, 'start')) > 0), SETTLE_MS)
      for (const kind of ['first', 'incremental']) backups.set(kind, await backUpSlowly(drill, client))
    })
    undisturbed = await finalCounts(cluster.allAddresses, end)
  })
  await Promise.all(cluster.nodes.map(node => node.kill()))
  for (const [kind, id] of backups) {
    await drill.check(`continued from the ${kind} backup, it has the counts of the undisturbed run`, () =>
      drill.withRestored(`${drill.url('slow')} --backup ${id}`, async address => {
        using client = new PartitionClient(address)
        const counted = total(await readCounts(address))
        drill.note(`${counted} of ${total(undisturbed)} events were counted at the time of backup ${id}`)
        assert.ok(counted > 0 && counted < total(undisturbed))
        using _counter = startCounter(address)
        for (const at of PARTITIONS) await writeEvents(client, at, await client.offset('events', at, 'end'), end)
        assert.deepEqual(await finalCounts(address, end), undisturbed)
      }),
    )
  }
}

/** Writes events during `body`. Resolves with the end offset, which is the same in all partitions. */
async function underLoad(client: PartitionClient, body: () => Promise<void>): Promise<number> {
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
async function writeEvents(client: PartitionClient, partition: number, start: number, end: number): Promise<void> {
  for (let offset = start; offset < end; offset += EVENTS_PER_BATCH) {
    const words = Array.from({ length: EVENTS_PER_BATCH }, (_, at) => `w${((offset + at) ** 2 + partition) % WORDS}`)
    const records = words.map(word => ({ key: null, value: Buffer.from(word.padEnd(EVENT_BYTES)) }))
    assert.equal(await client.produce('events', partition, records), offset)
  }
}

/** Resolves with the id of the backup. */
async function backUpSlowly(drill: Drill, client: PartitionClient): Promise<string> {
  const records = [{ key: null, value: randomBytes(BALLAST_VALUE_BYTES) }]
  for (let count = 0; count < BALLAST_BATCHES; count++) {
    for (const topic of BALLAST) await Promise.all(PARTITIONS.map(at => client.produce(topic, at, records)))
  }
  // The log start offset is sampled during uploads, so these purges have happened while the backup was copying.
  const starts: Promise<number>[] = []
  let uploaded = 0
  drill.proxy.latencyMs = STORE_LATENCY_MS
  drill.proxy.onUpload = bytes => {
    uploaded += bytes
    if (uploaded > starts.length * 4_000_000) starts.push(client.offset(REPARTITION, 0, 'start'))
  }
  const { id, hasExactOffsets } = JSON.parse(await drill.ottla(`backup ${drill.url('slow', drill.proxy.port)} --json`))
  const purges = new Set(await Promise.all(starts)).size - 1
  drill.note(`at least ${purges} purges of the repartition topic during backup ${id}`)
  assert.ok(purges >= PURGES_MIN, 'too few purges')
  assert.ok(hasExactOffsets)
  return id
}

/** Waits until all events before the offset `end` are counted. */
function finalCounts(bootstrap: string, end: number): Promise<Counts> {
  const read = async () => {
    const counts = await readCounts(bootstrap)
    const events = end * PARTITIONS.length
    assert.equal(total(counts), events, `${total(counts)} of ${events} events have reached the output`)
    return counts
  }
  return eventually(read, SETTLE_MS, 3000)
}

/** Throws unless the output has the counts 1, 2, 3 … of each word exactly once. */
async function readCounts(bootstrap: string): Promise<Counts> {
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

function total(counts: Counts): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0)
}
