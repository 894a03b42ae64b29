import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { findLacks, type RestoreScope } from '#src/cli/restore/incomplete.js'
import { startBroker } from '#src/index.js'
import { RecordState } from '#src/share-delivery/partition/in-flight.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { describeRedelivery, type Problem, UNMATCHED_OFFSETS } from '#src/tools/transfer/report.js'
import { data, group, marker, THEN, type TopicToSave } from '../../tools/backup/restore/saved.js'
import { testFolder } from '../admin/folder.js'
import { commandsFor } from '../admin/run.js'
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
    [{ kind: 'unproven-offsets' }, { restoresGroups: true, ...all }],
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

const topicOf = (...batches: Buffer[]) => ({ partitions: [{ batches }] })
const LATER = { timestamp: THEN + 2000 }
const CUT = `--at ${new Date(THEN + 1000).toISOString()}`
const EARLY = topicOf(data(0, ['a', 'b']))
const SPANNING = topicOf(data(0, ['a']), data(1, ['b'], LATER))
const LATE = topicOf(data(0, ['a', 'b'], LATER))
const readerAt = (offset: number) => ({ groups: [group('step', 'classic', [['in', 0, offset]])] })
const compacted = (topic: TopicToSave) => ({ ...topic, options: { 'cleanup.policy': 'compact' } })
const SHARE = { groups: [group('q', 'share', [['in', 0, 0]])] }
const WORKER = {
  ...group('q', 'share', []),
  offsets: [
    {
      ...SHARE.groups[0]!.offsets[0]!,
      deliveries: [{ firstOffset: 1, lastOffset: 1, deliveryState: RecordState.ACKNOWLEDGED, deliveryCount: 1 }],
    },
  ],
}
const UNMATCHED: Problem = { kind: 'unproven-offsets', text: UNMATCHED_OFFSETS }
const AHEAD = /but --at causes 1 problem: Records of (in, )?out are cut off, .* \(step\).*ottla groups reset-offsets/

interface Case {
  readonly title: string
  readonly topics: Record<string, TopicToSave>
  readonly saved?: Partial<BackupManifest>
  readonly flags?: string
  readonly problem?: RegExp
}

const CASES: Case[] = [
  { title: "a cut drops a group's output", topics: { in: EARLY, out: SPANNING }, saved: readerAt(2), problem: AHEAD },
  {
    title: "a cut aborts a group's transaction, whose marker in another topic is late",
    topics: {
      in: topicOf(data(0, ['a'], PRODUCER), marker(1, 'COMMIT', { ...PRODUCER, ...LATER })),
      out: topicOf(...TRANSACTION),
    },
    saved: readerAt(1),
    problem: AHEAD,
  },
  {
    title: 'a cut drops the output for acknowledged records',
    topics: { in: EARLY, out: SPANNING },
    saved: { groups: [WORKER] },
    problem: /but --at causes 1 problem: Records of out are cut off, .* \(q\)/,
  },
  {
    title: 'compaction has removed values from before a cut',
    topics: { table: compacted(topicOf(data(0, ['a']), data(2, ['b'], LATER))) },
    problem: /but --at causes 1 problem: Keys of table .* compaction/,
  },
  { title: 'a cut topic was never compacted', topics: { table: compacted(SPANNING) } },
  {
    title: 'a compacted topic ends before the cut',
    topics: { table: compacted(topicOf(data(0, ['a']), data(2, ['b']))) },
  },
  { title: 'a cut backup has no groups', topics: { in: EARLY, out: SPANNING } },
  { title: 'a cut drops nothing', topics: { in: EARLY, out: EARLY }, saved: readerAt(2) },
  { title: "a cut drops only a group's input", topics: { in: SPANNING, out: EARLY }, saved: readerAt(2) },
  { title: 'a cut drops all that a group has read', topics: { in: LATE, out: LATE }, saved: readerAt(2) },
  {
    title: 'the topic of an unproven share group is restored',
    topics: { in: EARLY, out: EARLY },
    saved: { ...SHARE, problems: [describeRedelivery('q')] },
    flags: '--topics in',
    problem: /1 problem: Share group 'q'/,
  },
  {
    title: 'the topic of an unproven share group is left out',
    topics: { in: EARLY, out: EARLY },
    saved: { ...SHARE, problems: [describeRedelivery('q')] },
    flags: '--topics out',
  },
  {
    title: 'the only restored topic has unmatched offsets',
    topics: { in: EARLY, out: EARLY },
    saved: { ...readerAt(1), problems: [UNMATCHED] },
    flags: '--topics in',
    problem: /1 problem: The group offsets may not match/,
  },
  {
    title: 'the only restored topic has none of the unmatched offsets',
    topics: { in: EARLY, out: EARLY },
    saved: { ...readerAt(1), problems: [UNMATCHED] },
    flags: '--topics out',
  },
  {
    title: 'the inexact offsets of an old backup are left out',
    topics: { t: EARLY, out: topicOf(...TRANSACTION) },
    saved: INEXACT,
    flags: '--exclude t',
  },
]

for (const [at, { title, topics, saved, flags = CUT, problem }] of CASES.entries()) {
  test(`a restore ends with ${problem ? 4 : 0} if ${title}`, async () => {
    const source = await newBackups()
    await source.save(topics, saved)
    const target = join(folder.path, `case-${at}`)
    const { status, text } = await runRestore(`${source.folder} --data ${target} --allow-expiry ${flags}`)
    assert.equal(status, problem ? 4 : 0, text)
    assert.match(text, problem ?? /Restored\./)
  })
}

const timesOf = (part: string, text: string) => text.split(part).length - 1

test('each problem of a cut and each remedy is said once, apart from the problems of the backup', async () => {
  const source = await newBackups()
  const table = compacted(topicOf(data(0, ['a']), data(2, ['b'], LATER)))
  await source.save({ in: EARLY, cut: EARLY, one: table, two: table }, { ...readerAt(2), problems: [UNREAD] })
  const line = `${source.folder} --data ${join(folder.path, 'once')} --allow-expiry ${CUT}`
  const [dry, real] = [await runRestore(`${line} --dry-run`), await runRestore(line)]
  assert.deepEqual([dry.status, real.status], [0, 4])
  assert.match(real.stderr, /its backup has 1 problem \(cut\): cut-0 cannot be read\. Also, --at causes 3 problems: /)
  for (const part of ['are cut off', 'reset-offsets', 'Keys of one', 'Keys of two', 'Restore an earlier backup'])
    assert.deepEqual([timesOf(part, dry.text), timesOf(part, real.text)], [1, 1], part)
})

test('a restore into a cluster names the problem of its cut once, and before it asks', async () => {
  const source = await newBackups()
  await source.save({ prices: compacted(topicOf(data(0, ['a']), data(2, ['b'], LATER))) })
  const line = `--topics prices --backup 1-0123456789ab ${CUT}`
  await source.expect(`${line} --dry-run`, 0, /Note: --at causes 1 problem: Keys of prices/)
  const { text } = await source.expect(`${line} --yes`, 4, /but --at causes 1 problem: Keys of prices/)
  assert.equal(timesOf('Keys of prices', text), 1)
})

test('list and verify show the problems that an old backup has not reported', async () => {
  const old = await newBackups()
  await old.save(
    { in: EARLY, t: topicOf(...TRANSACTION) },
    { ...INEXACT, groups: [...INEXACT.groups, ...SHARE.groups] },
  )
  const { json, ok } = commandsFor(null)
  assert.deepEqual((await json(`backup list ${old.folder}`))[0].problemDetails, [describeRedelivery('q')])
  assert.deepEqual(
    (await json(`backup verify ${old.folder}`)).problemDetails,
    [describeRedelivery('q'), UNMATCHED].map(problem => ({ backup: '1-0123456789ab', ...problem })),
  )
  assert.match(await ok(`backup verify ${old.folder}`), /intact.*\nProblem in backup 1-\w+: Share group 'q'/)
})
