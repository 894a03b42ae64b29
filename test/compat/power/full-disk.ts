/** The journal must leave a nearly full disk to the records, and a start must work if only the journal can be freed. */
import assert from 'node:assert/strict'
import { existsSync, statfsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { SmallDisk } from '../../chaos/small-disk.js'
import { type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { TestNode } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { QuietPartitions } from '../../support/clients/quiet-partitions.js'
import type { Setting } from './site.js'

const MIB = 1024 * 1024
const PARTITIONS = 200

async function startOnSmallDisk(context: SuiteContext, { programs }: Setting) {
  const folder = temporaryFolder(context, 'power')
  const disk = SmallDisk.mount(join(folder, 'disk')) ?? assert.fail('cannot mount a tmpfs')
  context.defer(() => disk.unmount())
  const node = new TestNode({ folder, data: join(disk.path, 'data'), port: await freePort(2), programs })
  context.defer(() => node.kill())
  node.configure(node.placeIn([node]))
  await node.format('MkU3OEVBNTcwNTJENDM2Qk')
  await node.start()
  const topic = await QuietPartitions.create(node.address, 'orders', PARTITIONS)
  return { disk, node, topic, journal: join(node.data, 'journal') }
}

export async function leaveSpace(context: SuiteContext, setting: Setting): Promise<string> {
  const { disk, topic } = await startOnSmallDisk(context, setting)
  disk.fill(40 * 1024)
  await topic.writeEach(15 * PARTITIONS, 100)
  const { bavail, bsize } = statfsSync(disk.path)
  const left = `${((bavail * bsize) / MIB).toFixed(1)} of 40 MiB are left`
  assert(bavail * bsize >= 34 * MIB, left)
  await topic.verify()
  return left
}

export async function replayWithoutSpace(context: SuiteContext, setting: Setting): Promise<string> {
  const { disk, node, topic, journal } = await startOnSmallDisk(context, setting)
  await topic.writeEach(8 * PARTITIONS, 100)
  await node.kill()
  const { size } = statSync(journal)
  disk.fill(0)
  await node.start()
  await topic.verify()
  assert(!existsSync(journal), 'the node has made a new journal on a full disk')
  return `the journal had ${(size / MIB).toFixed(1)} MiB`
}
