import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { EXACT_TOPIC } from '../../chaos/scene.js'
import type { TestNode } from '../../harness/node.js'
import { BULK_TOPIC } from './load.js'
import { isMoving, partitionsOf } from './metadata-log.js'
import { copiesSince, expectThrottled, RunningCommand } from './moves.js'
import type { Site } from './site.js'
import { rackViolations, replicasOn } from './spread.js'

const SLOW_KIB = 400

async function replicasOf(site: Site, topic: string): Promise<(readonly number[])[]> {
  return (await site.metadata()).image.topics.byName(topic)!.partitions.map(({ replicas }) => replicas)
}

/** Changes the topic that gets the most writes. */
export async function changeFactor(site: Site): Promise<void> {
  const alter = ['topics', 'alter', EXACT_TOPIC, '--yes', '--replication-factor']
  await site.refused(/min\.insync\.replicas/, ...alter, 1)
  for (const factor of [4, 2, 3]) {
    await site.ottla(...alter, factor)
    assert.deepEqual(new Set((await replicasOf(site, EXACT_TOPIC)).map(({ length }) => length)), new Set([factor]))
    assert.deepEqual(await rackViolations(site), [])
  }
}

/** Writes Kafka's file for moves that give each partition a new leader, on the second disk of a node in the same rack. */
async function reassignment(site: Site, topic: string, numbers: readonly number[]) {
  const { image } = await site.metadata()
  const rackOf = (id: number) => image.cluster.broker(id)!.rack
  const partitions = numbers.map(partition => {
    const current = image.topics.partition(topic, partition)!.replicas
    const node = site.running.find(({ id }) => !current.includes(id))!
    const replaced = current.find(id => rackOf(id) === rackOf(node.id))
    const replicas = [node.id, ...current.filter(id => id !== replaced)]
    return { topic, partition, replicas, log_dirs: [node.directories[1]!, 'any', 'any'] }
  })
  const file = join(site.cluster.folder, 'reassignment.json')
  writeFileSync(file, JSON.stringify({ version: 1, partitions }))
  return { file, partitions }
}

export async function reassign(site: Site): Promise<void> {
  const { file, partitions } = await reassignment(site, EXACT_TOPIC, [0, 1, 2])
  await site.ottla('cluster', 'reassign', file, '--yes')
  const now = await replicasOf(site, EXACT_TOPIC)
  for (const { topic, partition, replicas, log_dirs } of partitions) {
    assert.deepEqual(now[partition], replicas)
    const stored = (await replicasOn(site.cluster.node(replicas[0]!))).filter(
      one => one.name === `${topic}-${partition}`,
    )
    assert.deepEqual(
      stored.map(({ directory }) => directory),
      [log_dirs[0]],
    )
  }
}

/** Moves one of the largest partitions far more slowly than even a busy machine could. */
export async function reassignSlowly(site: Site): Promise<string> {
  const { end } = await site.metadata()
  const { file } = await reassignment(site, BULK_TOPIC, [3])
  await site.ottla('cluster', 'reassign', file, '--yes', '--throttle', SLOW_KIB * 1024)
  const rate = expectThrottled(copiesSince(await site.metadata(), end), SLOW_KIB * 1024)
  return `${Math.round(rate / 1024)} of ${SLOW_KIB} KiB/s`
}

export async function moveBetweenDisks(site: Site, node: TestNode): Promise<void> {
  const disk = node.directories[1]!
  const elsewhere = async () => {
    const replicas = (await replicasOn(node)).filter(({ name }) => /^(bulk|exact)-/.test(name))
    return replicas.filter(({ directory, isFuture }) => directory !== disk || isFuture)
  }
  assert.notDeepEqual(await elsewhere(), [])
  await site.ottla('cluster', 'move', BULK_TOPIC, EXACT_TOPIC, '--node', node.id, '--to-dir', disk, '--yes')
  assert.deepEqual(await elsewhere(), [])
}

/** Cancels moves that a killed command has left, and that would take an hour. */
export async function cancel(site: Site): Promise<void> {
  const before = await replicasOf(site, BULK_TOPIC)
  // These are the largest partitions.
  const { file, partitions } = await reassignment(site, BULK_TOPIC, [3, 7, 13])
  const command = new RunningCommand(site, ['cluster', 'reassign', file, '--yes', '--throttle', 1024])
  await command.until(({ image }) => partitionsOf(image).filter(isMoving).length === partitions.length)
  await command.signal('SIGKILL')
  await site.ottla('cluster', 'cancel', '--yes')
  // The controller does not remember the order of the old replicas.
  const sorted = (lists: readonly (readonly number[])[]) => lists.map(list => list.toSorted())
  assert.deepEqual(sorted(await replicasOf(site, BULK_TOPIC)), sorted(before))
}
