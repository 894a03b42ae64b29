/** Tests which backup, topics and offsets a cluster restore chooses. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { manifestKey } from '#src/tools/backup/format/keys.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { type BackupChoices, chooseBackup } from '#src/tools/backup/restore/choice.js'
import { noteTimestamp, readSource } from '#src/tools/backup/restore/source.js'
import { MemoryStore } from '../../../../support/stores/memory-store.js'
import { data, group, marker, saveBackup, THEN, type TopicToSave } from './saved.js'

const hour = (number: number) => THEN + number * 3_600_000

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
      ...{ id: `${at + 1}-0123456789ab`, timeMs: hour(Number(flag('at')[0] ?? at + 1)) },
      ...(!text.includes('old') && { selection: { topics: flag('only'), exclude: flag('not'), without: [] } }),
      ...(text.includes('foreign') && { clusterId: 'other' }),
      ...(text.includes('short') && { problems: ['unreadable'] }),
    })
    if (text.includes('damaged')) await store.put(manifestKey(id, timeMs), Buffer.from('x'))
  }
  return store
}

const times = (count: number, text: string): string[] => Array(count).fill(text)
const PART = 'this backup was made with --topics a, so it has only a part of the cluster'
const CASES: [backups: string[], expected: RegExp, choices?: BackupChoices & { allowsAnyAge?: boolean }][] = [
  [[], /^there is no completed backup/],
  [[], /^there is no completed backup/, { backup: '1' }],
  [['a'], /^there is no backup 2 /, { backup: '2' }],
  [['a', 'a damaged'], /is damaged/],
  [['a b', 'a'], /^2 after 1 read$/],
  [['a', 'a', 'a'], /^2 before 3 after 1 read$/, { atMs: hour(2) }],
  [['a only:a', 'a'], new RegExp(`^1 after 1 read; ${PART}$`), { atMs: hour(0) }],
  [['a b', 'a only:a', 'a'], new RegExp(`^2 after 1 read; ${PART}$`), { backup: '2' }],
  [['a b', 'a only:a'], /^1 after 2 read; backup 2 .* is newer, but was made with --topics a\. .*--backup 2$/],
  [['a b', 'a only:a'], new RegExp(`^2 after 1 read; ${PART}$`), { topics: ['a'] }],
  [['a b', 'a damaged', 'a only:a'], /^1 after/],
  [['a b', 'a b foreign', 'a only:a'], new RegExp(`^3 after 2 read; ${PART}$`)],
  [['a b c', 'a b only:a,b', 'a only:a'], /^1 after 3 read; backup 3 [^;]*$/],
  [['a b', 'b only:b', 'a only:a'], /^1 after 3 read; backup 3 [^;]*$/],
  [['b only:b', 'b only:b', 'a only:a'], /^3 after 3 read; .*; this backup lacks what backup 2 \S+ \S+ has: topic b$/],
  [['b only:b', 'a c only:a,c'], /^2 after/, { topics: ['a', 'b'] }],
  [['a b only:a,b', 'a c only:a,c'], /^1 after/, { topics: ['a', 'b'] }],
  [['a b', 'a c only:a,c'], /^2 after 2 read; [^;]*$/, { topics: ['a', 'x'] }],
  [['a b', 'a', 'a only:a'], /^3 after 3 read; .*lacks what backup 1 /],
  [['a b', 'a', 'a only:a,x', 'a only:a'], /^4 after 4 read/],
  [['a b', 'a only:a at:27'], /^1 after/],
  [['a b', 'a only:a at:28'], /^backup 1 .* has more topics; backup 2 .*Choose one with --backup$/],
  [['a b', 'a only:a at:28'], /^1 after/, { allowsAnyAge: true }],
  [['a b old', 'a b old', 'a old'], /^3 after 3 read; this backup lacks what backup 2 /],
  [['a b old', 'a old', 'a old'], /^3 after 3 read$/],
  [['a', 'a short'], /^2 after 2 read; this backup lacks what backup 1 .* records of a-0$/],
  [['a b', ...times(20, 'a not:b')], /^21 .*lacks what backup 1 /],
  [['a b', ...times(21, 'a not:b')], /^22 [^;]*; this backup was made with --exclude b[^;]*$/],
  [['a b', ...times(22, 'a only:a')], /^1 after/],
  [['a b', ...times(21, 'a'), 'a only:a'], new RegExp(`^23 [^;]*; ${PART}$`)],
  [['a b', ...times(21, 'a b only:b not:b'), 'a not:b'], /^23 after 22 read/],
]

for (const [texts, expected, choices = {}] of CASES) {
  const shown = texts.length > 9 ? `${texts.length} backups up to ${texts.at(-1)}` : texts.join(' | ')
  test(`the choice among [${shown}] with ${JSON.stringify(choices)}`, async () => {
    const store = await storeWith(texts)
    const outcome = await chooseBackup(store, choices).then(
      ({ name, next, notes }) => {
        const reads = store.bucket.calls.filter(call => call.name === 'get').length
        return [`${name.id}${next ? ` before ${next.id}` : ''} after ${reads} read`, ...notes].join('; ')
      },
      error => error.message,
    )
    assert.match(outcome.replaceAll('-0123456789ab', ''), expected)
  })
}

async function sourceOf(topics: Record<string, TopicToSave>, choices: BackupChoices, rest?: Partial<BackupManifest>) {
  const store = new MemoryStore()
  await saveBackup(store, topics, rest)
  return readSource(store, choices, 'schemas')
}

test('a restore says what its backup or its cut cannot promise', async () => {
  const partitions = [{ batches: [data(0, ['a'], { timestamp: THEN + 1 })] }]
  const topic = (policy: string) => ({ partitions, options: { 'cleanup.policy': policy } })
  const groups = [group('g', 'classic', [])]
  for (const [policy, atMs, rest, expected] of [
    ['compact', undefined, { groups }, /^$/],
    ['compact', undefined, { hasExactOffsets: false }, /^$/],
    ['compact', undefined, { hasExactOffsets: false, groups }, /^groups that commit in transactions may be behind/],
    ['compact', undefined, { problems: ['loss'] }, /^the backup reports: loss$/],
    ['delete', THEN, {}, /^the records are cut at [^;]*$/],
    ['compact', THEN, {}, /^the records are cut at .*;keys that changed .* to compaction in t$/],
  ] as const) {
    const { notes, bytes } = await sourceOf({ t: topic(policy), schemas: topic('compact') }, { atMs }, rest)
    assert.match(notes.join(';'), expected)
    assert.deepEqual([...bytes.keys()], atMs === undefined ? ['t-0', 'schemas-0'] : ['schemas-0'])
  }
})

test('a manifest whose topics contradict each other is damaged', async () => {
  const { manifest } = await sourceOf({ t: { partitions: [{}] }, u: { partitions: [{}] } }, {})
  const [t, u] = manifest.topics
  const reversed = [{ ...u!.partitions[0]!, startOffset: 1 }]
  for (const changes of [{ name: 't' }, { partitions: t!.partitions }, { partitions: [] }, { partitions: reversed }]) {
    await assert.rejects(sourceOf({}, {}, { topics: [t!, { ...u!, ...changes }] }), /its topics contradict each other/)
  }
})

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

test('a cut keeps a commit only if it surely ended before the lost part of its producer began', async () => {
  for (const [first, second, aborted] of [
    ['d1 C2', 'd3 C11', []],
    ['d1 C3', 'd3 C11', [1]],
    ['d1 C3', 'd3 A11', []],
    ['d1 C3', 'C11', []],
    ['d1 C3', 'd2 d4 C11', [1]],
    ['d1 C3', 'd11 C11', [1]],
    ['d1 C3', 'd0 A3 d0 C11', []],
    ['d1 C3', 'd0 A2 d0 C11', [1]],
    ['d1 C3', 'd3 C11 d12 C13', [1]],
    ['d1 C3^', 'd5 C11^', [1]],
    ['d1 C3^', 'd1^ C11^^', []],
    ['d1^ C3^', 'd5 C11', [1]],
    ['d5 C5 d5 C11', 'd12 C13', []],
  ] as const) {
    const { manifest } = await sourceOf({ t: { partitions: [logOf(first), logOf(second)] } }, { atMs: THEN + 10 })
    assert.deepEqual(manifest.topics[0]!.partitions[0]!.lateCommits, aborted, `${first} | ${second}`)
  }
})

test('a cut aborts up to 100 commits of a producer, and is refused if it may have to abort more', async () => {
  const cut = async (count: number, lost: string) => {
    const partitions = [logOf(times(count, 'd1 C2').join(' ')), logOf(lost)]
    const { manifest } = await sourceOf({ t: { partitions } }, { atMs: THEN + 10 })
    return manifest.topics[0]!.partitions[0]!.lateCommits.length
  }
  assert.deepEqual([await cut(100, 'd1 C11'), await cut(101, 'd3 C11')], [100, 0])
  await assert.rejects(cut(101, 'd1 C11'), /cannot cut the backup at this time/)
})
