/** The only disk of a single node stops for a moment, while producers keep the node busy. */
import assert from 'node:assert/strict'
import { cpSync, rmSync } from 'node:fs'
import { cp } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { connectTo } from '../../support/cluster-client.js'
import type { SlowDisk } from '../../support/slow/disk.js'
import { atEnd } from '../../support/system/at-end.js'
import { eventually } from '../../support/wait.js'
import { observe, prepareBystanders } from './bystanders.js'
import { SETTLE_MS, SlowCluster } from './cluster.js'
import type { Case } from './report.js'
import { batchOf, createTopic, produce, range, readKeys } from './topics.js'

const TOPIC = 'busy'
const STOP_MS = 2500
/** The size of the records of each partition. The last ones are too large for the journal. */
const VALUE_BYTES = [100, 100, 100, 100, 4000, 4000, 4000, 300_000]
const NEEDING_DISK = ['Produce', 'Fetch', 'OffsetCommit']

interface Stopper {
  stop(disk: SlowDisk): Promise<unknown>
  resume(disk: SlowDisk): Promise<unknown>
}

/** Writes to all partitions during `body`, which gets the end of the acknowledged records of each. */
async function whileWriting(cluster: SlowCluster, body: (ends: readonly number[]) => Promise<void>): Promise<void> {
  const ends = VALUE_BYTES.map(() => 0)
  let isOver = false
  const write = async (valueBytes: number, partition: number): Promise<void> => {
    const peer = await connectTo(cluster.nodes[0]!.address)
    using _peer = atEnd(() => peer.close())
    for (; !isOver; await pause(5 + valueBytes / 1000))
      ends[partition] = 1 + (await produce(peer, TOPIC, [partition], batchOf(1, valueBytes)))
  }
  await Promise.all([...VALUE_BYTES.map(write), body(ends).finally(() => (isOver = true))])
}

/** Takes a snapshot of the frozen volume, and starts the node from it. */
async function restartFromSnapshot(cluster: SlowCluster): Promise<void> {
  const node = cluster.nodes[0]!
  const [disk, directory] = [cluster.diskOf(node), node.directories[0]!]
  const snapshot = join(tmpdir(), `ottla-snapshot-${process.pid}`)
  using _snapshot = atEnd(() => rmSync(snapshot, { recursive: true, force: true }))
  let acknowledged: readonly number[] = []
  await whileWriting(cluster, async ends => {
    await pause(1000)
    await disk.freeze()
    await cp(directory, snapshot, { recursive: true })
    acknowledged = [...ends]
    await disk.thaw()
  })

  await node.kill()
  rmSync(directory, { recursive: true })
  cpSync(snapshot, directory, { recursive: true })
  await node.start()
  for (const [partition, end] of acknowledged.entries()) {
    const { length } = await eventually(() => readKeys(cluster, TOPIC, partition), SETTLE_MS)
    assert.ok(length >= end, `the snapshot has ${length} of ${end} acknowledged records of partition ${partition}`)
  }
}

function stops(name: string, { stop, resume }: Stopper): Case['run'] {
  return (subject, runs, report) =>
    SlowCluster.run(subject, { name, size: 1, directories: ['slow'] }, async cluster => {
      const victim = cluster.nodes[0]!
      const disk = cluster.diskOf(victim)
      await prepareBystanders(cluster, 1)
      await createTopic(cluster, { name: TOPIC, replicas: VALUE_BYTES.map(() => [1]) })
      const stopOnce = async (): Promise<void> => {
        await stop(disk)
        await pause(STOP_MS)
        await resume(disk)
      }
      await whileWriting(cluster, async () => {
        for (const _ of range(runs))
          await report.measure(run => observe(cluster, run, { victim, mayWait: NEEDING_DISK }, stopOnce))
      })
      await restartFromSnapshot(cluster)
    })
}

export const frozenLoneNode: Case = {
  name: 'fsfreeze-one',
  about: 'the file system of a single node is frozen for 2.5 s; later the node starts from a snapshot',
  runs: 3,
  run: stops('fsfreeze-one', { stop: disk => disk.freeze(), resume: disk => disk.thaw() }),
}

export const stalledLoneNode: Case = {
  name: 'stall-one',
  about: 'the disk of a single node stalls for 2.5 s; later the node starts from a snapshot',
  runs: 3,
  run: stops('stall-one', { stop: disk => disk.stall(), resume: disk => disk.resume() }),
}
