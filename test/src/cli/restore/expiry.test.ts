import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { data, type TopicToSave } from '../../tools/backup/restore/saved.js'
import { runRestore, startTarget } from './running.js'

const DAY_MS = 86_400_000
const NOW = Date.now()
const REFUSAL = /nothing was restored, because retention would .*--keep-old-records.*--allow-expiry/s
const { newBackups, ok } = await startTarget()

/** A topic with seven days of retention, and one record for each of these ages in days. */
function aged(days: readonly number[], hasChunkPerBatch = false, options = {}): TopicToSave {
  const batches = days.map((age, at) => data(at, ['v'], { timestamp: Math.round(NOW - age * DAY_MS) }))
  return { inherited: { 'retention.ms': String(7 * DAY_MS) }, options, partitions: [{ batches, hasChunkPerBatch }] }
}

async function save(topics: Record<string, TopicToSave>, days: number) {
  const backups = await newBackups()
  await backups.save(topics, { timeMs: Math.round(NOW - days * DAY_MS) })
  return backups
}

test('a restore of expired records into directories writes nothing, until a flag decides', async () => {
  const { folder } = await save({ t: aged([10, 10]) }, 10)
  const refused = await runRestore(`${folder} --data ${folder}-new`)
  assert.match(refused.stderr, REFUSAL)
  assert.deepEqual([refused.status, existsSync(join(`${folder}-new`))], [1, false])
  for (const flag of ['--keep-old-records', '--allow-expiry'])
    assert.equal((await runRestore(`${folder} --data ${folder}${flag} ${flag}`)).status, 0)
})

test('a restore of expired records into a cluster creates no topic, until a flag decides', async () => {
  const backups = await save({ gone: aged([10, 10]) }, 10)
  await backups.expect('--topics gone --yes', 1, REFUSAL)
  assert.doesNotMatch(await ok('topics list'), /gone/)
  await backups.expect('--topics gone --yes --allow-expiry')
})

for (const hasChunkPerBatch of [false, true]) {
  const layout = hasChunkPerBatch ? 'many chunks' : 'one chunk'

  test(`expired records before new ones are refused in ${layout}`, async () => {
    const backups = await save({ mixed: aged([8, 8, 0], hasChunkPerBatch) }, 0)
    await backups.expect('--topics mixed --dry-run', 1, REFUSAL)
  })

  test(`last night's backup needs no flag in ${layout}, although its oldest segment has expired since`, async () => {
    const backups = await save({ daily: aged([14, 11, 7.5, 6, 3, 1], hasChunkPerBatch) }, 0.9)
    await backups.expect('--topics daily --dry-run')
  })
}

test('a backup of three days ago is refused, because days of its records have expired', async () => {
  const backups = await save({ stale: aged([9.5, 8, 6, 3], true, { 'segment.ms': String(DAY_MS) }) }, 3)
  await backups.expect('--topics stale --dry-run', 1, REFUSAL)
})

test('old records of a compacted topic need no flag', async () => {
  const backups = await save({ table: aged([10], false, { 'cleanup.policy': 'compact' }) }, 10)
  await backups.expect('--topics table --dry-run')
})

test('a partition is refused only if it exceeds retention.bytes by more than a segment', async () => {
  const sized = (mebibytes: number): TopicToSave => ({
    options: { 'retention.bytes': String(2 ** 20), 'segment.bytes': String(2 ** 20) },
    partitions: [{ batches: [data(0, ['x'.repeat(mebibytes * 2 ** 19)], { timestamp: NOW })] }],
  })
  const backups = await save({ full: sized(2), overfull: sized(3) }, 0)
  await backups.expect('--topics full --dry-run')
  await backups.expect('--topics overfull --dry-run', 1, /overfull \(retention.bytes=1048576\)/)
})

test('records before the start offset do not count, because they are not restored', async () => {
  const topic = aged([20, 12, 1])
  const backups = await save({ trimmed: { ...topic, partitions: [{ ...topic.partitions[0], startOffset: 2 }] } }, 0)
  await backups.expect('--topics trimmed --dry-run')
})
