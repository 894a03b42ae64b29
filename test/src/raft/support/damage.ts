import assert from 'node:assert/strict'
import { batchPositions } from '#protocol/records/batch.js'
import { setAsideName } from '#storage/set-aside/entry.js'
import type { SimDisk } from '../../../support/disks/sim-disk.js'
import { Cluster } from './driver-cluster.js'
import {
  directoryPath,
  type NodeOptions,
  partitionPath,
  type RaftNode,
  snapshotsOf,
  staticVoters,
  topicRecord,
} from './rig.js'

export const voters = staticVoters([1, 2, 3])
export const quick = { quickElections: true, electWhenLeaderRefuses: true }
export const topics = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']

/** Starts three voters with several segments and two snapshots each. Their logs start at offset 0. */
export async function filledCluster(options: NodeOptions = {}): Promise<Cluster> {
  const cluster = new Cluster()
  for (const nodeId of [1, 2, 3]) cluster.start(nodeId, { voters, config: quick, segmentBytes: 350, ...options })
  await cluster.clock.advance(100)
  const { driver } = cluster.leader
  for (const node of cluster.nodes.values()) snapshotsOf(node)
  for (const name of topics) {
    driver.append(driver.leader.epoch, [topicRecord(name)])
    await cluster.clock.advance(10)
    if (name === 'b' || name === 'd') await takeSnapshots(cluster)
  }
  return cluster
}

/** Ends the process of a node, and returns its disk. */
export function kill(cluster: Cluster, nodeId: number): SimDisk {
  const node = cluster.kill(nodeId)
  const disk = node.disk.killed()
  node.driver.abandon()
  return disk
}

export async function takeSnapshots(cluster: Cluster): Promise<void> {
  for (const { driver } of cluster.nodes.values()) void driver.takeSnapshot()
  await cluster.clock.advance(10)
}

/** Returns the path of a file of the metadata log. A negative `index` counts from the newest file. */
export function fileOf(disk: SimDisk, suffix: string, index: number): string {
  const names = disk.list(partitionPath).filter(({ name }) => name.endsWith(suffix))
  return `${partitionPath}/${names.at(index)!.name}`
}

/** Changes a file in place, so that open descriptors see the change. */
export function change(disk: SimDisk, path: string, edit: (content: Buffer) => unknown): void {
  const content = Buffer.from(disk.readFile(path))
  edit(content)
  const file = disk.open(path)
  file.writeAt(0, content)
  file.close()
}

/** Returns a function that flips a bit in one batch of a file. */
function flip(suffix: string, fileIndex: number, batchIndex: number, byte: number, bit = 4) {
  return (disk: SimDisk): void =>
    change(disk, fileOf(disk, suffix, fileIndex), content => {
      content[[...batchPositions(content)].at(batchIndex)! + byte]! ^= bit
    })
}

export function cut(disk: SimDisk, path: string, size: (content: Buffer) => number): void {
  const file = disk.open(path)
  file.truncate(size(disk.readFile(path)))
  file.close()
}

export function swap(disk: SimDisk, one: string, other: string): void {
  disk.rename(one, `${one}.x`)
  disk.rename(other, one)
  disk.rename(`${one}.x`, other)
}

export const segmentDamage = {
  'a bit of a record': flip('.log', 1, 1, 70),
  'a bit of the last batch': flip('.log', -1, -1, 70),
  'a bit of a base offset': flip('.log', 1, 1, 6),
  'a bit of the last base offset': flip('.log', -1, -1, 6),
  'a bit of a length': flip('.log', 1, 1, 9),
  'a bit of a magic byte': flip('.log', 1, 1, 16, 2),
  'a bit of a leader epoch': flip('.log', 1, 1, 14),
  'a bit of the first leader epoch': flip('.log', 0, 0, 14),
  'a bit of the last leader epoch': flip('.log', -1, -1, 14),
  'a zeroed block': disk => change(disk, fileOf(disk, '.log', 1), content => content.fill(0, 80, 200)),
  'a cut segment': disk => cut(disk, fileOf(disk, '.log', 1), content => content.length - 5),
  'a lost last batch': disk => cut(disk, fileOf(disk, '.log', -1), content => [...batchPositions(content)].at(-1)!),
  'a deleted segment': disk => disk.remove(fileOf(disk, '.log', 1)),
  'a deleted last segment': disk => disk.remove(fileOf(disk, '.log', -1)),
  'swapped segments': disk => swap(disk, fileOf(disk, '.log', 1), fileOf(disk, '.log', 2)),
} satisfies Record<string, (disk: SimDisk) => void>

export const snapshotDamage = {
  'a bit of a snapshot': flip('.checkpoint', -1, 1, 70),
  'a cut snapshot': disk => cut(disk, fileOf(disk, '.checkpoint', -1), content => [...batchPositions(content)].at(-1)!),
  'a deleted snapshot': disk => disk.remove(fileOf(disk, '.checkpoint', -1)),
} satisfies Record<string, (disk: SimDisk) => void>

export function countLines(node: RaftNode, start: string): number {
  return node.logger.lines.filter(line => line.startsWith(start)).length
}

export function assertRepairedOnce(node: RaftNode): void {
  assert.equal(countLines(node, 'warn found damage in the metadata log'), 1, node.logger.lines.join('\n'))
  assert.equal(countLines(node, 'warn repaired the metadata log'), 1, node.logger.lines.join('\n'))
  assert.equal(node.driver.scrubber.repairCount, 1)
  assert.match(node.driver.scrubber.repairs[0]!.reason, /__cluster_metadata-0/)
  assert.equal(node.driver.scrubber.damage, null)
  assert.equal(node.disk.list(`${directoryPath}/${setAsideName}`).length, 1)
}
