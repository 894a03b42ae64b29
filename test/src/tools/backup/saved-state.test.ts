/** Tests the state from which a backup run starts, and what its manifest says about partitions and groups. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { encodeDocument } from '#src/tools/backup/format/document.js'
import { dataKey, indexKey, receiptKey } from '#src/tools/backup/format/keys.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { dropUnfinishedFull, findInterruptedRuns } from '#src/tools/backup/interrupted-runs.js'
import { addedTo, reportMirroredCommits, savedGroups, savedTopics } from '#src/tools/backup/saved-state.js'
import { StartingPoint } from '#src/tools/backup/starting-point.js'
import { type Problem, Report } from '#src/tools/transfer/report.js'
import type { SavedPartition } from '#src/tools/transfer/saved.js'
import { SavedLog } from '#src/tools/transfer/source/saved-log.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { textsOf } from '../problems.js'
import { data, group, saveBackup } from './restore/saved.js'

const { signal } = new AbortController()
const ALL = { topics: [], exclude: [], without: [] }
const ONE = { partitions: [{ batches: [data(0, ['a'])] }] }
const FIRST = (await saveBackup(new MemoryStore(), { t: ONE })).topics[0]!.partitions[0]!

/**
 * Returns the backup state of partition t-0. `previous` is what the previous backup saved, and `offsets` are the
 * offsets that the current run has copied.
 */
function logWith(previous: SavedPartition | null, ...offsets: number[]): SavedLog {
  const log = new SavedLog({ topic: 't', partition: 0 }, previous)
  log.setSample(0, 9)
  log.needsCheck = false
  for (const offset of offsets) log.take(data(offset, ['x']), 0, 0)
  return log
}

function save(log: SavedLog, old?: SavedPartition, { isAway = false, hasUncutCommits = false, refusal = '' } = {}) {
  const topics = [{ name: 't', logs: [log], previous: old && { partitions: [old] } }]
  const unavailable = new Map(isAway ? [[log, 'away']] : [])
  const partitions = { unavailable, refusedOptions: new Map(refusal ? [['t', refusal]] : []) }
  const report = new Report()
  const snapshot = { topics, cut: { late: new Set() }, timeMs: 0 }
  const saved = savedTopics(snapshot as never, partitions as never, hasUncutCommits, report)[0]!.partitions[0]!
  return { saved, text: `${saved.endOffset}${saved.isStale ? ' stale' : ''} ${textsOf(report.problems)}`.trim() }
}

test('a partition is stale unless it is whole, and an unreadable one keeps the better of its copies', () => {
  const changed = (change: (log: SavedLog) => unknown) => {
    const log = logWith(null, 0)
    change(log)
    return log
  }
  assert.equal(
    save(logWith(null, 0), undefined, { hasUncutCommits: true, refusal: 'No options.' }).text,
    '1 No options.',
  )
  assert.equal(save(changed(log => log.holes.addHole())).text, '1 stale')
  assert.equal(save(changed(log => Object.assign(log, { isOvertaken: true }))).text, '1 stale')
  assert.match(save(changed(log => log.holes.changeLeader(true))).text, /^1 stale t-0 may have deleted keys/)
  assert.match(save(changed(log => log.skipUnread(3))).text, /^3 stale t-0 cannot be read at offsets 1 to 2,/)
  for (const [log, old, expected] of [
    [logWith(null), undefined, /^0 stale .* is empty/],
    [logWith(null, 0), FIRST, /^1 stale .* as in the previous backup/],
    [logWith(null, 0, 1), FIRST, /^2 stale .* saved only before offset 2/],
    [logWith(FIRST, 1), FIRST, /^1 stale .* as in the previous backup/],
  ] as const) {
    assert.match(save(log, old, { isAway: true }).text, expected)
  }
  const brief = changed(log => log.holes.limitTombstones(5))
  assert.equal(save(brief, FIRST, { isAway: true }).saved.progress?.tombstoneMs, 5)
  assert.throws(() => save(brief, FIRST, { isAway: true, hasUncutCommits: true }), /may have parts of transactions/)
  const chunks = [1, 2].flatMap(endOffset => ['t-0', 'dropped'].map(log => ({ log, endOffset })))
  assert.deepEqual(addedTo([{ partitions: [FIRST] }] as never, [{ chunks }] as never)[0]!.chunks, [chunks[0]])
})

test('commits in a mirrored topic are a problem, also in later backups', () => {
  const problemsOf = (name: string, hasCommits: boolean, hasUncutCommits: boolean, problems: Problem[] = []) => {
    const [snapshot, report] = [{ topics: [{ name, logs: [{ hasCommits }] }] }, new Report()]
    reportMirroredCommits(
      snapshot as never,
      { mirrored: new Set(['copy']) } as never,
      { problems } as never,
      hasUncutCommits,
      report,
    )
    return report.problems
  }
  const first = problemsOf('copy', true, false)
  assert.match(textsOf(first).join(), /mirrored topics are not proven/)
  const later = [problemsOf('copy', false, true), problemsOf('copy', false, false, first)]
  assert.deepEqual([...later, problemsOf('copy', false, false), problemsOf('own', true, true)], [first, first, [], []])
})

test('groups keep offsets in saved partitions, and previous ones only while a coordinator is away', () => {
  const offsets = (...all: [string, number][]) => all.map(([topic, offset]) => [topic, 0, offset] as const)
  const topics = ['t', 'new'].map(name => ({
    name,
    partitions: [FIRST],
    previous: name === 't' ? { name } : undefined,
  }))
  const groups = [group('found', 'share', offsets(['t', 0], ['new', -1], ['unsaved', 1]))]
  const previous = { groups: ['found', 'away'].map(id => group(id, 'classic', offsets(['t', 7], ['new', 1]))) }
  for (const isComplete of [true, false]) {
    const report = new Report()
    const saved = savedGroups({ groups, topics, isComplete } as never, topics as never, previous as never, report)
    const texts = saved.map(({ id, offsets }) => `${id} ${offsets.map(({ topic, offset }) => `${topic}:${offset}`)}`)
    assert.deepEqual(texts, isComplete ? ['found t:0'] : ['found t:0', 'away t:1'])
    const lowered = isComplete ? [] : ["Group 'away' is beyond the end of t-0, and is saved at that end."]
    assert.deepEqual(report.notes, lowered)
  }
})

const idOf = (letter: string) => `2-${letter.repeat(12)}`

/** Stores what an interrupted backup leaves behind: data objects, and the receipts that describe their content. */
async function interrupt(store: MemoryStore, letter: string, objects: number, start: object, rest: object = {}) {
  for (let at = 0; at < objects; at++) {
    const chunks = ['again', 'dropped'].map((log, position) => ({
      log,
      baseOffset: 0,
      endOffset: 9,
      position,
      size: 1,
      maxTimestamp: 0,
      crc: 0,
    }))
    const object = { key: dataKey(idOf(letter), at), size: 2, chunks }
    const own = { clusterId: 'c', selection: ALL, base: 'base', fullSequence: 1, parent: null, ...start }
    await store.put(object.key, Buffer.alloc(2))
    await store.put(
      receiptKey(idOf(letter), at),
      await encodeDocument({ start: own, object, hasCommits: false, topics: [], ...rest }),
    )
  }
}

test('an interrupted run is continued if it has the same base, and given up only if it is useless afterwards', async () => {
  const [full, first] = [{ base: null }, { base: null, fullSequence: null }]
  for (const [start, own, expected] of [
    [{}, {}, 'continued replaced base'],
    [{}, { selection: { ...ALL, topics: ['t'] } }, 'continued kept base'],
    [{ clusterId: 'other' }, {}, 'unused kept base'],
    [{ base: 'older' }, {}, 'unused replaced base'],
    [{}, full, 'unused replaced null'],
    [full, {}, 'unused kept base'],
    [full, full, 'continued replaced null'],
    [full, { ...full, fullSequence: 2 }, 'unused replaced null'],
    [first, { fullSequence: null }, 'continued replaced null'],
  ] as const) {
    const store = new MemoryStore()
    await interrupt(store, 'a', 1, start)
    const wanted = { clusterId: 'c', selection: ALL, base: 'base', fullSequence: 1, ...own }
    const { runs, replaced, base } = await findInterruptedRuns(store, wanted, signal)
    assert.equal(
      `${runs.length > 0 ? 'continued' : 'unused'} ${replaced.length > 0 ? 'replaced' : 'kept'} ${base}`,
      expected,
    )
    const isDropped = await dropUnfinishedFull(store, signal)
    assert.deepEqual([isDropped, store.bucket.keys().length], start === full ? [true, 1] : [false, 2])
  }
})

test('the longest row of runs without a missing object is continued', async () => {
  const receipt = receiptKey(idOf('a'), 2)
  for (const [lost, expected] of [
    [[], 'a2 b2'],
    [[receipt], 'a2 b2'],
    [[dataKey(idOf('b'), 0)], 'a3'],
    [[dataKey(idOf('b'), 0), receipt], 'a2'],
    [[dataKey(idOf('a'), 1)], 'a1'],
    [[dataKey(idOf('a'), 0)], ''],
  ] as const) {
    const store = new MemoryStore()
    await interrupt(store, 'a', 3, {})
    await interrupt(store, 'b', 2, { parent: { id: idOf('a'), objects: 2 } })
    await store.delete(lost)
    const { runs } = await findInterruptedRuns(
      store,
      { clusterId: 'c', selection: ALL, base: 'base', fullSequence: 1 },
      signal,
    )
    assert.equal(runs.map(({ id, objects }) => `${id[2]}${objects}`).join(' '), expected)
  }
})

function startOn(store: MemoryStore, base: BackupManifest | null) {
  const report = new Report()
  const from = new StartingPoint({ store, signal } as never, base, report, 0)
  const ends = () => from.topics.map(({ partitions }) => partitions.map(({ endOffset }) => endOffset)).join(' ')
  return { from, report, ends }
}

test('a run takes over the logs of its receipts, and checks that their objects stay', async () => {
  for (const [before, id, problems] of [
    [{}, null, ['t-1: offsets 1 to 2 were deleted before they were saved.']],
    [{ isUnfinished: true }, null, []],
    [{ log: 'again' }, null, []],
    [{}, 'new', []],
  ] as const) {
    const store = new MemoryStore()
    const base = await saveBackup(store, { t: { partitions: [ONE.partitions[0]!, { endOffset: 1, ...before }] } })
    const logs = [{ partition: 1, after: { ...FIRST, log: 'again', startOffset: 3, endOffset: 9 } }]
    await interrupt(
      store,
      'a',
      1,
      {},
      { hasCommits: id !== null, topics: [{ name: 't', id, options: {}, inherited: {}, logs }] },
    )
    const { from, report, ends } = startOn(store, base)
    await from.resume([{ id: idOf('a'), objects: 2 }])
    const state = [
      ends(),
      textsOf(report.problems),
      from.hasUncutCommits,
      from.parent?.objects,
      from.objects[0]!.chunks.length,
    ]
    assert.deepEqual(state, [id === null ? '1,9' : '0,9', problems, id !== null, 1, 1])
    assert.match(String(report.notes), /continues an unfinished one/)
    await from.expectObjects()
    await store.delete([dataKey(idOf('a'), 0)])
    await assert.rejects(from.expectObjects(), /was deleted during the backup/)
    await from.dropBrokenLogs()
    assert.match(ends(), /,0$/)
  }
})

test('only the logs that have lost an object are copied again, and all if the index is lost', async () => {
  for (const [lost, expected] of [
    [null, '1 1'],
    [dataKey, '0 1'],
    [indexKey, '0 0'],
  ] as const) {
    const store = new MemoryStore()
    const base = await saveBackup(store, { t: ONE, u: { partitions: [{ ...ONE.partitions[0], lateCommits: [0] }] } })
    if (lost !== null) await store.delete([lost(base.id, 0)])
    const { from, report, ends } = startOn(store, base)
    await from.resume([])
    await from.dropBrokenLogs()
    const state = [ends(), from.index === null, report.notes.length, from.hasUncutCommits]
    assert.deepEqual(state, [expected, lost === indexKey, expected.split('0').length - 1, true])
    from.dropTopics(name => name === 'u')
    assert.equal(ends(), `${expected[0]} 0`)
    store.bucket.before = ({ name }) => name === 'get' && assert.fail('store is away')
    await assert.rejects(from.dropBrokenLogs(), /store is away/)
    store.bucket.before = () => assert.fail('a first backup has nothing to check')
    await startOn(store, null).from.dropBrokenLogs()
    await from.expectObjects()
  }
})
