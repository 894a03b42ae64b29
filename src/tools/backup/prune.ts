/*
 * Deletes old backups, and the objects that no other backup needs. It may run at any time, also during backups, because
 * of the order of its listings: first the objects and manifests that it may delete, then the receipts, then the leases,
 * then the manifests again. For any backup that runs meanwhile, one of these holds:
 *
 *   - Its lease was deleted before it was read. Then it has failed, or the last listing has its manifest.
 *   - Its lease is listed. Then its objects stay, and so do the backup and the interrupted runs that it continues.
 *   - Its lease was written later. Then the first listing has none of its objects. After writing the lease, it has seen
 *     that no backup replaces the one that it continues, so none of the listings here does, and that one stays. It has
 *     also read the receipts of the runs that it continues, so those were listed here, and their objects stay.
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
/** Receipts are deleted when no run has written one for so long. The next prune then deletes their objects. */
const RECEIPT_MS = 14 * 86_400_000
/** A full store gets no new objects that would show its time. Its clock is assumed to be at most this far behind. */
const CLOCK_ERROR_MS = 18 * 3_600_000

export interface PruneOptions {
  /** Also delete the expired backups that no newer one replaces. */
  readonly dropsLastCopies?: boolean | undefined
  /** A backup has just failed for lack of space. */
  readonly isStoreFull?: boolean
}

export interface PrunePlan {
  readonly expired: readonly BackupName[]
  /** The backups that are old enough, but that no newer one replaces. They stay unless `expired` has them too. */
  readonly lastCopies: readonly { readonly id: string; readonly reason: string }[]
  readonly kept: number
  /** Data objects, index pages, and the leases and receipts of backups that have died. */
  readonly objects: readonly StoredObject[]
  readonly bytes: number
  readonly uploads: readonly UnfinishedUpload[]
  readonly inUse: InUse
  readonly plannedMs: number
}

/**
 * Keeps the backups of the last `keepMs`, the newest, and the last copies. Rejects if one of them cannot be read,
 * because what it needs is not known then. Also rejects if the newest, or one that replaces an expired one, lacks data.
 * What a plan deletes is never needed again, so it may be carried out much later.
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
  // Both clocks must say that a lease is old. The store's has reached at least the time of its newest object.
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
  // This matters only if a listing has left out a new lease or manifest, which a store must not do.
  const isRecent = ({ key, modifiedMs }: StoredObject) =>
    !isStoreFull && modifiedMs > deadBeforeMs && sequenceOf(writerOf(key)!) > sequenceOf(backups[0]?.id ?? '0')
  const keptKeys = keySet(kept)
  // A running backup continues an unnamed backup, or a last copy that was dropped, so it may need any object.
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
  // The oldest go first, so that no backup outlasts the one that has replaced it.
  await remove(plan.expired.toReversed())
  // A backup may have begun to continue a last copy since the plan, so the objects need a new one.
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
  /** The keys of the first listing. Only these backups count as replacements. */
  readonly candidates: ReadonlySet<string>
  /** Those that are old enough, and that no running backup continues. */
  readonly old: ReadonlySet<string>
  readonly dropsLastCopies: boolean
}

/** Reads each manifest once. `successors` are the backups that must be intact for the expired ones to go. */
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

/** Asks the store, because the listing does not have the objects of a backup that has completed since. */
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

/** The keys that the logs need, each with the least size of its object. It is 0 for the pages, which were read. */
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
