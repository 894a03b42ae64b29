/**
 * Tests the safeguards of a backup run: its lease in the store, the record of the completed backup that it writes to
 * the cluster, and the check for a mistyped --keep.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { encodeBackupMark } from '#src/kafka-client/admin/backup-groups.js'
import type { Client } from '#src/kafka-client/client.js'
import { Failure } from '#src/kafka-client/failure.js'
import { StoreFailure } from '#src/object-store/object-store.js'
import { dataKey, indexKey, leaseKey, receiptKey } from '#src/tools/backup/format/keys.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { expectMeant } from '#src/tools/backup/keep.js'
import { LEASE_MS, Lease, readNeeds } from '#src/tools/backup/lease.js'
import { commitMark, findMark } from '#src/tools/backup/mark.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'

const { signal } = new AbortController()
const [MINUTE_MS, HOUR_MS] = [60_000, 3_600_000]
const folders = ({ bucket }: MemoryStore) =>
  bucket
    .keys()
    .map(key => key.split('/')[0])
    .join(' ')
const publish = (lease: Lease) => lease.publish({ id: lease.id, timeMs: 0, problems: [] } as unknown as BackupManifest)

test('the end of a lease deletes only what no backup and no later run can use', async () => {
  for (const [hasReceipt, outcome, left] of [
    [false, 'failed', 'progress'],
    [true, 'failed', 'data progress progress'],
    [true, 'published', 'data index manifests'],
    [false, 'in doubt', 'data index progress running'],
  ] as const) {
    const store = new MemoryStore()
    const replaced = receiptKey('1-0123456789ab', 0)
    await store.put(replaced, Buffer.alloc(0))
    const lease = await Lease.take(store, signal, () => 0)
    for (const key of [dataKey, indexKey, ...(hasReceipt ? [receiptKey] : [])])
      await lease.put(key(lease.id, 0), Buffer.alloc(0))
    store.bucket.before = ({ name }) => assert.ok(name !== 'put' || outcome === 'published')
    if (outcome !== 'failed') await publish(lease).catch(() => {})
    await lease.end([replaced])
    assert.equal(folders(store), left, outcome)
  }
})

test('a lease whose first write is not confirmed is removed', async () => {
  const store = new MemoryStore()
  store.bucket.after = ({ name }) => assert.notEqual(name, 'put', 'lost')
  await assert.rejects(
    Lease.take(store, signal, () => 0),
    /lost/,
  )
  assert.equal(folders(store), '')
})

test('nothing is published if the lease was not renewed for half of its time, even if the clock goes back', async () => {
  for (const [afterWrite, atPublish, isPublished] of [
    [0, LEASE_MS / 2, true],
    [0, LEASE_MS / 2 + 1, false],
    [LEASE_MS / 2 + 1, 0, false],
  ] as const) {
    const store = new MemoryStore()
    let nowMs = 0
    store.bucket.after = () => (nowMs = afterWrite)
    const lease = await Lease.take(store, signal, () => nowMs)
    nowMs = atPublish
    await publish(lease).catch(error => assert.match(error.message, /suspended for hours/))
    await lease.end()
    assert.equal(folders(store), isPublished ? 'manifests' : '')
  }
})

test('a lease that is gone needs nothing, but one that cannot be read stops a prune', async () => {
  const store = new MemoryStore()
  const lease = await Lease.take(store, signal, () => 0, { sequence: 2, needs: ['a', 'b'] })
  const read = () => readNeeds(store, leaseKey(lease.id), signal)
  assert.deepEqual(await read(), ['a', 'b'])
  await lease.end()
  assert.deepEqual(await read(), [])
  for (const error of [new StoreFailure('damaged', ''), Object.assign(new Error(), { kind: 'missing' })]) {
    await assert.rejects(readNeeds({ get: () => Promise.reject(error) } as never, '', signal), error)
  }
})

test('a mark is committed in parts, ignores deleted topics, and is found only for its own backup', async () => {
  const mark = { completedMs: 5, destination: '', intervalMs: null, problems: 0 }
  const manifest = { completedMs: 5, topics: [{ name: 't', partitions: Array(501).fill({ endOffset: 7 }) }] } as never
  const codes = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.GROUP_AUTHORIZATION_FAILED]
  const seen: unknown[] = []
  const toCoordinator = async (
    _: string,
    __: unknown,
    { topics }: never,
    outcomesOf: (response: object) => unknown,
  ) => {
    const { partitions } = topics[0] as { partitions: unknown[] }
    await Promise.resolve()
    seen.push([partitions.length, outcomesOf({ topics: [{ partitions: codes.map(errorCode => ({ errorCode })) }] })])
  }
  await commitMark({ toCoordinator } as unknown as Client, 'b', manifest, mark)
  assert.deepEqual(
    seen,
    [500, 1].map(count => [count, [{ errorCode: codes[1] }]]),
  )
  const find = (toCoordinator: () => Promise<unknown>) => findMark({ toCoordinator } as never, 'b', manifest)
  const marked = (...times: number[]) => {
    const partitions = times.map(completedMs => ({ metadata: encodeBackupMark({ ...mark, completedMs }) }))
    return find(async () => ({ groups: [{ topics: [{ partitions }] }] }))
  }
  const states = [await marked(4, 5), await marked(4), await find(() => Promise.reject(new Failure('')))]
  assert.deepEqual(states, ['found', 'missing', 'unknown'])
})

test('--keep is refused if it looks like days without a unit, or like months and would delete a backup', () => {
  const yesterday = 20 * HOUR_MS
  for (const [text, ms, message] of [
    ['0', 0, /write 0ms to keep only the newest/],
    ['6m', 6 * MINUTE_MS, /would delete backups/],
    ['121m', 121 * MINUTE_MS, /would delete backups/],
    ['1200m', yesterday, /^meant$/],
    ['1d120m', 26 * HOUR_MS, /would delete backups/],
    ['1d121m', 26 * HOUR_MS + MINUTE_MS, /^meant$/],
    ['1h6m', 66 * MINUTE_MS, /^meant$/],
  ] as const) {
    assert.throws(
      () => {
        expectMeant({ text, ms }, [{ key: '', id: '', timeMs: 0 }])
        throw new Error('meant')
      },
      { message },
    )
  }
})
