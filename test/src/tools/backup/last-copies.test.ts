/** Tests that pruning keeps the last backup of data that the cluster has lost, or that ACLs hide. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import type { BackupOptions } from '#src/tools/backup/back-up.js'
import { LastCopies } from '#src/tools/backup/last-copies.js'
import { allBackups } from '#src/tools/backup/prune.js'
import { modelBackups } from './model-backups.js'
import { DEFAULTS, HOUR_MS, type ModelCluster } from './model-cluster.js'
import { group } from './restore/saved.js'

const { signal } = DEFAULTS

/** Sets up a cluster whose topic `t` has the offsets 0 to 2. */
function setUp() {
  const { cluster, store, pruneAll } = modelBackups()
  const log = cluster.create('t')[0]!
  const write = (values: string) => {
    for (const value of values) log.write([value])
  }
  write('abc')

  /** Makes a backup an hour after the last one, and then prunes all that may go. */
  const backUp = async (options: Partial<BackupOptions> = {}) => {
    cluster.nowMs += HOUR_MS
    const manifest = await cluster.backUp(store, options)
    await pruneAll()
    return manifest
  }
  const listIds = async () => (await allBackups(store, signal)).map(({ id }) => id).reverse()
  return { cluster, log, write, backUp, listIds }
}

for (const { title, newValues, isFull } of [
  { title: 'the log has become shorter', newValues: '', isFull: false },
  { title: 'other records have taken their offsets', newValues: 'xyz', isFull: false },
  { title: 'a full backup finds the log shorter', newValues: '', isFull: true },
]) {
  test(`the last backup of lost records stays if ${title}`, async () => {
    const { log, write, backUp, listIds } = setUp()
    const before = await backUp()
    log.truncate(1)
    write(newValues)
    await backUp({ isFull })
    write('more')
    await backUp({ isFull: true })
    const newest = await backUp()
    assert.deepEqual(await listIds(), [before.id, newest.id])
  })
}

test('each loss keeps one backup, until retention has passed its records', async () => {
  const { log, write, backUp, listIds } = setUp()
  const first = await backUp()
  log.truncate(1)
  write('wxyz')
  await backUp()
  const second = await backUp()
  log.truncate(4)
  write('more')
  const third = await backUp()
  assert.deepEqual(await listIds(), [first.id, second.id, third.id])

  log.start = 3
  const fourth = await backUp()
  assert.deepEqual(await listIds(), [second.id, fourth.id])

  log.start = 5
  const fifth = await backUp()
  assert.deepEqual(await listIds(), [fifth.id])
  assert.equal(fifth.topics[0]!.partitions[0]!.lost, undefined)
})

test('a clean election, a full backup and a recreated topic keep no old backup', async () => {
  const { cluster, log, write, backUp, listIds } = setUp()
  await backUp()
  log.epoch++
  write('d')
  await backUp()
  await backUp({ isFull: true })
  cluster.create('t')
  const newest = await backUp()
  assert.deepEqual(await listIds(), [newest.id])
})

/** Gives the cluster the groups `shown` and `other`, and a user without Describe on the cluster. */
function restrict(cluster: ModelCluster, deniedGroups: ReadonlySet<string>): void {
  for (const id of ['shown', 'other'])
    cluster.groups.set(id, [{ topic: 't', partition: 0, offset: 1, leaderEpoch: -1, metadata: '' }])
  const denial = { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED, errorMessage: null, resources: [] }
  const empty = { errorMessage: null, groupState: 'Dead', protocolType: '', protocolData: '', members: [] }
  cluster.handlers.DescribeAcls = () => denial
  cluster.handlers.DescribeGroups = ({ groups }: { groups: string[] }) => ({
    groups: groups.map(groupId => {
      const errorCode = deniedGroups.has(groupId) ? ErrorCode.GROUP_AUTHORIZATION_FAILED : ErrorCode.NONE
      return { ...empty, groupId, errorCode }
    }),
  })
}

test('a saved group that an ACL begins to hide is reported by every backup, and its last backup stays', async () => {
  const { cluster, backUp, listIds } = setUp()
  const deniedGroups = new Set<string>()
  restrict(cluster, deniedGroups)
  const before = await backUp({ without: ['acls'] })
  cluster.groups.delete('other')
  deniedGroups.add('other')
  await backUp({ without: ['acls'] })
  const newest = await backUp({ without: ['acls'] })
  assert.deepEqual(
    newest.problems.map(({ kind, group }) => ({ kind, group })),
    [{ kind: 'source-hides-groups', group: 'other' }],
  )
  assert.deepEqual(await listIds(), [before.id, newest.id])
})

test('a group that was deleted is no problem for a restricted user, and keeps no backup', async () => {
  const { cluster, backUp, listIds } = setUp()
  restrict(cluster, new Set())
  await backUp({ without: ['acls'] })
  cluster.groups.delete('other')
  const newest = await backUp({ without: ['acls'] })
  assert.deepEqual(newest.problems, [])
  assert.deepEqual(await listIds(), [newest.id])
})

test('an old backup whose inexact offsets are not reported does not replace an exact one', async () => {
  const { backUp } = setUp()
  const [exact, newer] = [await backUp(), await backUp()]
  const copies = new LastCopies()
  const judge = (manifest: typeof exact) => copies.judge({ ...manifest, key: manifest.id }, manifest)
  judge({ ...newer, hasExactOffsets: false, groups: [group('g', 'classic', [])] })
  assert.deepEqual(judge(exact), { reason: 'it is the last one with exact group offsets' })
})
