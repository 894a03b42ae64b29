/*
 * Finds the reusable uploads of interrupted runs. A run writes a receipt that describes each data object. Its objects
 * are usable only up to the first missing one, because later objects would leave a gap in the logs. A run that resumes
 * another records that run as its parent. Below, each digit is an uploaded object, and - is a missing one:
 *
 *   run A   0 1 2 - 4            killed before object 3 had arrived
 *   run B         0 1 2 3        parent: 3 objects of A; killed
 *   run C                 0 1 2  parent: 4 objects of B; its manifest refers to the objects of all three
 *
 * Resuming a run that is merely slow is safe too: objects are immutable, and only `prune` deletes objects with
 * receipts. `prune` keeps a run's objects as long as the run has receipts or is listed in a lease.
 */
import { groupBy, sortedBy } from '../../base/lists.js'
import type { ObjectStore, StoredObject } from '../../object-store/object-store.js'
import { covers } from './coverage.js'
import { nullIfDamaged } from './format/document.js'
import { dataKey, PROGRESS, receiptKey, runTokenOf, writerOf } from './format/keys.js'
import { listDataSizes, listOwn } from './format/listing.js'
import { listBackups } from './format/manifest.js'
import { ahead } from './format/read-batches.js'
import { type Receipt, type RunPrefix, type RunStart, readReceipt } from './format/receipt.js'

export interface InterruptedRuns {
  /** The runs to continue, the oldest first. */
  readonly runs: readonly RunPrefix[]
  /** The keys of the receipts that are useless once the new backup is complete. */
  readonly replaced: readonly string[]
}

interface Lineage {
  readonly runs: readonly RunPrefix[]
  readonly bytes: number
}

/** Lists the receipts: `open` ones of unfinished runs, and `spent` ones that completed runs have left behind. */
export async function listReceipts(store: ObjectStore, signal: AbortSignal) {
  const all = await listOwn([PROGRESS], prefix => store.list(prefix, signal))
  const published = new Set<string>()
  if (all.length > 0) for await (const { id } of listBackups(store, signal)) published.add(runTokenOf(id))
  const byKind = groupBy(all, ({ key }) => published.has(runTokenOf(writerOf(key)!)))
  return { open: byKind.get(false) ?? [], spent: byKind.get(true) ?? [] }
}

/**
 * Finds the interrupted runs to resume: of all sequences of runs that continued each other, the one that uploaded the
 * most bytes. Also returns the backup to build on. That is `own.base`, or null if we resume a copy from scratch.
 */
export async function findInterruptedRuns(
  store: ObjectStore,
  own: Omit<RunStart, 'parent'>,
  signal: AbortSignal,
): Promise<InterruptedRuns & Pick<RunStart, 'base'>> {
  const { open, spent } = await listReceipts(store, signal)
  const all = (await readRuns(store, open, signal)).filter(({ start }) => start.clusterId === own.clusterId)
  const usable = new Map<string, RunStart>()
  const replaced = [spent.map(({ key }) => key)]
  for (const { id, keys, start } of all) {
    // This run was copying everything from scratch. Its uploads stay useful until another full backup completes.
    const isOpenCopy = start.base === null && start.fullSequence === own.fullSequence
    const isUsable = isOpenCopy
      ? own.base === null || own.fullSequence === null
      : own.base !== null && start.base === own.base
    if (isUsable) usable.set(id, start)
    if (covers(own.selection, start.selection) && (isUsable || !isOpenCopy)) replaced.push(keys)
  }
  const receipts = new Set(all.flatMap(({ keys }) => keys))
  const runs = usable.size === 0 ? [] : longestLineage(usable, receipts, await listDataSizes(store, signal))
  return { runs, replaced: replaced.flat(), base: runs.length === 0 ? own.base : usable.get(runs[0]!.id)!.base }
}

function longestLineage(
  starts: ReadonlyMap<string, RunStart>,
  receipts: ReadonlySet<string>,
  sizes: ReadonlyMap<string, number>,
): readonly RunPrefix[] {
  const children = groupBy(starts.keys(), id => starts.get(id)!.parent?.id ?? null)
  const lineages: Lineage[] = []
  const pending = (children.get(null) ?? []).map((id): [string, Lineage] => [id, { runs: [], bytes: 0 }])
  for (const [id, before] of pending) {
    const totals = [before.bytes]
    for (let at = 0; receipts.has(receiptKey(id, at)) && sizes.has(dataKey(id, at)); at++) {
      totals.push(totals[at]! + sizes.get(dataKey(id, at))!)
    }
    const upTo = (objects: number) => ({ runs: [...before.runs, { id, objects }], bytes: totals[objects]! })
    if (totals.length > 1) lineages.push(upTo(totals.length - 1))
    for (const child of children.get(id) ?? []) {
      const { objects } = starts.get(child)!.parent!
      if (objects < totals.length) pending.push([child, upTo(objects)])
    }
  }
  return sortedBy(lineages, ({ bytes }) => -bytes)[0]?.runs ?? []
}

/**
 * Yields the runs' receipts in order, stopping at the first unreadable one. The caller must already hold a lease that
 * protects these runs. Then no prune can delete the object of a receipt that still exists.
 */
export async function* readReceipts(
  store: ObjectStore,
  runs: readonly RunPrefix[],
  signal: AbortSignal,
): AsyncGenerator<[Receipt, RunPrefix]> {
  const prefixes = runs.flatMap(({ id, objects }) =>
    Array.from({ length: objects }, (_, at) => ({ id, objects: at + 1 })),
  )
  for await (const { prefix, receipt } of ahead(prefixes, async prefix => {
    const key = receiptKey(prefix.id, prefix.objects - 1)
    return { prefix, receipt: await readReceipt(store, key, signal).catch(nullIfDamaged) }
  })) {
    if (receipt?.object.key !== dataKey(prefix.id, prefix.objects - 1)) return
    yield [receipt, prefix]
  }
}

/** Deletes the receipts of unfinished `--full` runs, so `prune` frees their data. Returns whether any existed. */
export async function dropUnfinishedFull(store: ObjectStore, signal: AbortSignal): Promise<boolean> {
  const all = await readRuns(store, (await listReceipts(store, signal)).open, signal)
  const runs = all.filter(({ start }) => start.base === null && start.fullSequence !== null)
  for (const { keys } of runs) await store.delete(keys, signal)
  return runs.length > 0
}

/** Groups the receipts by run, and reads the starting point of each run. */
async function readRuns(store: ObjectStore, receipts: readonly StoredObject[], signal: AbortSignal) {
  const all = receipts.map(({ key }) => key)
  const runs: { readonly id: string; readonly keys: string[]; readonly start: RunStart }[] = []
  for (const [id, keys] of groupBy(all, key => writerOf(key)!)) {
    const receipt = await readReceipt(store, keys[0]!, signal).catch(nullIfDamaged)
    if (receipt !== null) runs.push({ id, keys, start: receipt.start })
  }
  return runs
}
