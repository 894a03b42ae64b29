import assert from 'node:assert/strict'
import { check, type SuiteContext } from '../../../harness/checks.js'
import { runOrThrow } from '../../../harness/process.js'
import { moveLeaders } from '../../mixed/leaders.js'
import type { MixedCluster } from '../../mixed/mixed-cluster.js'
import { withoutNode } from '../../three-nodes.js'
import { Time } from '../script/topic.js'
import { CLIENTS, installReaders, Reader } from './readers.js'
import type { Site } from './site.js'
import { type Latencies, LOCAL_RETENTION_BYTES, MIB, TieredTopic } from './tiered-topic.js'
import { RECORD_BYTES, Writer } from './writer.js'

const PARTITIONS = 3
/** Each partition has at least this many records only in the store before the first failure. */
const REMOTE_RECORDS = Math.ceil((10 * LOCAL_RETENTION_BYTES) / RECORD_BYTES)
const FIRST_RECORDS = Math.ceil(1.2 * PARTITIONS * REMOTE_RECORDS)
const CALM_MS = 4000
/** The store first hangs and then resets connections, each for this long. */
const HALF_OUTAGE_MS = 30_000
/** Far above the delays of a busy machine, and far below the time limit of a call to the store. */
const LATENCY_MS_MAX = 3000

interface Scene extends Site {
  readonly topic: TieredTopic
  readonly writer: Writer
  readonly readers: readonly Reader[]
}

/**
 * Three clients read a topic from its start while nodes and the store fail, and a fourth one keeps writing. The short
 * form has one failure: a node loses its disk.
 */
export async function failureChecks(context: SuiteContext, site: Site, isShort: boolean): Promise<void> {
  const { cluster, bucket } = site
  const starts = await installReaders()
  const topic = await TieredTopic.create(cluster, 'history', PARTITIONS)
  const writer = new Writer(cluster.allAddresses, topic.name, FIRST_RECORDS)
  const readers: Reader[] = []
  const scene = { ...site, topic, writer, readers }
  try {
    await check(context, 'a topic grows to ten times its local retention', () => topic.untilTiered(REMOTE_RECORDS))
    for (const client of CLIENTS) {
      readers.push(new Reader(client, starts[client], cluster.allAddresses, topic.name, PARTITIONS))
    }
    if (!isShort) {
      await check(context, 'clients read remote records while each node is killed', () => killNodes(scene))
      await check(context, 'produce and local reads go on while the store is down for a minute', () => outage(scene))
    }
    await check(context, 'the clients continue, and the disks shrink again', async () => {
      await Promise.all(readers.map(reader => reader.readUntil(FIRST_RECORDS)))
      await topic.untilTiered(REMOTE_RECORDS)
    })
    await check(context, 'a replaced node copies only the local part', () => replaceNode(scene))
    await check(context, 'each client has read each record once and in order', () => readToEnd(scene))
    await check(context, 'the replaced node serves all records', () => readAgain(scene))
  } finally {
    writer.kill()
    await Promise.all(readers.map(reader => reader.stop()))
  }
  await check(context, 'the objects of the topic go when it is deleted', async () => {
    await topic.delete()
    await bucket.untilEmpty()
  })
}

/** Lets each node lead one partition. */
function spreadLeaders(cluster: MixedCluster, topic: TieredTopic): Promise<void> {
  let id = 1
  return moveLeaders(cluster, [topic.name], () => id++)
}

async function killNodes({ cluster, topic, readers }: Scene): Promise<void> {
  const step = Math.floor(FIRST_RECORDS / 12)
  for (const id of [1, 2, 3]) {
    await Promise.all(readers.map(reader => reader.readUntil((2 * id - 1) * step)))
    await spreadLeaders(cluster, topic)
    for (const reader of readers) reader.allow(2 * id * step)
    await withoutNode(cluster, id, async () => {
      await Promise.all(readers.map(reader => reader.readUntil(2 * id * step)))
      await Promise.all(topic.partitions.map(partition => topic.leaderOf(partition)))
    })
    await cluster.untilInSync([topic.name], 3)
  }
}

async function outage({ cluster, proxy, topic, readers }: Scene): Promise<void> {
  printLatencies('calm', await topic.probe(CALM_MS))
  try {
    proxy.cutOff('hang')
    for (const reader of readers) reader.allow(FIRST_RECORDS)
    const hanging = await topic.probe(HALF_OUTAGE_MS)
    // A node starts without its store, and has nothing in its cache afterwards.
    const leader = await topic.leaderOf(0)
    await withoutNode(cluster, leader.id, async () => void (await topic.leaderOf(0)))
    await cluster.untilInSync([topic.name], 3)
    await spreadLeaders(cluster, topic)
    proxy.cutOff('reset')
    const refusing = await topic.probe(HALF_OUTAGE_MS)
    printLatencies('the store hangs', hanging)
    printLatencies('the store resets', refusing)
    const slowest = Math.max(...[hanging, refusing].flatMap(({ produce, fetch }) => [produce.at(-1)!, fetch.at(-1)!]))
    assert.ok(slowest < LATENCY_MS_MAX, `a request took ${slowest} ms`)
    for (const reader of readers) {
      reader.assertHealthy()
      const starts = await Promise.all(topic.partitions.map(partition => topic.offset(partition, Time.EARLIEST_LOCAL)))
      const isWaiting = starts.some((start, partition) => reader.values[partition]!.length < start)
      assert.ok(isWaiting, `${reader.client} has not needed the store`)
    }
  } finally {
    proxy.restore()
  }
}

function printLatencies(about: string, latencies: Latencies): void {
  const parts = Object.entries(latencies).map(([name, times]) => {
    const [median, p99, most] = [0.5, 0.99, 1].map(share => times[Math.ceil(share * times.length) - 1]!.toFixed(1))
    return `${name} ${median} / ${p99} / ${most}`
  })
  console.log(`     ${about}: ${parts.join(', ')} ms (median / p99 / max of ${latencies.produce.length})`)
}

async function replaceNode({ cluster, topic }: Scene): Promise<void> {
  // No segment is deleted from now on, so the files of the new node show all that it has copied.
  await topic.set('local.retention.bytes', '-2')
  const node = cluster.node(2)
  await node.kill()
  const starts = await Promise.all(topic.partitions.map(partition => topic.offset(partition, Time.EARLIEST_LOCAL)))
  node.wipe()
  await cluster.format(node)
  await node.start()
  await cluster.untilInSync([topic.name], 3)
  let [copied, total] = [0, 0]
  for (const partition of topic.partitions) {
    const { base } = topic.localSegments(node, partition)[0]!
    assert.ok(base >= starts[partition]!, `partition ${partition} was copied from ${base}, not ${starts[partition]}`)
    copied += topic.localBytes(node, partition)
    total += (await topic.offset(partition, Time.LATEST)) * RECORD_BYTES
  }
  console.log(`     the node has copied ${(copied / MIB).toFixed(1)} of ${(total / MIB).toFixed(1)} MiB`)
  assert.ok(copied < total / 4)
  await moveLeaders(cluster, [topic.name], () => node.id)
}

async function readToEnd({ topic, writer, readers }: Scene): Promise<void> {
  await writer.finish()
  const ends = await Promise.all(topic.partitions.map(partition => topic.offset(partition, Time.LATEST)))
  await Promise.all(readers.map(reader => reader.readUntil(ends.reduce((sum, end) => sum + end))))
  for (const reader of readers) writer.assertComplete(reader.values)
}

async function readAgain({ cluster, topic, writer }: Scene): Promise<void> {
  const values = topic.partitions.map((): string[] => [])
  const onLine = (line: string) => {
    const [partition, value = ''] = line.split(' ')
    values[Number(partition)]!.push(value)
  }
  const args = ['-b', cluster.bootstrap, '-C', '-t', topic.name, '-o', 'beginning', '-e', '-q', '-f', '%p %s\n']
  await runOrThrow('kcat', args, { onLine })
  writer.assertComplete(values)
}
