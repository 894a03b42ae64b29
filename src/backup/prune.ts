/*
 * Deletes old backups, and the objects that no other backup needs. It may run at any time, also during backups, because
 * of the order of its listings: first the objects and manifests that it may delete, then the leases, then the manifests
 * again. For any backup that runs meanwhile, one of these holds:
 *
 *   - Its lease was deleted before the leases were listed. Then it has failed, or the last listing has its manifest.
 *   - Its lease is listed. Then its objects stay, and so does the backup that it continues.
 *   - Its lease was written later. Then the first listing has none of its objects. It has chosen the backup to continue
 *     after writing the lease, so that one is at least as new as the newest of the first listing, and all those stay.
 *
 * Manifests are deleted before their objects, so an interruption leaves only complete backups.
 */
import { batches, sum } from '../base/lists.js'
import type { ObjectStore, StoredObject, UnfinishedUpload } from '../object-store/object-store.js'
import { damaged } from './format/document.js'
import { type DataObject, type IndexReference, neededPart, objectsOf, readPage } from './format/index-pages.js'
import { type BackupName, DATA, INDEX, MANIFESTS, RUNNING, sequenceOf, writerOf } from './format/keys.js'
import { listBackups, readManifest } from './format/manifest.js'
import { ahead, neededObjects, startOffsetsOf } from './format/read-batches.js'
import { expectPrunable, type InUse } from './invariants.js'
import { LEASE_MS } from './lease.js'

const KEYS_PER_CALL = 1000

export interface PrunePlan {
  readonly expired: readonly BackupName[]
  readonly kept: number
  /** Data objects, index pages, and the leases of backups that have died. */
  readonly objects: readonly StoredObject[]
  readonly bytes: number
  readonly uploads: readonly UnfinishedUpload[]
  readonly inUse: InUse
}

/**
 * Keeps the backups of the last `keepMs`, and always the newest. Rejects if one of them cannot be read, because what it
 * needs is not known then, and if the newest lacks data, because an older one may be the last that can be restored.
 * What a plan deletes is never needed again, so it may be carried out much later.
 */
export async function planPrune(
  store: ObjectStore,
  keepMs: number,
  nowMs: number,
  signal: AbortSignal,
): Promise<PrunePlan> {
  const objects = await own([DATA, INDEX], prefix => store.list(prefix, signal))
  const uploads = await own([DATA, INDEX, MANIFESTS, RUNNING], prefix => store.listUnfinished(prefix, signal))
  const candidates = await allBackups(store, signal)
  const leases = await own([RUNNING], prefix => store.list(prefix, signal))
  const backups = await allBackups(store, signal)

  // Both clocks must say that a lease is old. The store's has reached at least the time of its newest object.
  const storeMs = [...objects, ...leases].reduce((most, { modifiedMs }) => Math.max(most, modifiedMs), 0)
  const deadBeforeMs = Math.min(nowMs, storeMs) - LEASE_MS
  const running = new Set(leases.filter(one => one.modifiedMs > deadBeforeMs).map(({ key }) => writerOf(key)!))
  const continued = new Set([...running].map(id => sequenceOf(id) - 1))
  const expired = candidates.filter(({ id, timeMs }) => {
    const sequence = sequenceOf(id)
    return timeMs < nowMs - keepMs && sequence < sequenceOf(candidates[0]!.id) && !continued.has(sequence)
  })
  const expiredKeys = new Set(expired.map(({ key }) => key))
  const kept = backups.filter(({ key }) => !expiredKeys.has(key))
  const needed = await neededBytes(store, kept, signal)
  const sizes = new Map(objects.map(({ key, size }) => [key, size]))
  const isDoubtful = (key: string) => (sizes.get(key) ?? 0) < needed.get(key)!
  if ([...needed.keys()].some(isDoubtful)) await expectData(store, backups[0]!, isDoubtful, signal)
  // This matters only if a listing has left out a new lease or manifest, which a store must not do.
  const isRecent = ({ key, modifiedMs }: StoredObject) =>
    modifiedMs > deadBeforeMs && sequenceOf(writerOf(key)!) > sequenceOf(backups[0]?.id ?? '0')
  const garbage = [...objects, ...leases].filter(
    one => !needed.has(one.key) && !running.has(writerOf(one.key)!) && !isRecent(one),
  )
  return {
    expired,
    kept: kept.length,
    objects: garbage,
    bytes: sum(garbage.map(({ size }) => size)),
    uploads: uploads.filter(({ key, startedMs }) => !running.has(writerOf(key)!) && startedMs < deadBeforeMs),
    inUse: {
      newestSequence: candidates.reduce((most, { id }) => Math.max(most, sequenceOf(id)), 0),
      keys: new Set([...kept.map(({ key }) => key), ...needed.keys()]),
      running,
    },
  }
}

export async function prune(store: ObjectStore, plan: PrunePlan, signal: AbortSignal): Promise<void> {
  for (const { key } of [...plan.expired, ...plan.objects]) expectPrunable(key, plan.inUse)
  for (const some of [plan.expired, plan.objects]) {
    const keys = some.map(({ key }) => key)
    for (const batch of batches(keys, KEYS_PER_CALL)) await store.delete(batch, signal)
  }
  for (const upload of plan.uploads) await store.abortUnfinished(upload, signal)
}

export async function allBackups(store: ObjectStore, signal: AbortSignal): Promise<BackupName[]> {
  const names: BackupName[] = []
  for await (const name of listBackups(store, signal)) names.push(name)
  return names
}

/** Leaves out the files of others. */
async function own<T extends { readonly key: string }>(
  prefixes: readonly string[],
  list: (prefix: string) => AsyncIterable<readonly T[]>,
): Promise<T[]> {
  const found: T[] = []
  for (const prefix of prefixes) {
    for await (const page of list(prefix)) for (const one of page) if (writerOf(one.key) !== null) found.push(one)
  }
  return found
}

/** Asks the store, because the listing does not have the objects of a backup that has completed since. */
async function expectData(
  store: ObjectStore,
  name: BackupName,
  isDoubtful: (key: string) => boolean,
  signal: AbortSignal,
) {
  for await (const object of neededObjects(store, await readManifest(store, name, signal), signal)) {
    if (!isDoubtful(object.key)) continue
    const count = await store.read(object.key, endOf(object) - 1, Buffer.alloc(1), signal)
    if (count === 0) throw damaged(store, object.key, 'it is too short')
  }
}

function endOf({ chunks }: DataObject): number {
  return chunks.at(-1)!.position + chunks.at(-1)!.size
}

/** The keys that the backups need, each with the least size of its object. It is 0 for the pages, which were read. */
async function neededBytes(store: ObjectStore, names: readonly BackupName[], signal: AbortSignal) {
  const roots = new Map<string, IndexReference>()
  const startOffsets = new Map<string, number>()
  for await (const { topics, index } of ahead(names, name => readManifest(store, name, signal))) {
    for (const page of index) roots.set(page.key, page)
    for (const [log, offset] of startOffsetsOf(topics)) {
      startOffsets.set(log, Math.min(offset, startOffsets.get(log) ?? offset))
    }
  }
  const keys = new Map<string, number>()
  const readOnce = async (page: IndexReference) => {
    if (keys.has(page.key)) return { children: [], objects: [] }
    keys.set(page.key, 0)
    return readPage(store, page, signal)
  }
  for await (const object of objectsOf([...roots.values()], readOnce)) {
    const part = neededPart(object, startOffsets)
    if (part !== null) keys.set(object.key, endOf(part))
  }
  return keys
}
