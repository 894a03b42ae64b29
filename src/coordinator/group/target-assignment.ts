/**
 * Computes and writes the target assignment of a consumer, share or streams group.
 *
 * A small group is assigned at once, during the heartbeat. For a large group the assignor can take seconds, so it runs
 * in short slices, and the shard serves other requests in between. The assignor works on a snapshot of the members, and
 * its result is written with the group epoch of that snapshot. If the group has changed meanwhile, its epoch is higher,
 * so a later heartbeat starts the next assignment.
 */

import { runToEnd } from '#storage/control-flow.js'
import type { Millis } from '../../runtime/ports.js'
import type { Work } from './assignors/assignor.js'
import { type GroupTurn, groupAlarm, write } from './group-turn.js'
import type { GroupRecord } from './records.js'

/** How many steps of `Work` an assignor does before it pauses: a few milliseconds' worth. */
const SLICE_STEPS = 20_000
/** How long the assignor pauses to let other requests run. With 0 it would resume ahead of those requests. */
const PAUSE_MS: Millis = 1
/** An estimate of how much a running assignor's memory grows with every `SLICE_STEPS` steps. */
const SLICE_BYTES = 512 * 1024
/** Encoding this many bytes of a record counts as one step of work. */
const BYTES_PER_STEP = 8

export interface AssignedGroup<Target> {
  readonly groupId: string
  readonly assignmentEpoch: number
  readonly members: ReadonlyMap<string, unknown>
  readonly targets: ReadonlyMap<string, Target>
  /** Whether an assignor is still computing the group's next target assignment. */
  isAssigning: boolean
}

export interface TargetJob<Target> {
  /** The value of `assignor.offload.enable` for the group. */
  readonly mayPause: boolean
  /** Computes the new targets by member id. For an unchanged target, it returns the existing object. */
  readonly assignor: Work<ReadonlyMap<string, Target>>
  recordOf(memberId: string, target: Target): GroupRecord
  /** Returns the id of the member that has replaced a static member while the assignor was running. */
  successorOf?(memberId: string): string | undefined
  /** Writes the assignment epoch, into the same batch as the targets. */
  finish(turn: GroupTurn): void
}

interface Result<Target> {
  readonly targets: ReadonlyMap<string, Target>
  /** The records of the targets that have changed. */
  readonly records: ReadonlyMap<string, GroupRecord>
}

export function assignTargets<Target>(turn: GroupTurn, group: AssignedGroup<Target>, job: TargetJob<Target>): void {
  const work = prepare(group, job)
  const { assignmentEpoch } = group
  let bytes = 0
  const proceed = (now: GroupTurn): void => {
    now.account.give(bytes)
    group.isAssigning = false
    // Give up if the group was deleted or changed its type during the pause. Also give up if its assignment epoch has
    // changed, which happens when the last member leaves.
    if (!Object.is(now.groups.get(group.groupId), group) || group.assignmentEpoch !== assignmentEpoch) return
    let result = slice(work)
    bytes += SLICE_BYTES
    // A paused assignor holds memory. If the budget has no room for that, finish now instead of pausing.
    if (!job.mayPause || !now.account.hasRoomFor(bytes)) result ??= runToEnd(work)
    if (result !== null) {
      writeTargets(now, group, job, result)
      return
    }
    now.account.take(bytes)
    group.isAssigning = true
    now.deadlines.set(groupAlarm(proceed), now.now + PAUSE_MS)
  }
  proceed(turn)
}

/** Runs one slice of the work. Returns its result, or null if the work is not complete yet. */
function slice<T>(work: Work<T>): T | null {
  for (let steps = 0; steps < SLICE_STEPS;) {
    const step = work.next()
    if (step.done === true) return step.value
    steps += step.value
  }
  return null
}

function* prepare<Target>(group: AssignedGroup<Target>, job: TargetJob<Target>): Work<Result<Target>> {
  const targets = yield* job.assignor
  const records = new Map<string, GroupRecord>()
  for (const [memberId, target] of targets) {
    if (target === group.targets.get(memberId)) continue
    const record = job.recordOf(memberId, target)
    records.set(memberId, record)
    yield (record.key.length + record.value!.length) / BYTES_PER_STEP
  }
  return { targets, records }
}

function writeTargets<Target>(
  turn: GroupTurn,
  group: AssignedGroup<Target>,
  job: TargetJob<Target>,
  { targets, records }: Result<Target>,
): void {
  for (const [memberId, target] of targets) {
    if (group.members.has(memberId)) {
      if (target !== group.targets.get(memberId)) write(turn, [records.get(memberId) ?? job.recordOf(memberId, target)])
      continue
    }
    // A static member may have rejoined under a new member id while the assignor ran. Give the target to the new id
    // now: such a rejoin does not bump the group epoch, so the assignor will not run again.
    const successor = job.successorOf?.(memberId)
    if (successor !== undefined && !targets.has(successor)) write(turn, [job.recordOf(successor, target)])
  }
  job.finish(turn)
}

/** Returns a lookup from member id to instance id. Its map is built on first use, because it is rarely needed. */
export function indexInstanceIds(
  members: readonly { readonly memberId: string; readonly instanceId: string | null }[],
): (memberId: string) => string | null {
  let ids: Map<string, string | null> | undefined
  return memberId => {
    ids ??= new Map(members.map(member => [member.memberId, member.instanceId]))
    return ids.get(memberId) ?? null
  }
}

/** Caches a topic lookup, so that a long-running assignor gets consistent answers while the metadata changes. */
export function stableLookup<T>(find: (name: string) => T | undefined): (name: string) => T | undefined {
  const found = new Map<string, T | undefined>()
  return name => {
    if (!found.has(name)) found.set(name, find(name))
    return found.get(name)
  }
}
