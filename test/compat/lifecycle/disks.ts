import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import type { TestNode } from '../../harness/node.js'
import { runOrThrow } from '../../harness/process.js'
import { balance } from './balance.js'
import type { Site } from './site.js'
import { replicasOn } from './spread.js'
import { expectVoters } from './upgrade.js'

async function replicasIn(node: TestNode, directory: string): Promise<string[]> {
  return (await replicasOn(node)).filter(replica => replica.directory === directory).map(({ name }) => name)
}

export async function replaceDisk(site: Site, node: TestNode): Promise<void> {
  const disk = node.directories[1]!
  assert.notDeepEqual(await replicasIn(node, disk), [])
  await site.ottla('cluster', 'drain', node.id, '--dir', disk, '--yes')
  assert.deepEqual(await replicasIn(node, disk), [])
  await site.stopSafely(node)
  rmSync(disk, { recursive: true })
  await node.start()
  await site.untilInSync()
  await site.ottla('cluster', 'uncordon', node.id, '--dir', disk, '--yes')
  await balance(site)
  assert.notDeepEqual(await replicasIn(node, disk), [])
}

/** The node crashes, and returns with an empty disk in place of one with replicas. */
export async function loseDisk(site: Site, node: TestNode): Promise<void> {
  const disk = node.directories[1]!
  assert.notDeepEqual(await replicasIn(node, disk), [])
  await node.kill()
  rmSync(disk, { recursive: true })
  // No disk is mounted there, so the node does not format the folder by itself.
  await runOrThrow(process.execPath, [site.program, 'format', node.file, '--ignore-formatted'])
  await node.start()
}

/** The same for the disk with the metadata log of the active controller. */
async function loseMetadataDisk(site: Site, node: TestNode, formatFlags: readonly string[]): Promise<void> {
  const clusterId = node.readMeta('cluster.id')
  await node.kill()
  rmSync(node.data, { recursive: true })
  const flags = ['--cluster-id', clusterId, '--ignore-formatted', ...formatFlags]
  await runOrThrow(process.execPath, [site.program, 'format', node.file, ...flags])
  await node.start()
}

/** A voter of a static quorum votes again by itself. */
export async function loseStaticVoter(site: Site): Promise<void> {
  await loseMetadataDisk(site, await site.cluster.quorumLeader(), [])
}

/** A dynamic quorum knows the directory of each voter, so the new disk must be added. */
export async function loseDynamicVoter(site: Site): Promise<void> {
  const voters = (await site.voters()).map(({ id }) => id)
  const node = await site.cluster.quorumLeader()
  const servers = voters.map(id => site.cluster.node(id).controllerAddress).join()
  node.configure({ 'controller.quorum.voters': undefined, 'controller.quorum.bootstrap.servers': servers })
  await loseMetadataDisk(site, node, ['--no-initial-controllers'])
  await site.ottla('cluster', 'add-voter', node.id, '--yes')
  await expectVoters(site, voters)
}
