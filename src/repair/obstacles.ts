/** The reasons for which a repair waits, although the records that it needs exist. */

import { lostBytesOf } from '#storage/integrity/lost-files.js'
import { sum } from '../base/lists.js'
import type { Partition } from '../replication/partition/partition.js'

/**
 * - space: the repair would leave too little free space;
 * - disabled: `log.repair.enable` is false;
 * - source: the replica from which the whole log must come cannot supply it now.
 */
type ObstacleKind = 'space' | 'disabled' | 'source'

/** Ends a step of a repair. The message completes the sentence "The repair waits, because …". */
export class Obstacle extends Error {
  override readonly name = 'Obstacle'
  readonly kind: ObstacleKind

  constructor(kind: ObstacleKind, message: string) {
    super(message)
    this.kind = kind
  }
}

const MIB = 1024 * 1024
const RESERVE_SHARE_MAX = 0.1
const RESERVE_BYTES_MAX = 5120 * MIB
const MARGIN_BYTES = 16 * MIB

/**
 * Throws an Obstacle unless the replica's disk can take `bytes` more, and keep a reserve for producers. The reserve is
 * a little more than `bytes`, so that a small repair works on a rather full disk. It is at most a tenth of the disk,
 * and at most 5 GiB.
 */
export async function requireSpace(partition: Partition, bytes: number): Promise<void> {
  if (bytes <= 0) return
  const { totalBytes, usableBytes } = await measureSpace(partition)
  const needed = bytes + Math.min(bytes + MARGIN_BYTES, reserveMaxOf(totalBytes))
  if (usableBytes >= needed) return
  const has = `${partition.directory.path} has ${Math.floor(usableBytes / MIB)} MiB`
  throw new Obstacle('space', `it needs ${Math.ceil(needed / MIB)} MiB of free space, and ${has}`)
}

/** Whether the disk is so empty that a replaced file can be kept as a precaution, without blocking later repairs. */
export async function hasSpareSpace(partition: Partition): Promise<boolean> {
  const { totalBytes, usableBytes } = await measureSpace(partition)
  return usableBytes >= 3 * reserveMaxOf(totalBytes)
}

/**
 * Returns how many bytes all logs in the replica's directory have lost, or 0 if this replica has lost none. A lost file
 * comes back only if all of them fit. Otherwise repairs would use up the space that an operator has freed.
 */
export function countLostBytes({ log, directory }: Partition): number {
  return lostBytesOf(log) === 0 ? 0 : sum([...directory.logs()].map(lostBytesOf))
}

/** Whether less than the largest reserve was free when the disk was last measured. */
export function isNearlyFull({ directory: { io, path } }: Partition): boolean {
  const { totalBytes, usableBytes } = io.disk.space(path)
  return totalBytes > 0 && usableBytes < reserveMaxOf(totalBytes)
}

function reserveMaxOf(totalBytes: number): number {
  return Math.min(totalBytes * RESERVE_SHARE_MAX, RESERVE_BYTES_MAX)
}

async function measureSpace({ directory: { io, path } }: Partition) {
  await io.measureSpace()
  const space = io.disk.space(path)
  // Some file systems report no size.
  return space.totalBytes > 0 ? space : { totalBytes: Infinity, usableBytes: Infinity }
}
