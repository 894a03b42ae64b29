/**
 * Invariants of a partition and its fetcher. A violation is a bug and ends the process. Most of these checks run for
 * each append or fetch, so a message is built only after a violation.
 */
import { strict as assert } from 'node:assert'
import type { PartitionLog } from '#storage/log/log.js'
import type { PartitionImage } from '../metadata/image.js'

interface Known {
  readonly name: string
  readonly leaderId: number
  readonly leaderEpoch: number
}

interface Epochs {
  readonly leaderEpoch: number
  readonly partitionEpoch: number
}

/** Asserts that new metadata has a later leader epoch, or the same epoch with the same leader. */
export function expectSuccession({ name, leaderId, leaderEpoch }: Known, next: PartitionImage): void {
  const isNewEpoch = next.leaderEpoch > leaderEpoch
  if (isNewEpoch || (next.leaderEpoch === leaderEpoch && next.leader === leaderId)) return
  const change = `${name} ${leaderId}@${leaderEpoch} -> ${next.leader}@${next.leaderEpoch}`
  if (next.leaderEpoch < leaderEpoch) assert.fail(`epochs never decrease: ${change}`)
  assert.fail(`one leader per epoch: ${change}`)
}

/** Asserts that a replica leads only in the epoch for which it was elected, and that its ISR is of that epoch. */
export function expectElected(known: Known, nodeId: number, isr: Epochs, partitionEpoch: number): void {
  if (known.leaderId === nodeId && isr.leaderEpoch === known.leaderEpoch && isr.partitionEpoch >= partitionEpoch) return
  const metadata = `the metadata has ${known.leaderId}@${known.leaderEpoch}/${partitionEpoch}`
  assert.fail(
    `one leader per epoch: ${known.name} is led by ${nodeId}@${isr.leaderEpoch}/${isr.partitionEpoch}; ${metadata}`,
  )
}

/** Checks `log start <= last stable offset <= high watermark <= log end`, unless the disk failed in a truncation. */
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

/** Asserts that a replica is a follower, before its leader's word changes its log or its high watermark. */
export function expectFollower(replica: {
  readonly name: string
  readonly isLeader: boolean
  readonly log: Pick<PartitionLog, 'gatheredBytes'>
}): void {
  const { name, isLeader, log } = replica
  if (isLeader) assert.fail(`the high watermark never decreases: the leader of ${name} must not follow or truncate`)
  if (log.gatheredBytes > 0) assert.fail(`log matching: the follower ${name} has not written the batches that it led`)
}

/** Asserts that a fetcher changes a log only on behalf of its current leader, in the current epoch. */
export function expectCurrentLeader(known: Known, leaderId: number, leaderEpoch: number): void {
  if (known.leaderId === leaderId && known.leaderEpoch === leaderEpoch) return
  const leader = `${known.leaderId}@${known.leaderEpoch}`
  assert.fail(`log matching: ${known.name} follows ${leader}, but is changed by ${leaderId}@${leaderEpoch}`)
}

/** Asserts that a leader gives a new batch offsets that are not committed yet. */
export function expectNewOffsets(name: string, baseOffset: number, highWatermark: number): void {
  if (baseOffset >= highWatermark) return
  assert.fail(
    `acknowledged records are kept: ${name} appends at ${baseOffset}, below its high watermark ${highWatermark}`,
  )
}

interface Leader {
  readonly isr: { mayHave(id: number): boolean }
  followers(): Iterable<readonly [number, { readonly logEndOffset: number }]>
}

/** Asserts that the records before a new high watermark are on every follower that the controller may elect. */
export function expectReplicated(name: string, leader: Leader, highWatermark: number): void {
  for (const [id, { logEndOffset }] of leader.followers()) {
    if (leader.isr.mayHave(id)) expectCaughtUp(name, id, logEndOffset, highWatermark)
  }
}

/** Asserts that a member of the ISR, or a follower that is about to join it, has the records before `offset`. */
export function expectCaughtUp(name: string, followerId: number, logEndOffset: number, offset: number): void {
  if (logEndOffset >= offset) return
  assert.fail(`the ISR has all committed records: ${name} ends at ${logEndOffset} on ${followerId}, not at ${offset}`)
}

/** Asserts that a leader neither adds a replica to the ISR nor leaves it while it drops lagging followers. */
export function expectShrunk(
  name: string,
  leaderId: number,
  before: readonly number[],
  after: readonly number[],
): void {
  const hasLeft = before.includes(leaderId) && !after.includes(leaderId)
  if (!hasLeft && after.length < before.length && after.every(id => before.includes(id))) return
  assert.fail(`the ISR has all committed records: leader ${leaderId} of ${name} shrinks [${before}] to [${after}]`)
}
