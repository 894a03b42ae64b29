import assert from 'node:assert/strict'
import type { TestNode } from '../../harness/node.js'
import type { Site } from './site.js'

/** Restarts a node, with another version if one is given. */
async function restart(site: Site, node: TestNode, program?: string): Promise<void> {
  await site.stopSafely(node)
  if (program !== undefined) node.script = program
  await node.start()
}

export async function upgrade(site: Site): Promise<void> {
  for (const node of site.running) await restart(site, node, site.program)
}

/** The node that goes back is the active controller, so it has files of the new version in both roles. */
export async function rollBackAndForward(site: Site, earlier: string): Promise<void> {
  const node = await site.cluster.quorumLeader()
  await restart(site, node, earlier)
  await site.untilInSync()
  await site.ottla('cluster', 'elect-leaders')
  await site.load.untilProgress()
  await restart(site, node, site.program)
}

/** While a node is stopped, its partitions cannot do without another. */
export async function restartWithRefusal(site: Site): Promise<void> {
  const [first, second] = site.running
  await site.stopSafely(first!)
  await site.refused(/in.?sync|majority/i, 'cluster', 'safe-to-stop', second!.id)
  await first!.start()
  await restart(site, second!)
}

/** Throws unless exactly these nodes vote, each with the directory that it has now. */
export async function expectVoters(site: Site, ids: readonly number[]): Promise<void> {
  const expected = ids.toSorted().map(id => ({ id, directoryId: site.cluster.node(id).readMeta('directory.id') }))
  assert.deepEqual(await site.voters(), expected)
}
