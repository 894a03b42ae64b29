import assert from 'node:assert/strict'
import { test } from 'node:test'
import { manifestKey } from '#src/tools/backup/format/keys.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { BackupFinder, selectTopics } from '#src/tools/restore/find-backup.js'
import type { TopicRestoreJob } from '#src/tools/restore/job.js'
import { group } from '../backup/restore/saved.js'
import { problemsWith } from '../problems.js'
import { hour, memoryBackups } from './jobs.js'

/**
 * Saves one backup for each text, oldest first. The words of a text mean:
 *
 * - a letter: a topic in the backup. With a trailing `'`, the topic has a different id.
 * - `only:A,B`: the backup was made with --topics A,B
 * - `foreign`: the backup is of another cluster
 * - `damaged`: its manifest is damaged
 * - `pruned`: it is deleted just before it is read
 * - `short`: it could not read its partitions, so they are empty
 */
async function backupsOf(texts: readonly string[]) {
  const backups = memoryBackups()
  const pruned = new Set<string>()
  for (const text of texts) {
    const words = text.split(' ')
    const partition = text.includes('short') ? { isStale: true as const } : { endOffset: 5 }
    const topics = words
      .filter(word => /^\w\d?'?$/.test(word))
      .map(id => [id.replace("'", ''), { id, partitions: [partition] }] as const)
    const { id, timeMs } = await backups.save(Object.fromEntries(topics), {
      selection: { topics: /only:(\S+)/.exec(text)?.[1]?.split(',') ?? [], exclude: [], without: [] },
      ...(words.includes('foreign') && { clusterId: 'other' }),
      ...(words.includes('short') ? { problems: problemsWith('unreadable') } : { groups: [group('g', 'classic', [])] }),
    })
    if (words.includes('damaged')) await backups.store.put(manifestKey(id, timeMs), Buffer.from('x'))
    if (words.includes('pruned')) pruned.add(manifestKey(id, timeMs))
  }
  const { bucket } = backups.store
  bucket.before = ({ key }) => pruned.has(key) && bucket.objects.delete(key)
  return backups
}

const at = (hours: number) => ({ at: { timeMs: hour(hours), text: 'then' } })
const idOf = (sequence: number) => `${sequence}-0123456789ab`
/** Shortens the backup ids in a text to their sequence numbers, and replaces the dates. */
const simplified = (text: string) => text.replaceAll('-0123456789ab', '').replace(/\d{4}-\d\d-\d\dT\S+Z/g, 'DATE')
const newerWarning = (id: number, topic: string) =>
  `backup ${id} has a newer state of ${topic}, but not all topics. To get that state, restore ${topic} alone`
const elsewhereWarning = (id: number, topic: string) =>
  `${topic} is not in this backup, but in backup ${id} from DATE. To get it, restore it by its name`

interface Search {
  readonly title: string
  readonly backups: readonly string[]
  /** The wanted topics. The default is topic a. */
  readonly topics?: readonly string[]
  readonly job?: Partial<TopicRestoreJob>
}

async function find({ backups, topics = ['a'], job }: Search) {
  return new BackupFinder((await backupsOf(backups)).job(topics, job)).find()
}

/** `chosen` and `next` are sequence numbers. The first backup has number 1. */
const FOUND: (Search & { chosen: number; next?: number; warnings?: string[] })[] = [
  { title: 'the newest backup is chosen', backups: ['a', 'a'], chosen: 2 },
  { title: 'a newer backup without the topic is skipped', backups: ['a', 'a', 'b'], chosen: 2 },
  { title: 'a backup that is pruned during the search is skipped', backups: ['a', 'a pruned'], chosen: 1 },
  { title: 'a damaged older backup is ignored', backups: ['a damaged', 'a'], chosen: 2 },
  { title: 'a named backup is not compared with others', backups: ["a'", 'a', 'a'], job: { backup: '2' }, chosen: 2 },
  {
    title: 'a named backup is chosen even if it is after the point in time',
    backups: ['a', 'a'],
    job: { backup: '2', ...at(1) },
    chosen: 2,
  },
  {
    title: 'a point in time chooses the last backup up to it, and names the next',
    backups: ['a', 'a', 'a', 'a'],
    job: at(2),
    chosen: 2,
    next: 3,
  },
  { title: 'the next backup is not named if it lacks the topic', backups: ['a', 'b', 'a'], job: at(1.5), chosen: 1 },
  {
    title: 'the oldest backup with the topic is chosen if none before the point in time has it',
    backups: ['b', 'b', 'a', 'a'],
    job: at(1.5),
    chosen: 3,
  },
  {
    title: 'the backup with all wanted topics is chosen, with a warning about a newer one',
    backups: ['a b', 'a', 'a'],
    topics: ['a', 'b'],
    chosen: 1,
    warnings: [newerWarning(3, 'a')],
  },
  {
    title: 'the warning about a deleted topic names the newest backup that has it',
    backups: ['a1 a2', 'a1 a2', 'a1'],
    topics: ['a*'],
    chosen: 3,
    warnings: [elsewhereWarning(2, 'a2')],
  },
  {
    title: 'a partial backup with a deleted topic is not preferred to a newer one of the whole cluster',
    backups: ['a1 a2', 'a1 a2 only:a1,a2', 'a1'],
    topics: ['a*'],
    chosen: 3,
    warnings: [elsewhereWarning(2, 'a2')],
  },
  {
    title: 'the search ends at a backup of another cluster',
    backups: ['a1 a2', 'a1 a2 foreign', 'a1'],
    topics: ['a*'],
    chosen: 3,
  },
  {
    title: 'a backup with more matches of a wildcard is preferred, and warnings about the partial one are dropped',
    backups: ['a1 a2', "a1' only:a1", 'a1 only:a1'],
    topics: ['a*'],
    chosen: 1,
    warnings: [newerWarning(3, 'a1')],
  },
  {
    title: 'an older backup is not chosen for a topic that the cluster has deleted since',
    backups: ['a1 a2', 'a1', 'a1 only:a1'],
    topics: ['a*'],
    chosen: 3,
    warnings: [elsewhereWarning(1, 'a2')],
  },
  {
    title: 'an older backup of the whole cluster is not chosen if it lacks a wanted topic',
    backups: ['a1 a2', 'a1 b only:a1,b'],
    topics: ['a*', 'b'],
    chosen: 2,
    warnings: [elsewhereWarning(1, 'a2')],
  },
  {
    title: 'an older backup is not chosen if it has selected a wanted topic but lacks it',
    backups: ['a1 a2 only:a*,b', 'a1 b only:a1,b'],
    topics: ['a*', 'b'],
    chosen: 2,
    warnings: [elsewhereWarning(1, 'a2')],
  },
  {
    title: 'the warning about a topic that was created again names the last backup of the old topic',
    backups: ["a'", "a'", 'a'],
    chosen: 3,
    warnings: ['a was deleted and created again after backup 2 from DATE. For the topic from before, add --backup 2'],
  },
  {
    title: 'a backup with unread partitions gets a warning about the records that it lacks',
    backups: ['a', 'a short'],
    chosen: 2,
    warnings: ['this backup lacks what backup 1 from DATE has: records of a-0'],
  },
]

for (const { chosen, next, warnings = [], ...search } of FOUND) {
  test(search.title, async () => {
    const found = await find(search)
    assert.equal(found.name.id, idOf(chosen))
    assert.equal(found.next?.id, next && idOf(next))
    assert.deepEqual(found.warnings.map(simplified), warnings)
  })
}

const REFUSED: (Search & { message: RegExp })[] = [
  { title: 'the store is empty', backups: [], message: /^there is no completed backup in memory/ },
  {
    title: 'the named backup does not exist',
    backups: ['a'],
    job: { backup: '2' },
    message: /^there is no backup 2 in memory/,
  },
  { title: 'the only backup is damaged', backups: ['a damaged'], message: /^manifests.* is damaged: [^.]*$/ },
  {
    title: 'the newest backup is damaged, and suggests an older one',
    backups: ['a', 'a damaged'],
    message: /is damaged: .*To restore backup 1-0123456789ab .*, add --backup 1-0123456789ab$/,
  },
  {
    title: 'only a damaged backup may have the topic',
    backups: ['b', 'a damaged'],
    message: /^no backup in memory:\/\/ has a topic 'a', but .* is damaged/,
  },
  {
    title: 'the topics are in different backups',
    backups: ['a', 'b'],
    topics: ['a', 'b'],
    message: /^no single backup has all of a, b\./,
  },
  {
    title: 'the named backup lacks the topic',
    backups: ['a', 'b'],
    job: { backup: '2' },
    message: /^backup 2 has no topic 'a'/,
  },
  {
    title: 'a topic is misspelled, and suggests a similar name',
    backups: ['a1'],
    topics: ['a1', 'a11'],
    message: /^no backup in memory:\/\/ has a topic 'a11'\. Did you mean 'a1'\?$/,
  },
  {
    title: 'all matches of a wildcard are excluded',
    backups: ['a1'],
    job: { selection: { topics: ['a*'], exclude: ['a1'] } },
    message: /has a topic 'a\*' that is not excluded$/,
  },
]

for (const { message, ...search } of REFUSED) {
  test(`the search fails if ${search.title}`, async () => {
    await assert.rejects(find(search), { message })
  })
}

test('the search counts the backups for the user, and can be stopped between two of them', async () => {
  const { job } = await backupsOf(['a', 'b', 'b'])
  const stop = new AbortController()
  const steps: unknown[] = []
  const onProgress = (step: unknown) => steps.push(step) === 2 && stop.abort(new Error('stopped'))
  await assert.rejects(new BackupFinder(job(['a'], { signal: stop.signal, onProgress })).find(), /stopped/)
  assert.deepEqual(
    steps,
    [1, 2].map(backups => ({ step: 'search', backups })),
  )
})

test('the topic of a registry is selected only by its name', () => {
  const topics = ['_schemas', 'mine', 'orders'].map(name => ({ name }))
  const manifest = { topics, brokerOptions: { node: { 'registry.topic': 'mine' } } } as unknown as BackupManifest
  const select = (...topics: string[]) =>
    selectTopics(manifest, { selection: { topics, exclude: [] } }).map(({ name }) => name)
  assert.deepEqual(select('*'), ['orders'])
  assert.deepEqual(select('mine'), ['mine'])
  assert.deepEqual(select('_schemas'), ['_schemas'])
})
