import assert from 'node:assert/strict'
import { test } from 'node:test'
import { manifestKey } from '#src/tools/backup/format/keys.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { BackupFinder, selectTopics } from '#src/tools/restore/find-backup.js'
import type { TopicRestoreJob } from '#src/tools/restore/job.js'
import { group } from '../backup/restore/saved.js'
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
      ...(words.includes('short') ? { problems: ['unreadable'] } : { groups: [group('g', 'classic', [])] }),
    })
    if (words.includes('damaged')) await backups.store.put(manifestKey(id, timeMs), Buffer.from('x'))
    if (words.includes('pruned')) pruned.add(manifestKey(id, timeMs))
  }
  const { bucket } = backups.store
  bucket.before = ({ key }) => pruned.has(key) && bucket.objects.delete(key)
  return backups
}

const at = (hours: number) => ({ at: { timeMs: hour(hours), text: 'then' } })
const CASES: [backups: string[], topics: string, expected: RegExp, changes?: Partial<TopicRestoreJob>][] = [
  [['a', 'a'], 'a', /^2$/],
  [['a', 'a', 'b'], 'a', /^2$/],
  [['a', 'a pruned'], 'a', /^1$/],
  [['a damaged', 'a'], 'a', /^2$/],
  [["a'", 'a', 'a'], 'a', /^2$/, { backup: '2' }],
  [['a', 'a'], 'a', /^2$/, { backup: '2', ...at(1) }],
  [['a', 'a', 'a', 'a'], 'a', /^2 before 3$/, at(2)],
  [['a', 'b', 'a'], 'a', /^1$/, at(1.5)],
  [['b', 'b', 'a', 'a'], 'a', /^3$/, at(1.5)],
  [['a b', 'a', 'a'], 'a,b', /^1; backup 3 has a newer state of a, but not all topics[^;]*$/],
  [['a1 a2', 'a1 a2', 'a1'], 'a*', /^3; a2 is not in this backup, but in backup 2 [^;]*$/],
  [['a1 a2', 'a1 a2 only:a1,a2', 'a1'], 'a*', /^3; a2 is not in this backup, but in backup 2 [^;]*$/],
  [['a1 a2', 'a1 a2 foreign', 'a1'], 'a*', /^3$/],
  [['a1 a2', "a1' only:a1", 'a1 only:a1'], 'a*', /^1; backup 3 has a newer state of a1[^;]*$/],
  [['a1 a2', 'a1', 'a1 only:a1'], 'a*', /^3; a2 is not in this backup, but in backup 1 /],
  [['a1 a2', 'a1 b only:a1,b'], 'a*,b', /^2; a2 is not in this backup/],
  [['a1 a2 only:a*,b', 'a1 b only:a1,b'], 'a*,b', /^2; a2 is not in this backup/],
  [["a'", "a'", 'a'], 'a', /^3; a was deleted and created again after backup 2 .*add --backup 2$/],
  [['a', 'a short'], 'a', /^2; this backup lacks what backup 1 from \S+ has: records of a-0$/],
  [[], 'a', /^there is no completed backup in memory/],
  [['a'], 'a', /^there is no backup 2 in memory/, { backup: '2' }],
  [['a damaged'], 'a', /^manifests.* is damaged: [^.]*$/],
  [['a', 'a damaged'], 'a', /is damaged: .*To restore backup 1 .*, add --backup 1$/],
  [['b', 'a damaged'], 'a', /^no backup in memory:\/\/ has a topic 'a', but .* is damaged/],
  [['a', 'b'], 'a,b', /^no single backup has all of a, b\./],
  [['a', 'b'], 'a', /^backup 2 has no topic 'a'/, { backup: '2' }],
  [['a1'], 'a1,a11', /^no backup in memory:\/\/ has a topic 'a11'\. Did you mean 'a1'\?$/],
  [['a1'], '', /has a topic 'a\*' that is not excluded$/, { selection: { topics: ['a*'], exclude: ['a1'] } }],
]

for (const [texts, topics, expected, changes] of CASES) {
  test(`a search for '${topics}' in [${texts.join(' | ')}] ${changes ? JSON.stringify(changes) : ''}`, async () => {
    const outcome = await new BackupFinder((await backupsOf(texts)).job(topics.split(','), changes)).find().then(
      ({ name, next, warnings }) => [next ? `${name.id} before ${next.id}` : name.id, ...warnings].join('; '),
      error => error.message,
    )
    assert.match(outcome.replaceAll('-0123456789ab', ''), expected)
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
  assert.deepEqual([select('*'), select('mine'), select('_schemas')], [['orders'], ['mine'], ['_schemas']])
})
