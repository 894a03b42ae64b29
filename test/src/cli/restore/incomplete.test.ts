import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { findLacks, type RestoreScope } from '#src/cli/restore/incomplete.js'
import { startBroker } from '#src/index.js'
import { RecordState } from '#src/share-delivery/partition/in-flight.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import type { Problem } from '#src/tools/transfer/report.js'
import { data, group, marker, THEN } from '../../tools/backup/restore/saved.js'
import { testFolder } from '../admin/folder.js'
import { runRestore, startTarget } from './running.js'

const { readLog, newBackups } = await startTarget()
const folder = testFolder()
const ONE = { partitions: [{ batches: [data(0, ['a'])] }] }
const UNREAD: Problem = { kind: 'partition-unreadable', topic: 'cut', partition: 0, text: 'cut-0 cannot be read.' }
const FAILURE = /ottla: the restore has finished, but its backup has 1 problem \(cut\): cut-0 cannot be read\n/
const backups = await newBackups()
await backups.save({ cut: ONE, whole: ONE }, { problems: [UNREAD] })

test('a restore into a cluster does its work, and ends with 4 if a chosen topic lacks records', async () => {
  await backups.expect('--topics cut --dry-run', 0, /the backup reports: cut-0/)
  await backups.expect('--topics whole --yes')
  const { stdout } = await backups.expect('--topics cut --yes --json', 4, FAILURE)
  assert.deepEqual(JSON.parse(stdout).problemDetails, [UNREAD])
  assert.equal(await readLog('cut'), 'from 0 0:a')
})

test('so does a restore into directories, and an embedded broker still starts', async () => {
  const restore = (name: string, flags = '') =>
    runRestore(`${backups.folder} --data ${join(folder.path, name)} --allow-expiry ${flags}`.trim())
  const { status, text } = await restore('all')
  assert.match(text, /Restored\. To start/)
  assert.match(text, FAILURE)
  const others = [await restore('dry', '--dry-run'), await restore('part', '--exclude cut')]
  assert.deepEqual([status, ...others.map(one => one.status)], [4, 0, 0])
  await using kafka = await startBroker({ restore: backups.folder })
  assert.equal((await kafka.records('cut')).length, 1)
})

test('only the problems of the restored parts count', () => {
  const narrow = {
    selection: { topics: ['t'], exclude: [] },
    restoresGroups: false,
    restoresSchemas: false,
    restoresCluster: false,
  }
  const counts = (problem: Omit<Problem, 'text'>, changes: Partial<RestoreScope> = {}) => {
    const manifest = { topics: [{ name: 't' }], groups: [], problems: [problem] } as unknown as BackupManifest
    return findLacks(manifest, { ...narrow, ...changes }).length === 1
  }
  const [all, matching] = [[], ['*']].map(topics => ({ selection: { topics, exclude: [] } }))
  for (const [problem, changes] of [
    [{ kind: 'topic-not-copied', topic: 'absent' }, matching],
    [{ kind: 'topic-not-copied' }, all],
    [{ kind: 'source-hides-topics' }, matching],
    [{ kind: 'source-hides-groups' }, { restoresGroups: true }],
    [{ kind: 'group-not-copied' }, { restoresGroups: true }],
    [{ kind: 'groups-not-copied' }, { restoresGroups: true }],
    [{ kind: 'unproven-offsets' }, { restoresGroups: true }],
    [{ kind: 'schemas-not-copied' }, { restoresSchemas: true }],
    [{ kind: 'security-not-copied' }, { restoresCluster: true }],
    [{ kind: 'configs-not-copied' }, { restoresCluster: true }],
  ] as const) {
    assert.deepEqual([counts(problem), counts(problem, changes)], [false, true], problem.kind)
  }
  assert.equal(counts({ kind: 'records-deleted', topic: 't' }), false)
  assert.deepEqual([counts({ kind: 'other' }), counts({ kind: 'unproven-transaction' })], [true, true])
})

/** Saves a backup as Ottla 0.30 did without Read on the internal topics, and restores it into a new folder. */
async function restoreOld(name: string, batches: readonly Buffer[], rest: Partial<BackupManifest>) {
  const old = await newBackups()
  await old.save({ t: { partitions: [{ batches }] } }, rest)
  return runRestore(`${old.folder} --data ${join(folder.path, name)} --allow-expiry`)
}

const PRODUCER = { producer: [7, 0] } as const
const TRANSACTION = [data(0, ['a'], PRODUCER), marker(1, 'COMMIT', PRODUCER)]
const INEXACT = { hasExactOffsets: false, groups: [group('step', 'classic', [['t', 0, 0]])], timeMs: THEN }

test('a restore ends with 4 if an old backup has inexact offsets beside a recent transaction', async () => {
  const { status, text } = await restoreOld('recent', TRANSACTION, INEXACT)
  assert.equal(status, 4)
  assert.match(text, /1 problem: The group offsets may not match the saved transactions/)
})

test('inexact offsets of an old backup do not count if its transactions had ended long before', async () => {
  const timeMs = THEN + 86_400_000
  const batches = [...TRANSACTION, data(2, ['b'], { timestamp: timeMs })]
  assert.equal((await restoreOld('past', batches, { ...INEXACT, timeMs })).status, 0)
})

test('a restore ends with 4 if an old backup lacks the acknowledgements of a share group', async () => {
  const { status, text } = await restoreOld('share', [data(0, ['a'])], { groups: [group('q', 'share', [['t', 0, 0]])] })
  assert.equal(status, 4)
  assert.match(text, /1 problem: Share group 'q' may get acknowledged records again/)
})

test('a running cluster cannot take acknowledgements after the start offset, but a new one can', () => {
  const lacksOf = (deliveryState: number, restoresCluster: boolean) => {
    const offsets = [{ deliveries: [{ deliveryState }] }]
    const manifest = { topics: [], problems: [], groups: [{ id: 'q', type: 'share', offsets }] }
    const scope = { selection: { topics: [], exclude: [] }, restoresGroups: true, restoresSchemas: true }
    return findLacks(manifest as never, { ...scope, restoresCluster }).map(({ group }) => group)
  }
  const { ACKNOWLEDGED, AVAILABLE } = RecordState
  assert.deepEqual(
    [lacksOf(ACKNOWLEDGED, false), lacksOf(AVAILABLE, false), lacksOf(ACKNOWLEDGED, true)],
    [['q'], [], []],
  )
})
