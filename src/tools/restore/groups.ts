/** Restores the offsets that groups had in the restored topics. Their offsets in other topics stay as they are. */
import { ErrorCode } from '#protocol/errors.js'
import { mapConcurrently } from '../../base/concurrency.js'
import { findGroup } from '../../kafka-client/admin/groups.js'
import type { Client } from '../../kafka-client/client.js'
import { Failure, hasCode, isOutage } from '../../kafka-client/failure.js'
import { nameOf } from '../../kafka-client/partitions.js'
import type { Changes } from '../transfer/changes.js'
import { readTargetOffsets, writeTargetOffsets } from '../transfer/group-offsets.js'
import { mayRedeliver, type SavedGroup } from '../transfer/saved.js'
import type { TopicRestoreJob } from './job.js'

export const HAS_MEMBERS = 'it has members'

export interface RestoredGroup extends Pick<SavedGroup, 'id' | 'type' | 'offsets'> {
  /** Why the group does not get its offsets, or null. */
  readonly skipped: string | null
}

export async function planGroups(
  { client, as }: TopicRestoreJob,
  saved: readonly SavedGroup[],
  changes: Changes,
): Promise<RestoredGroup[]> {
  const groups = saved.filter(({ offsets }) => offsets.length > 0)
  for (const group of groups) {
    if (!mayRedeliver(group) && !group.offsets.some(({ deliveries }) => deliveries?.length)) continue
    changes.add(
      'share group',
      group.id,
      'records that were acknowledged after the saved start offsets are delivered again',
    )
  }
  const renamed = groups.map(({ id, type, offsets }) => ({
    id,
    type,
    offsets: offsets.map(one => ({ ...one, topic: as ?? one.topic })),
    skipped: null,
  }))
  return judgeEach(renamed, async ({ id }) => ((await findGroup(client, id))?.members.length ? HAS_MEMBERS : null))
}

/** Writes the offsets of all groups that have no members now, whatever the plan has found. */
export function restoreGroups(client: Client, groups: readonly RestoredGroup[]): Promise<RestoredGroup[]> {
  return judgeEach(groups, async group => {
    if ((await writeTargetOffsets(client, group, group.offsets)) === 'written') return null
    // An interrupted command may have written the offsets before the members joined.
    const present = await readOffsets(client, group)
    return group.offsets.every(one => present.get(nameOf(one)) === one.offset) ? null : HAS_MEMBERS
  })
}

/** Finds the groups that an earlier command has skipped. It writes nothing, as consumers may have moved on since. */
export function checkGroups(client: Client, groups: readonly RestoredGroup[]): Promise<RestoredGroup[]> {
  return judgeEach(groups, async group => {
    const present = await readOffsets(client, group)
    return group.offsets.every(one => present.has(nameOf(one)))
      ? null
      : (group.skipped ?? 'the interrupted command left it out')
  })
}

async function readOffsets(client: Client, group: RestoredGroup): Promise<Map<string, number>> {
  return new Map((await readTargetOffsets(client, group)).map(one => [nameOf(one), one.offset]))
}

/** Sets `skipped` of each group. A lasting refusal of one group, as for a missing ACL, does not stop the restore. */
function judgeEach(groups: readonly RestoredGroup[], judge: (group: RestoredGroup) => Promise<string | null>) {
  return mapConcurrently(groups, async group => {
    const skipped = await judge(group).catch(error => {
      if (!(error instanceof Failure) || isOutage(error) || hasCode(error, ErrorCode.NONE, ErrorCode.PRODUCER_FENCED))
        throw error
      return error.message.replace(`group '${group.id}': `, '').replace(/\.$/, '')
    })
    return { ...group, skipped }
  })
}
