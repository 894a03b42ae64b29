/**
 * A trial consumer reads a mirrored topic in the target while the mirror still runs. Its group exists in both clusters
 * but consumes only in the target, so the group's committed offset becomes higher in the target than in the source.
 */
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import type { Promotion } from '#src/tools/mirror/types.js'
import { readTargetOffsets } from '#src/tools/transfer/group-offsets.js'
import { isReported } from '../backup/problems.js'
import type { SourceCluster } from '../backup/source/cluster.js'
import { Violation } from '../checkers/history.js'
import { Command } from './command.js'
import type { TargetOffsets } from './compare-groups.js'
import type { MirrorWorld } from './world.js'

export const TRIAL_GROUP = 'trial'
const PARTITION = { topic: 'events', partition: 0 }

/** Creates the trial group in the source, where its committed offset stays at 0. */
export function createTrialGroup(cluster: SourceCluster): void {
  const commit = { offset: 0, metadata: 'trial', transaction: null, inputs: [], outputs: [] }
  cluster.commit(cluster.createGroup(TRIAL_GROUP, 'classic'), cluster.topic(PARTITION.topic)!.logs[0]!, commit)
}

/**
 * Simulates a consumer that has read a mirrored partition to its end, by committing that end offset in the target. Does
 * nothing until the mirror has copied the consumer's group. The commit may fail, or be lost.
 */
export async function runTrial(world: MirrorWorld): Promise<void> {
  const command = new Command(world, 'trial', async ({ target }) => {
    if ((await readTargetOffsets(target, { id: TRIAL_GROUP, type: 'classic' })).length === 0) return
    const committedOffset = world.target.losses.committedLog(`${PARTITION.topic}-0`).end
    const topics = [
      { name: PARTITION.topic, partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] },
    ]
    await target.toCoordinator(TRIAL_GROUP, OffsetCommit, { groupId: TRIAL_GROUP, memberId: '', topics }, response =>
      response.topics.flatMap(({ partitions }) => partitions),
    )
  })
  await world.expectSoon(() => (command.isActive ? 'the trial consumer hangs' : null))
}

/**
 * Checks that the promote command lists exactly the groups whose committed offsets are higher in the target than in the
 * source. The command must reset these offsets only if the operator has asked for that.
 */
export function expectGroupsAheadListed(world: MirrorWorld, told: Promotion, offsets: TargetOffsets): void {
  const choice = world.mirrorPlan.trial?.groupOffsets
  const offset = [...offsets].find(([{ id }]) => id === TRIAL_GROUP)?.[1][0]?.offset ?? 0
  const expected = offset === 0 ? [] : [`${TRIAL_GROUP} events-0 ${offset} 0`]
  // Ignore groups that are ahead because the source has deleted their offsets. `expectCauses` checks those.
  const listed = told.groupsAhead
    .filter(one => one.group === TRIAL_GROUP || one.sourceOffset !== null)
    .map(one => `${one.group} ${one.topic}-${one.partition} ${one.offset} ${one.sourceOffset}`)
  const fail = (text: string): never => {
    throw new Violation(`groups that are ahead are listed: ${text}`)
  }
  if (String(listed) !== String(expected)) fail(`the promotion has [${listed}], not [${expected}]`)
  if (offset === 0) return
  world.count('check: group ahead in the target')
  if (choice === 'source') fail(`${TRIAL_GROUP} has not got the offset of the source`)
  if (isReported(told.missing, 'group-ahead', { ...PARTITION, group: TRIAL_GROUP }) !== (choice === undefined))
    fail('that must be a problem unless the operator has chosen the offsets of the target')
}
