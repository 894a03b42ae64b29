import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import type { Client } from '#src/kafka-client/client.js'
import { Failure, refusal, Status } from '#src/kafka-client/failure.js'
import { checkGroups, HAS_MEMBERS, planGroups, restoreGroups } from '#src/tools/restore/groups.js'
import type { TopicRestoreJob } from '#src/tools/restore/job.js'
import { Changes } from '#src/tools/transfer/changes.js'

const offsets = [0, 1].map(partition => ({ topic: 't', partition, offset: 5, leaderEpoch: -1, metadata: '' }))
const GROUP = { id: 'g', type: 'classic', options: {}, offsets, skipped: null }
const refused = (errorCode: number) => refusal({ errorCode }, "group 'g'")

/**
 * Returns a fake coordinator with these offsets in topic t. Only group 'busy' has a member.
 * Commits fail with `error`.
 */
function coordinator(present: readonly number[], error?: Error): Client {
  const partitions = present.map((committedOffset, partitionIndex) => ({ partitionIndex, committedOffset }))
  const toCoordinator = async (id: string, { name }: { name: string }) => {
    if (name === 'OffsetCommit' && error) throw error
    const members = id === 'busy' ? [{ clientHost: '' }] : []
    return { groups: [{ groupState: 'Stable', members, topics: [{ name: 't', partitions }] }] }
  }
  return { toCoordinator } as unknown as Client
}

test('the plan renames the topic, and tells of members and of share groups that get records again', async () => {
  const share = (id: string, deliveries?: never[]) => ({
    ...{ ...GROUP, id, type: 'share' },
    offsets: [{ ...offsets[0]!, ...(deliveries && { deliveries }) }],
  })
  const shared = [share('unknown'), share('clean', []), share('ahead', [{} as never])]
  const saved = [GROUP, { ...GROUP, id: 'busy' }, { ...GROUP, id: 'elsewhere', offsets: [] }, ...shared]
  const changes = new Changes()
  const planned = await planGroups({ client: coordinator([]), as: 'u' } as TopicRestoreJob, saved, changes)
  assert.deepEqual(
    planned.map(({ id, offsets, skipped }) => `${id} ${offsets[0]!.topic} ${skipped}`),
    ['g u null', `busy u ${HAS_MEMBERS}`, 'unknown u null', 'clean u null', 'ahead u null'],
  )
  assert.match(String(changes.lines), /^share groups unknown, ahead: records .* are delivered again$/)
})

test('a group is skipped if it has members and other offsets, or if its coordinator refuses for good', async () => {
  for (const [present, code, skipped] of [
    [[], null, null],
    [[5, 5], ErrorCode.UNKNOWN_MEMBER_ID, null],
    [[5, 6], ErrorCode.UNKNOWN_MEMBER_ID, HAS_MEMBERS],
    [[], ErrorCode.OFFSET_METADATA_TOO_LARGE, 'OFFSET_METADATA_TOO_LARGE'],
  ] as const) {
    const client = coordinator(present, code === null ? undefined : refused(code))
    assert.deepEqual(await restoreGroups(client, [{ ...GROUP, skipped: HAS_MEMBERS }]), [{ ...GROUP, skipped }])
  }
})

test('an outage, a lost fence or an unknown error stops the restore instead of skipping the group', async () => {
  const outages = [refused(ErrorCode.NOT_COORDINATOR), new Failure('away', Status.UNREACHABLE)]
  for (const error of [...outages, refused(ErrorCode.PRODUCER_FENCED), new Failure('odd'), new TypeError('bug')]) {
    await assert.rejects(restoreGroups(coordinator([], error), [GROUP]), error)
  }
})

test('after the seal, a group counts as restored if it has any offset in each partition', async () => {
  const check = async (present: number[], skipped: string | null) =>
    (await checkGroups(coordinator(present, new Error('no commit is expected')), [{ ...GROUP, skipped }]))[0]!.skipped
  assert.deepEqual(
    [await check([9, 9], HAS_MEMBERS), await check([5], HAS_MEMBERS), await check([5], null)],
    [null, HAS_MEMBERS, 'the interrupted command left it out'],
  )
})
