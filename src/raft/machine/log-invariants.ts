/**
 * Assertions about changes of the metadata log. None relies on the offsets or epochs that a peer reports, or on the
 * files that a node finds at its start, because these may be wrong without a bug in this node.
 */
import { strict as assert } from 'node:assert'
import type { SnapshotId } from '../../metadata/metadata-log.js'
import { findVoter, type QuorumHistory, type VoterSet } from '../../metadata/voters.js'
import type { RaftRole } from './roles.js'

/** Asserts that only a leader writes records of its own, and only a follower drops records. */
export function expectWriter<Name extends 'leader' | 'follower'>(
  role: RaftRole,
  name: Name,
): asserts role is Extract<RaftRole, { name: Name }> {
  if (role.name !== name) assert.fail(`log matching: only a ${name} may change the log so, not a ${role.name}`)
}

/** Asserts that most of the voters' logs, which end at `ends`, reach `offset` and have a record of this epoch. */
export function expectCommittable(offset: number, ends: readonly number[], epochStartOffset: number): void {
  if (offset > epochStartOffset && 2 * ends.filter(end => end >= offset).length > ends.length) return
  assert.fail(`leader completeness: commit of ${offset} with logs to ${ends} in an epoch from ${epochStartOffset}`)
}

/**
 * Asserts that a leader adds or removes at most one voter, and only once the previous change and a record of its own
 * epoch are committed. Otherwise two majorities might have no voter in common. `highWatermark` is -1 until the leader
 * has committed such a record.
 */
export function expectSafeVoterChange(
  { voters, votersOffset }: Pick<QuorumHistory, 'voters' | 'votersOffset'>,
  next: VoterSet,
  highWatermark: number,
): void {
  const changed = [...voters, ...next].filter(({ key }) => !findVoter(voters, key.id) || !findVoter(next, key.id))
  if (changed.length <= (highWatermark > (votersOffset ?? Infinity) ? 1 : 0)) return
  const state = `the last change is at offset ${votersOffset}, and the high watermark is ${highWatermark}`
  assert.fail(`leader completeness: the voters ${changed.map(({ key }) => key.id)} change, but ${state}`)
}

/** Asserts that a snapshot has only committed records. */
export function expectCommitted({ endOffset }: SnapshotId, highWatermark: number): void {
  if (endOffset > highWatermark)
    assert.fail(`replay is deterministic: a snapshot to ${endOffset} passes the high watermark ${highWatermark}`)
}

/** Asserts that a stored snapshot has the records before `offset`. Call this before they are deleted from the log. */
export function expectCovered(offset: number, snapshots: readonly { readonly id: SnapshotId }[]): void {
  if (!snapshots.some(({ id }) => id.endOffset >= offset))
    assert.fail(`committed metadata is kept: no snapshot has the records before offset ${offset}`)
}
