/** The consumer group checks that kcat and Kafka's verifiable consumer share. */
import assert from 'node:assert/strict'
import { atEnd } from '../../support/system/at-end.js'
import { eventually } from '../../support/wait.js'

/** A process that is a member of a group until it is stopped. */
export interface GroupMember {
  /** The partitions assigned to it, sorted. */
  assigned: number[]
  assignments: number
  readonly stop: (signal?: NodeJS.Signals) => Promise<void>
}

/** Waits until the members own this many partitions each, and every partition has one owner. */
function settled(members: readonly GroupMember[], shares: readonly number[]): Promise<void> {
  return eventually(async () => {
    const assigned = members.map(member => member.assigned)
    assert.deepEqual(assigned.map(partitions => partitions.length).sort(), shares)
    const all = shares.reduce((sum, share) => sum + share, 0)
    assert.deepEqual(
      assigned.flat().sort(),
      Array.from({ length: all }, (_, i) => i),
    )
  })
}

/** Lets three members of a group with six partitions join and leave one by one, and calls `inspect` in between. */
export async function joinAndLeave<Member extends GroupMember>(
  start: () => Member,
  inspect: (members: readonly Member[]) => Promise<void>,
): Promise<void> {
  const members: Member[] = []
  await using _members = atEnd(() => Promise.all(members.map(member => member.stop())))
  for (const shares of [[6], [3, 3], [2, 2, 2]]) {
    members.push(start())
    await settled(members, shares)
  }
  await inspect(members)
  for (const shares of [[3, 3], [6]]) {
    await members.shift()?.stop()
    await settled(members, shares)
  }
}

/** Starts two static members with one partition each, kills and restarts the first, and then calls `inspect`. */
export async function killAndReturn<Member extends GroupMember>(
  start: (instance: string) => Member,
  inspect: (returned: Member) => Promise<void>,
): Promise<void> {
  const [first, second] = [start('first'), start('second')]
  const members = [first, second]
  await using _members = atEnd(() => Promise.all(members.map(member => member.stop())))
  await settled(members, [1, 1])
  const owned = first.assigned
  const { assignments } = second
  await first.stop('SIGKILL')
  const returned = start('first')
  members.push(returned)
  await eventually(async () => assert.deepEqual(returned.assigned, owned))
  await inspect(returned)
  assert.equal(second.assignments, assignments, 'the other member does not notice')
}
