/** Tests which backup, topics and offsets a cluster restore chooses. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { manifestKey } from '#src/tools/backup/format/keys.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { type BackupChoices, chooseBackup } from '#src/tools/backup/restore/choice.js'
import { noteTimestamp, readSource } from '#src/tools/backup/restore/source.js'
import type { SavedTopic } from '#src/tools/transfer/saved.js'
import { MemoryStore } from '../../../../support/stores/memory-store.js'
import { problemsWith } from '../../problems.js'
import { data, group, marker, saveBackup, THEN, type TopicToSave } from './saved.js'

const hour = (number: number) => THEN + number * 3_600_000
const idOf = (sequence: number) => `${sequence}-0123456789ab`

/**
 * Returns a store with one backup for each text, oldest first and one hour apart. The words of a text mean:
 *
 * - a single letter: a topic in the backup
 * - `only:X`: the backup was made with --topics X
 * - `not:X`: the backup was made with --exclude X
 * - `at:N`: the backup was made at hour N
 * - `old`: the manifest has no `selection` field
 * - `foreign`: the backup is of another cluster
 * - `damaged`: its manifest is damaged
 * - `short`: the backup has reported a problem, and its partitions are empty
 */
async function storeWith(texts: readonly string[]) {
  const store = new MemoryStore()
  for (const [at, text] of texts.entries()) {
    const flag = (name: string) => new RegExp(`${name}:(\\S+)`).exec(text)?.[1]?.split(',') ?? []
    const topic = { partitions: [{ endOffset: text.includes('short') ? 0 : 5 }] }
    const topics = Object.fromEntries(text.split(' ').flatMap(word => (word.length === 1 ? [[word, topic]] : [])))
    const { id, timeMs } = await saveBackup(store, topics, {
      ...{ id: idOf(at + 1), timeMs: hour(Number(flag('at')[0] ?? at + 1)) },
      selection: text.includes('old')
        ? (undefined as never)
        : { topics: flag('only'), exclude: flag('not'), without: [] },
      ...(text.includes('foreign') && { clusterId: 'other' }),
      ...(text.includes('short') && { problems: problemsWith('unreadable') }),
    })
    if (text.includes('damaged')) await store.put(manifestKey(id, timeMs), Buffer.from('x'))
  }
  return store
}

const times = (count: number, text: string): string[] => Array(count).fill(text)
/** Shortens the backup ids in a text to their sequence numbers, and replaces the dates. */
const simplified = (text: string) => text.replaceAll('-0123456789ab', '').replace(/\d{4}-\d\d-\d\dT\S+Z/g, 'DATE')
const partialNote = (flags: string) => `this backup was made with ${flags}, so it has only a part of the cluster`
const lacksNote = (id: number, what: string) => `this backup lacks what backup ${id} from DATE has: ${what}`
const newerNote = (id: number, flags: string) =>
  `backup ${id} from DATE is newer, but was made with ${flags}. For that one, add --backup ${id}`

interface Choice {
  readonly title: string
  readonly backups: readonly string[]
  readonly choices?: BackupChoices & { readonly allowsAnyAge?: boolean }
  /** The sequence number of the chosen backup. The first backup has number 1. */
  readonly chosen: number
  readonly next?: number
  /** The number of manifests that are read, where it matters. */
  readonly reads?: number
  readonly notes?: readonly string[]
}

const CHOICES: Choice[] = [
  {
    title: 'the newest backup of the whole cluster is chosen without reading another',
    backups: ['a b', 'a'],
    chosen: 2,
    reads: 1,
  },
  {
    title: 'a point in time chooses the last backup up to it, and names the next',
    backups: ['a', 'a', 'a'],
    choices: { atMs: hour(2) },
    chosen: 2,
    next: 3,
    reads: 1,
  },
  {
    title: 'a point in time before all backups chooses the oldest',
    backups: ['a only:a', 'a'],
    choices: { atMs: hour(0) },
    chosen: 1,
    reads: 1,
    notes: [partialNote('--topics a')],
  },
  {
    title: 'a named backup is chosen even if it is partial',
    backups: ['a b', 'a only:a', 'a'],
    choices: { backup: '2' },
    chosen: 2,
    reads: 1,
    notes: [partialNote('--topics a')],
  },
  {
    title: 'an older backup with more topics is preferred to a partial one',
    backups: ['a b', 'a only:a'],
    chosen: 1,
    reads: 2,
    notes: [newerNote(2, '--topics a')],
  },
  {
    title: 'a partial backup is chosen if it has all wanted topics',
    backups: ['a b', 'a only:a'],
    choices: { topics: ['a'] },
    chosen: 2,
    reads: 1,
    notes: [partialNote('--topics a')],
  },
  {
    title: 'the search for more topics skips a damaged backup',
    backups: ['a b', 'a damaged', 'a only:a'],
    chosen: 1,
    notes: [newerNote(3, '--topics a')],
  },
  {
    title: 'the search for more topics ends at a backup of another cluster',
    backups: ['a b', 'a b foreign', 'a only:a'],
    chosen: 3,
    reads: 2,
    notes: [partialNote('--topics a')],
  },
  {
    title: 'the search for more topics continues after a wider partial backup',
    backups: ['a b c', 'a b only:a,b', 'a only:a'],
    chosen: 1,
    reads: 3,
    notes: [newerNote(3, '--topics a')],
  },
  {
    title: 'the note about a lacking topic is dropped when a wider backup is found',
    backups: ['a b', 'b only:b', 'a only:a'],
    chosen: 1,
    reads: 3,
    notes: [newerNote(3, '--topics a')],
  },
  {
    title: 'the note about a lacking topic names the newest backup that has it',
    backups: ['b only:b', 'b only:b', 'a only:a'],
    chosen: 3,
    reads: 3,
    notes: [partialNote('--topics a'), lacksNote(2, 'topic b')],
  },
  {
    title: 'an older backup is not chosen if it lacks a wanted topic of the newest',
    backups: ['b only:b', 'a c only:a,c'],
    choices: { topics: ['a', 'b'] },
    chosen: 2,
    notes: [partialNote('--topics a,c'), lacksNote(1, 'topic b')],
  },
  {
    title: 'an older backup is chosen if it lacks only an unwanted topic of the newest',
    backups: ['a b only:a,b', 'a c only:a,c'],
    choices: { topics: ['a', 'b'] },
    chosen: 1,
    notes: [partialNote('--topics a,b'), newerNote(2, '--topics a,c')],
  },
  {
    title: 'an older backup is not chosen for a topic that is not wanted',
    backups: ['a b', 'a c only:a,c'],
    choices: { topics: ['a', 'x'] },
    chosen: 2,
    reads: 2,
    notes: [partialNote('--topics a,c')],
  },
  {
    title: 'an older backup is not chosen for a topic that the cluster has deleted since',
    backups: ['a b', 'a', 'a only:a'],
    chosen: 3,
    reads: 3,
    notes: [partialNote('--topics a'), lacksNote(1, 'topic b')],
  },
  {
    title: 'an older backup is not chosen for a wider pattern that has matched no further topic',
    backups: ['a b', 'a', 'a only:a,x', 'a only:a'],
    chosen: 4,
    reads: 4,
    notes: [partialNote('--topics a'), lacksNote(1, 'topic b')],
  },
  {
    title: 'a backup with more topics is chosen if it is 26 hours older',
    backups: ['a b', 'a only:a at:27'],
    chosen: 1,
    notes: [newerNote(2, '--topics a')],
  },
  {
    title: 'a backup with more topics that is 27 hours older is chosen if any age is allowed',
    backups: ['a b', 'a only:a at:28'],
    choices: { allowsAnyAge: true },
    chosen: 1,
    notes: [newerNote(2, '--topics a')],
  },
  {
    title: 'a backup without a selection is compared with its predecessor',
    backups: ['a b old', 'a b old', 'a old'],
    chosen: 3,
    reads: 3,
    notes: [lacksNote(2, 'topic b')],
  },
  {
    title: 'a backup without a selection is not compared with earlier backups than its predecessor',
    backups: ['a b old', 'a old', 'a old'],
    chosen: 3,
    reads: 3,
  },
  {
    title: 'a backup with problems gets a note about the records that it lacks',
    backups: ['a', 'a short'],
    chosen: 2,
    reads: 2,
    notes: [lacksNote(1, 'records of a-0')],
  },
  {
    title: 'an excluded topic is found 20 backups earlier',
    backups: ['a b', ...times(20, 'a not:b')],
    chosen: 21,
    notes: [partialNote('--exclude b'), lacksNote(1, 'topic b')],
  },
  {
    title: 'an excluded topic is not found 21 backups earlier',
    backups: ['a b', ...times(21, 'a not:b')],
    chosen: 22,
    notes: [partialNote('--exclude b')],
  },
  {
    title: 'the search for more topics goes through more than 20 partial backups',
    backups: ['a b', ...times(22, 'a only:a')],
    chosen: 1,
    notes: [newerNote(23, '--topics a')],
  },
  {
    title: 'the search ends after 20 backups if one of them is of the whole cluster',
    backups: ['a b', ...times(21, 'a'), 'a only:a'],
    chosen: 23,
    notes: [partialNote('--topics a')],
  },
  {
    title: 'the search for an excluded topic ends after 20 backups even if they are all partial',
    backups: ['a b', ...times(21, 'a b only:b not:b'), 'a not:b'],
    chosen: 23,
    reads: 22,
    notes: [partialNote('--exclude b'), lacksNote(22, 'topic b')],
  },
]

for (const { title, backups, choices = {}, chosen, next, reads, notes = [] } of CHOICES) {
  test(title, async () => {
    const store = await storeWith(backups)
    const found = await chooseBackup(store, choices)
    assert.equal(found.name.id, idOf(chosen))
    assert.equal(found.next?.id, next && idOf(next))
    assert.deepEqual(found.notes.map(simplified), notes)
    if (reads !== undefined) assert.equal(store.bucket.calls.filter(call => call.name === 'get').length, reads)
  })
}

for (const { title, backups, choices = {}, message } of [
  { title: 'the store is empty', backups: [], message: /^there is no completed backup/ },
  {
    title: 'a backup is named and the store is empty',
    backups: [],
    choices: { backup: '1' },
    message: /^there is no completed backup/,
  },
  {
    title: 'the named backup does not exist',
    backups: ['a'],
    choices: { backup: '2' },
    message: /^there is no backup 2 /,
  },
  { title: 'the newest backup is damaged', backups: ['a', 'a damaged'], message: /is damaged/ },
  {
    title: 'the backup with more topics is 27 hours older than the newest',
    backups: ['a b', 'a only:a at:28'],
    message: /^backup 1-0123456789ab .* has more topics; backup 2-0123456789ab .*Choose one with --backup$/,
  },
]) {
  test(`no backup is chosen if ${title}`, async () => {
    await assert.rejects(chooseBackup(await storeWith(backups), choices), { message })
  })
}

async function sourceOf(topics: Record<string, TopicToSave>, choices: BackupChoices, rest?: Partial<BackupManifest>) {
  const store = new MemoryStore()
  await saveBackup(store, topics, rest)
  return readSource(store, choices, 'schemas')
}

const GROUPS = [group('g', 'classic', [])]
for (const { title, policy = 'compact', atMs, manifest = {}, notes } of [
  { title: 'has no note about groups with exact offsets', manifest: { groups: GROUPS }, notes: [] },
  {
    title: 'has no note about inexact offsets if there are no groups',
    manifest: { hasExactOffsets: false },
    notes: [],
  },
  {
    title: 'has no note about inexact offsets if there are no transactions',
    manifest: { hasExactOffsets: false, groups: GROUPS },
    notes: [],
  },
  {
    title: 'repeats the problems of its backup',
    manifest: { problems: problemsWith('loss') },
    notes: [/^the backup reports: loss$/],
  },
  { title: 'says where the records are cut', policy: 'delete', atMs: THEN, notes: [/^the records are cut at [^;]*$/] },
  {
    title: 'has no note about keys if compaction has removed nothing before the cut',
    atMs: THEN,
    notes: [/^the records are cut at /],
  },
]) {
  test(`a restore ${title}`, async () => {
    const partitions = [{ batches: [data(0, ['a'], { timestamp: THEN + 1 })] }]
    const topic = (policy: string) => ({ partitions, options: { 'cleanup.policy': policy } })
    const source = await sourceOf({ t: topic(policy), schemas: topic('compact') }, { atMs }, manifest)
    assert.equal(source.notes.length, notes.length)
    for (const [at, note] of notes.entries()) assert.match(source.notes[at]!, note)
    assert.deepEqual([...source.bytes.keys()], atMs === undefined ? ['t-0', 'schemas-0'] : ['schemas-0'])
  })
}

for (const [flaw, change] of Object.entries<(first: SavedTopic, second: SavedTopic) => Partial<SavedTopic>>({
  'two topics have the same name': first => ({ name: first.name }),
  'two topics share a log': first => ({ partitions: first.partitions }),
  'a topic has no partitions': () => ({ partitions: [] }),
  'a partition starts after its end': (_, second) => ({ partitions: [{ ...second.partitions[0]!, startOffset: 1 }] }),
})) {
  test(`a manifest is damaged if ${flaw}`, async () => {
    const { manifest } = await sourceOf({ t: { partitions: [{}] }, u: { partitions: [{}] } }, {})
    const [first, second] = manifest.topics as [SavedTopic, SavedTopic]
    const topics = [first, { ...second, ...change(first, second) }]
    await assert.rejects(sourceOf({}, {}, { topics }), /its topics contradict each other/)
  })
}

test('the age of a topic is that of its oldest batch with a timestamp', () => {
  const oldestMs = new Map<string, number>()
  for (const timestamp of [5, 0, -1, 7]) noteTimestamp(oldestMs, 't', timestamp)
  assert.equal(oldestMs.get('t'), 0)
})

/**
 * Builds a log of producer 1 with one batch per word. `d5` is a record with timestamp 5, and `C5` and `A5` are COMMIT
 * and ABORT markers. Each `^` raises the producer epoch of that batch by one.
 */
function logOf(text: string) {
  const batches = text.split(' ').map((word, offset) => {
    const producer = [1, word.split('^').length - 1] as const
    const choices = { timestamp: THEN + Number.parseInt(word.slice(1), 10), producer }
    return word[0] === 'd'
      ? data(offset, ['x'], choices)
      : marker(offset, word[0] === 'C' ? 'COMMIT' : 'ABORT', choices)
  })
  return { batches }
}

/** Cuts two partitions at timestamp 10. Returns the offsets of the COMMIT markers in the first that become aborts. */
async function abortedByCut(first: string, second: string) {
  const { manifest } = await sourceOf({ t: { partitions: [logOf(first), logOf(second)] } }, { atMs: THEN + 10 })
  return manifest.topics[0]!.partitions[0]!.lateCommits
}

// A cut keeps a commit only if it surely ended before the lost part of its producer began.
for (const { title, first, second, aborted } of [
  { title: 'keeps a commit that is older than the lost transaction', first: 'd1 C2', second: 'd3 C11', aborted: [] },
  { title: 'aborts a commit that is as old as the lost transaction', first: 'd1 C3', second: 'd3 C11', aborted: [1] },
  { title: 'keeps a commit if the lost transaction was aborted', first: 'd1 C3', second: 'd3 A11', aborted: [] },
  { title: 'keeps a commit if the lost transaction has no records', first: 'd1 C3', second: 'C11', aborted: [] },
  { title: 'dates the lost transaction by its first record', first: 'd1 C3', second: 'd2 d4 C11', aborted: [1] },
  {
    title: 'does not trust the timestamp of a record that is as new as its marker',
    first: 'd1 C3',
    second: 'd11 C11',
    aborted: [1],
  },
  {
    title: 'keeps a commit that is as old as the marker before the lost transaction',
    first: 'd1 C3',
    second: 'd0 A3 d0 C11',
    aborted: [],
  },
  {
    title: 'aborts a commit that is newer than the marker before the lost transaction',
    first: 'd1 C3',
    second: 'd0 A2 d0 C11',
    aborted: [1],
  },
  {
    title: 'compares a commit with the first of several lost transactions',
    first: 'd1 C3',
    second: 'd3 C11 d12 C13',
    aborted: [1],
  },
  {
    title: 'aborts an older commit with the epoch of the lost transaction',
    first: 'd1 C3^',
    second: 'd5 C11^',
    aborted: [1],
  },
  {
    title: 'keeps a commit with a lower epoch than the lost transaction',
    first: 'd1 C3^',
    second: 'd1^ C11^^',
    aborted: [],
  },
  {
    title: 'aborts a commit with a higher epoch than the lost transaction',
    first: 'd1^ C3^',
    second: 'd5 C11',
    aborted: [1],
  },
  {
    title: 'keeps a commit that precedes the lost transaction in the same partition',
    first: 'd5 C5 d5 C11',
    second: 'd12 C13',
    aborted: [],
  },
]) {
  test(`a cut ${title}`, async () => {
    assert.deepEqual(await abortedByCut(first, second), aborted)
  })
}

const commits = (count: number) => times(count, 'd1 C2').join(' ')

test('a cut aborts up to 100 commits of a producer', async () => {
  assert.equal((await abortedByCut(commits(100), 'd1 C11')).length, 100)
})

test('a cut keeps more than 100 commits that are older than the lost transaction', async () => {
  assert.deepEqual(await abortedByCut(commits(101), 'd3 C11'), [])
})

test('a cut is refused if it may have to abort more than 100 commits of a producer', async () => {
  await assert.rejects(abortedByCut(commits(101), 'd1 C11'), /cannot cut the backup at this time/)
})
