/**
 * Counter.java runs on the source from the first event to the last, and gives the counts of an undisturbed run. Two
 * backups are made meanwhile. Each is restored, gets the events that came after it, and must reach the same counts.
 */

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { eventually } from '../../support/wait.js'
import {
  type Counts,
  compileCounter,
  PARTITIONS,
  REPARTITION,
  readCounts,
  total,
  underLoad,
  writeEvents,
} from './counter.js'
import type { Drill } from './drill.js'
import { PartitionClient, SETTLE_MS } from './partition-client.js'

/** These topics keep the backup busy. Their names are sorted before and after those of the application. */
const BALLAST = ['archive', 'warehouse']
/** For each partition and backup. In all, that is more than a backup holds in memory, so it must wait for the store. */
const BALLAST_BATCHES = 640
/** Gives batches of exactly 64 KiB, which leave too little room for the repartition topic in a fetch response. */
const BALLAST_VALUE_BYTES = 64 * 1024 - 72
const STORE_LATENCY_MS = 600
const PURGES_MIN = 3

export async function streamsApplication(drill: Drill): Promise<void> {
  const { cluster } = drill
  const startCounter = await compileCounter(cluster.folder)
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
