import assert from 'node:assert/strict'
import type { TestNode } from '../../harness/node.js'
import { BULK_PARTITIONS, BULK_TOPIC } from './load.js'
import type { Site } from './site.js'

/** A group without members. Its offsets are committed once, on the earlier version. */
const IDLE_GROUP = 'billing'
const IDLE_OFFSET = 7

/** Restarts a node with this program. Writes must go on while it is down. */
async function restart(site: Site, node: TestNode, program: string): Promise<void> {
  await site.stopSafely(node)
  await site.load.untilWrites()
  node.script = program
  await node.start()
}

/** Gives the program to one node after the other. That version must then serve all that was stored before. */
async function roll(site: Site, program: string): Promise<void> {
  for (const node of site.running) if (node.script !== program) await restart(site, node, program)
  await site.untilInSync()
  await site.load.expectAcknowledged(await site.holders())
  const [{ partitions }] = JSON.parse(await site.ottla('groups', 'describe', IDLE_GROUP, '--json'))
  const offsets = partitions.map(({ offset }: { offset: number }) => offset)
  assert.deepEqual(offsets, new Array(BULK_PARTITIONS).fill(IDLE_OFFSET))
}

export async function upgrade(site: Site): Promise<void> {
  await site.ottla('groups', 'reset-offsets', IDLE_GROUP, '--topic', BULK_TOPIC, '--to', IDLE_OFFSET, '--yes')
  await roll(site, site.program)
}

/** The first node that goes back is the active controller, so it has files of the new version in both roles. */
export async function rollBack(site: Site, earlier: string): Promise<void> {
  await restart(site, await site.cluster.quorumLeader(), earlier)
  await site.untilInSync()
  await site.ottla('cluster', 'elect-leaders')
  await site.load.untilProgress()
  await roll(site, earlier)
}

/** Both versions keep integrity records, so the scrub must start no repair. The suite's last check would see one. */
export async function upgradeAgain(site: Site): Promise<void> {
  await roll(site, site.program)
  await site.ottla('cluster', 'scrub')
}

/** While a node is stopped, its partitions cannot do without another. */
export async function restartWithRefusal(site: Site): Promise<void> {
  const [first, second] = site.running
  await site.stopSafely(first!)
  await site.refused(/in.?sync|majority/i, 'cluster', 'safe-to-stop', second!.id)
  await first!.start()
  await site.stopSafely(second!)
  await second!.start()
}

/** Throws unless exactly these nodes vote, each with the directory that it has now. */
export async function expectVoters(site: Site, ids: readonly number[]): Promise<void> {
  const expected = ids.toSorted().map(id => ({ id, directoryId: site.cluster.node(id).readMeta('directory.id') }))
  assert.deepEqual(await site.voters(), expected)
}
