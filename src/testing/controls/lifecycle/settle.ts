import type { NodeParts } from '../../../broker/node-parts.js'
import type { MetadataImage } from '../../../metadata/image.js'
import { pauseUntil } from '../../../runtime/pause.js'
import type { Clock, Millis } from '../../../runtime/ports.js'

/** How many event loop turns `settle` polls before it uses a timer. Turns are faster, and usually enough. */
const TURNS_MAX = 50
const POLL_MS = 2
/** How long to wait for replication. A follower that takes longer is assumed to be stopped or cut off. */
const REPLICATION_MS_MAX = 1000

export function nextTurn(clock: Clock): Promise<void> {
  return new Promise(resolve => clock.soon(resolve))
}

/** Waits until a condition holds. Returns false if that takes longer than `msMax`. */
export async function settle(clock: Clock, msMax: Millis, holds: () => boolean | Promise<boolean>): Promise<boolean> {
  const deadline = clock.now() + msMax
  for (let turns = 0; !(await holds()); turns++) {
    if (clock.now() >= deadline) return false
    if (turns < TURNS_MAX) await nextTurn(clock)
    else await pauseUntil(clock, clock.now() + POLL_MS)
  }
  return true
}

/** Waits briefly until the high watermark of each replica has reached its current log end offset. */
export async function settleReplication(
  clock: Clock,
  nodes: readonly NodeParts[],
  which: 'leaders' | 'all',
): Promise<void> {
  const ends = nodes
    .flatMap(({ broker }) => [...(broker?.replicas.onlinePartitions() ?? [])])
    .filter(({ isLeader }) => isLeader || which === 'all')
    .map(partition => ({ partition, endOffset: partition.log.logEndOffset }))
  await settle(clock, REPLICATION_MS_MAX, () =>
    ends.every(({ partition, endOffset }) => partition.isRemoved || partition.highWatermark >= endOffset),
  )
}

/** The most recent metadata of these nodes; undefined without nodes. */
export function newestImage(nodes: readonly NodeParts[]): MetadataImage | undefined {
  return nodes.map(node => node.image()).sort((a, b) => b.offset - a.offset)[0]
}
