/** Invariants of a partition. A violation is a bug and ends the process. */
import { strict as assert } from 'node:assert'
import type { PartitionLog } from '#storage/log/log.js'
import type { PartitionImage } from '../metadata/image.js'

interface Known {
  readonly name: string
  readonly leaderId: number
  readonly leaderEpoch: number
}

/** Asserts that new metadata has a later leader epoch, or the same epoch with the same leader. */
export function expectSuccession({ name, leaderId, leaderEpoch }: Known, next: PartitionImage): void {
  const isNewEpoch = next.leaderEpoch > leaderEpoch
  if (isNewEpoch || (next.leaderEpoch === leaderEpoch && next.leader === leaderId)) return
  const change = `${name} ${leaderId}@${leaderEpoch} -> ${next.leader}@${next.leaderEpoch}`
  assert(next.leaderEpoch === leaderEpoch, `epochs never decrease: ${change}`)
  assert.fail(`one leader per epoch: ${change}`)
}

/**
 * Checks `log start <= last stable offset <= high watermark <= log end`. This runs for every fetch, so the message is
 * built only after a violation. A log whose disk failed in the middle of a truncation is exempt.
 */
export function expectOrderedOffsets(
  log: Pick<PartitionLog, 'topic' | 'partition' | 'logStartOffset' | 'logEndOffset' | 'failure'>,
  lastStableOffset: number,
  highWatermark: number,
): void {
  const { logStartOffset, logEndOffset } = log
  if (logStartOffset <= lastStableOffset && lastStableOffset <= highWatermark && highWatermark <= logEndOffset) return
  if (log.failure !== null) return
  const committed = `last stable offset ${lastStableOffset}, high watermark ${highWatermark}`
  assert.fail(
    `offsets are in order: ${log.topic}-${log.partition} has start ${logStartOffset}, ${committed}, end ${logEndOffset}`,
  )
}

/** Asserts that a replica is a follower, because a leader must never truncate its log. */
export function expectFollower({ name, isLeader }: { readonly name: string; readonly isLeader: boolean }): void {
  assert(!isLeader, `the high watermark never decreases: the leader of ${name} must not truncate its log`)
}
