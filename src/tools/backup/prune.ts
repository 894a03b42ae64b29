/*
 * Deletes old backups, and the objects that no remaining backup needs. Pruning is safe during a backup because it lists
 * the store in this order: the objects and manifests that it may delete, the receipts, the leases, and the manifests
 * again. Each concurrent run falls into one of three cases:
 *
 *   - The run deleted its lease before we read it. Then the run has failed, or our last listing has its manifest.
 *   - We see the run's lease. Then we keep its objects, its base backup, and the interrupted runs that it resumes.
 *   - The run wrote its lease after we listed the leases. Then our first listing has none of its objects. After writing
 *     the lease, the run checks that no backup replaces its base. So we saw no replacement either, and keep the base.
 *     The run also reads the receipts that it resumes from. So we saw those too, and keep their objects.
 *
 * Manifests are deleted before their objects, so an interruption leaves only complete backups.
 */
import { mapConcurrently } from '../../base/concurrency.js'
import { batches, sum } from '../../base/lists.js'
import type { ObjectStore, StoredObject, UnfinishedUpload } from '../../object-store/object-store.js'
import { damaged, nullIfDamaged } from './format/document.js'
import { type IndexReference, neededPart, readPage, walkIndex } from './format/index-pages.js'
import { type BackupName, DATA, INDEX, MANIFESTS, PROGRESS, RUNNING, sequenceOf, writerOf } from './format/keys.js'
import { chunkEnd, listOwn } from './format/listing.js'
import { listBackups, readManifest } from './format/manifest.js'
import { ahead, neededObjects, startOffsetsOf } from './format/read-batches.js'
import { listReceipts } from './interrupted-runs.js'
import { expectPrunable, type InUse } from './invariants.js'
import { LastCopies } from './last-copies.js'
import { LEASE_MS, readNeeds } from './lease.js'

const KEYS_PER_CALL = 1000
/** How long interrupted backups stay resumable after their last upload. Later prunes delete their objects. */
const RECEIPT_MS = 14 * 86_400_000
/** How far the store's clock may be behind ours. Used if the store is full, so its timestamps are all old. */
const CLOCK_ERROR_MS = 18 * 3_600_000

export interface PruneOptions {
  /** Also delete the expired backups that no newer one replaces. */
  readonly dropsLastCopies?: boolean | undefined
  /** Whether a backup has just failed for lack of space. */
  readonly isStoreFull?: boolean
}

export interface PrunePlan {
  readonly expired: readonly BackupName[]
  /** The old backups that have data which no newer one has. They are kept unless `dropsLastCopies` is set. */
  readonly lastCopies: readonly { readonly id: string; readonly reason: string }[]
  readonly kept: number
  /** The objects to delete: unused data and index pages, and the leases and receipts of dead runs. */
  readonly objects: readonly StoredObject[]
  readonly bytes: number
  readonly uploads: readonly UnfinishedUpload[]
  readonly inUse: InUse
  readonly plannedMs: number
}

/**
 * Plans what to delete. The plan stays valid, so it can be carried out much later. It keeps the newest backup, backups
 * younger than `keepMs`, and backups with data that no newer backup has.
 *
 * Rejects if a kept manifest is unreadable. Also rejects if objects are missing from the newest backup, or from a
 * backup that replaces an expired one.
 */
export async function planPrune(
  store: ObjectStore,
  keepMs: number,
  nowMs: number,
  signal: AbortSignal,
  { dropsLastCopies = false, isStoreFull = false }: PruneOptions = {},
): Promise<PrunePlan> {
  const objects = await listOwn([DATA, INDEX], prefix => store.list(prefix, signal))
  const uploads = await listOwn([DATA, INDEX, MANIFESTS, PROGRESS, RUNNING], one => store.listUnfinished(one, signal))
  const candidates = await allBackups(store, signal)
  const { open, spent } = await listReceipts(store, signal)
  const leases = await listOwn([RUNNING], prefix => store.list(prefix, signal))
  // Use the earlier of our time and the store's time, so that one fast clock cannot expire a live lease. We estimate
  // the store's time from the timestamp of its newest object.
  const storeMs = Math.max(newestMs([...objects, ...leases]), isStoreFull ? nowMs - CLOCK_ERROR_MS : 0)
  const deadBeforeMs = Math.min(nowMs, storeMs) - LEASE_MS
  const live = leases.filter(({ modifiedMs }) => modifiedMs > deadBeforeMs)
  const withNeeds = live.filter(({ size }) => size > 0)
  const needs = new Set((await mapConcurrently(withNeeds, ({ key }) => readNeeds(store, key, signal))).flat())
  const backups = await allBackups(store, signal)

  const running = new Set(live.map(({ key }) => writerOf(key)!))
  const continued = new Set([...running].map(id => sequenceOf(id) - 1))
  const newestSequence = candidates.reduce((most, { id }) => Math.max(most, sequenceOf(id)), 0)
  const old = candidates.filter(({ key, id, timeMs }) => {
    const sequence = sequenceOf(id)
    return timeMs < nowMs - keepMs && sequence < newestSequence && !continued.has(sequence) && !needs.has(key)
  })
  const choice = { candidates: keySet(candidates), old: keySet(old), dropsLastCopies }
  const { expired, lastCopies, kept, successors, needed } = await sortOut(store, backups, choice, signal)
  const sizes = new Map(objects.map(({ key, size }) => [key, size]))
  const isDoubtful = (key: string) => (sizes.get(key) ?? 0) < needed.get(key)!
  if ([...needed.keys()].some(isDoubtful))
    for (const name of successors) await expectData(store, name, isDoubtful, signal)

  const resumable = new Set([...needs, ...[...open, ...spent].map(({ key }) => writerOf(key)!)])
  // Keep recent objects of backups that have no manifest yet, even if we saw no lease for them. The backup may still be
  // running, because a faulty store can omit a lease from a listing.
  const isRecent = ({ key, modifiedMs }: StoredObject) =>
    !isStoreFull && modifiedMs > deadBeforeMs && sequenceOf(writerOf(key)!) > sequenceOf(backups[0]?.id ?? '0')
  const keptKeys = keySet(kept)
  // A running backup may need a manifest whose index we have not read. We then cannot tell which objects it uses, so we
  // delete no data or index objects.
  const isBlind = [...needs].some(key => key.startsWith(MANIFESTS) && !keptKeys.has(key))
  const garbage = [
    ...objects.filter(one => !isBlind && !needed.has(one.key) && !resumable.has(writerOf(one.key)!) && !isRecent(one)),
    ...leases,
    ...spent,
    ...(newestMs(open) < deadBeforeMs - RECEIPT_MS ? open : []),
  ].filter(({ key }) => !running.has(writerOf(key)!))
  return {
    expired,
    lastCopies,
    kept: kept.length,
    objects: garbage,
    bytes: sum(garbage.map(({ size }) => size)),
    uploads: uploads.filter(({ key, startedMs }) => !running.has(writerOf(key)!) && startedMs < deadBeforeMs),
    inUse: { newestSequence, keys: new Set([...keptKeys, ...needed.keys()]), running },
    plannedMs: nowMs,
  }
}

export function isEmptyPlan({ expired, objects, uploads }: PrunePlan): boolean {
  return expired.length + objects.length + uploads.length === 0
}

export async function prune(store: ObjectStore, plan: PrunePlan, signal: AbortSignal): Promise<void> {
  for (const { key } of [...plan.expired, ...plan.objects]) expectPrunable(key, plan.inUse)
  const remove = async (some: readonly { readonly key: string }[]) => {
    for (const batch of batches([...keySet(some)], KEYS_PER_CALL)) await store.delete(batch, signal)
  }
  // Delete the oldest first, so that if we are interrupted, each remaining backup still has its replacement.
  await remove(plan.expired.toReversed())
  // If we deleted the last backup of some data, a backup that started after our planning may be building on it. Plan
  // again before deleting any data objects, so that we see that backup's lease.
  if (plan.lastCopies.some(({ id }) => plan.expired.some(name => name.id === id))) {
    return prune(store, await planPrune(store, Infinity, plan.plannedMs, signal), signal)
  }
  await remove(plan.objects)
  for (const upload of plan.uploads) await store.abortUnfinished(upload, signal)
}

export async function allBackups(store: ObjectStore, signal: AbortSignal): Promise<BackupName[]> {
  const names: BackupName[] = []
  for await (const name of listBackups(store, signal)) names.push(name)
  return names
}

interface Choice {
  /** The manifest keys that were listed before the leases were read. Only these may replace older backups. */
  readonly candidates: ReadonlySet<string>
  /** The manifest keys of the backups that are older than `--keep`, and on which no running backup builds. */
  readonly old: ReadonlySet<string>
  readonly dropsLastCopies: boolean
}

/** Splits the backups into expired and kept. `successors` are the newest backup and those that replace expired ones. */
async function sortOut(store: ObjectStore, backups: readonly BackupName[], choice: Choice, signal: AbortSignal) {
  const expired: BackupName[] = []
  const kept: BackupName[] = []
  const lastCopies: PrunePlan['lastCopies'][number][] = []
  const successors = new Set(backups.slice(0, 1))
  const copies = new LastCopies()
  const roots = new Map<string, IndexReference>()
  const startOffsets = new Map<string, number>()
  for await (const { name, manifest } of ahead(backups, async name => {
    const reading = readManifest(store, name, signal)
    return { name, manifest: await (choice.old.has(name.key) ? reading.catch(nullIfDamaged) : reading) }
  })) {
    const verdict = manifest !== null && choice.candidates.has(name.key) ? copies.judge(name, manifest) : null
    const isLastCopy = verdict !== null && 'reason' in verdict
    if (choice.old.has(name.key)) {
      if (isLastCopy) lastCopies.push({ id: name.id, reason: verdict.reason })
      else if (verdict !== null) successors.add(verdict.successor)
      if (!isLastCopy || choice.dropsLastCopies) {
        expired.push(name)
        continue
      }
    }
    kept.push(name)
    for (const page of manifest!.index) roots.set(page.key, page)
    for (const [log, offset] of startOffsetsOf(manifest!.topics)) {
      startOffsets.set(log, Math.min(offset, startOffsets.get(log) ?? offset))
    }
  }
  const needed = await neededBytes(store, [...roots.values()], startOffsets, signal)
  return { expired, kept, lastCopies, successors: kept.filter(name => successors.has(name)), needed }
}

/**
 * Verifies the objects that the store's listing shows as missing or too short (`isDoubtful`). The listing may be stale,
 * so we read the last byte that the backup needs from each object, and reject only if that fails.
 */
async function expectData(
  store: ObjectStore,
  name: BackupName,
  isDoubtful: (key: string) => boolean,
  signal: AbortSignal,
) {
  for await (const { key, chunks } of neededObjects(store, await readManifest(store, name, signal), signal)) {
    if (!isDoubtful(key)) continue
    const count = await store.read(key, chunkEnd(chunks.at(-1)!) - 1, Buffer.alloc(1), signal)
    if (count === 0) throw damaged(store, key, 'it is too short')
  }
}

/** Maps each needed object's key to its minimum size. Index pages map to 0: we have just read them successfully. */
async function neededBytes(
  store: ObjectStore,
  roots: readonly IndexReference[],
  startOffsets: ReadonlyMap<string, number>,
  signal: AbortSignal,
) {
  const keys = new Map<string, number>()
  const readOnce = async (page: IndexReference) => {
    if (keys.has(page.key)) return { children: [], objects: [] }
    keys.set(page.key, 0)
    return readPage(store, page, signal)
  }
  for await (const object of walkIndex(roots, readOnce)) {
    const part = neededPart(object, startOffsets)
    if (part !== null) keys.set(object.key, Math.max(keys.get(object.key) ?? 0, chunkEnd(part.chunks.at(-1)!)))
  }
  return keys
}

function keySet(items: readonly { readonly key: string }[]): Set<string> {
  return new Set(items.map(({ key }) => key))
}

function newestMs(objects: readonly StoredObject[]): number {
  return objects.reduce((most, { modifiedMs }) => Math.max(most, modifiedMs), 0)
}
