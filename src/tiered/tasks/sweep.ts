import { AssertionError } from 'node:assert'
import { batches, unique } from '../../base/lists.js'
import type { MetadataImage } from '../../metadata/image.js'
import type { UnfinishedUpload } from '../../object-store/object-store.js'
import type { Millis } from '../../runtime/ports.js'
import { expectOrphans } from '../invariants.js'
import type { MetadataPartition } from '../metadata/metadata-partition.js'
import type { PartitionSegments } from '../metadata/partition-segments.js'
import { type RemoteSegment, SegmentState } from '../remote-segment.js'
import { folderOf, isManifest, keysOf, parseKey } from '../segment-objects.js'
import { DELETED_TOGETHER_MAX, deleteSegments } from './deletion.js'
import type { TieringContext } from './task-context.js'

/** A deleted partition's folder is rechecked for at least this long, because a stale leader may still upload. */
const DELETED_WATCH_MS_MIN: Millis = 600_000
/** A broker remembers the ids of this many deleted topics. */
const DELETED_IDS_MAX = 10_000
const REMOVED_TOGETHER_MAX = 1000

export interface SweepParts {
  readonly image: () => MetadataImage
  /** `remote.log.sweep.interval.ms`; Infinity if the sweep is off. */
  readonly intervalMs: Millis
  readonly signal: AbortSignal
}

/** The schedule for cleaning up the objects of a deleted partition. */
interface DeletionSchedule {
  readonly foundAt: Millis
  /** When to look for leftover objects again. The check repeats, because an aborted upload may still complete. */
  dueAt: Millis
}

/**
 * Removes garbage from the object store: objects of deleted topics, objects missing from the metadata, and unfinished
 * uploads. Also reports segments that are in the metadata but missing from the store. A partition is swept by the
 * leader of its `__remote_log_metadata` partition, so the work survives any crash.
 *
 * The sweep visits only folders that the metadata mentions, so clusters and backups can share a bucket or even a
 * prefix. No folder is missed, because a segment is added to the metadata before its upload begins.
 */
export class Sweep {
  readonly #context: TieringContext
  readonly #parts: SweepParts
  readonly #schedules = new WeakMap<PartitionSegments, DeletionSchedule>()
  readonly #running = new Set<'deleted' | 'live'>()
  /** The topics whose deletion this process has seen. */
  readonly #deletedIds = new Set<string>()
  #sweptAt: Millis

  constructor(context: TieringContext, parts: SweepParts) {
    this.#context = context
    this.#parts = parts
    this.#sweptAt = context.clock.now()
  }

  noteDeletion(topicId: string): void {
    const ids = this.#deletedIds
    ids.add(topicId)
    if (ids.size > DELETED_IDS_MAX) ids.delete(ids.values().next().value!)
  }

  /** Starts the sweeps of deleted and of live partitions, if they are due and not running. */
  kick(): void {
    const { clock, metadata } = this.#context
    void this.#forEach('deleted', (segments, source) => this.#sweepDeleted(segments, source))
    if (this.#running.has('live') || !metadata.isComplete) return
    if (clock.now() - this.#sweptAt < this.#parts.intervalMs) return
    this.#sweptAt = clock.now()
    void this.#forEach('live', segments => this.#sweepLive(segments))
  }

  async #forEach(
    kind: 'deleted' | 'live',
    work: (segments: PartitionSegments, source: MetadataPartition) => Promise<void>,
  ) {
    const { metadata, nodeId, warnings } = this.#context
    if (this.#running.has(kind)) return
    this.#running.add(kind)
    const chosen = metadata
      .partitionsLedBy(nodeId)
      .flatMap(source => [...source.all()].map(segments => ({ source, segments })))
    for (const { source, segments } of chosen) {
      if (this.#parts.signal.aborted) break
      if (this.#isDeleted(segments) !== (kind === 'deleted')) continue
      try {
        await work(segments, source)
      } catch (error) {
        if (error instanceof AssertionError) this.#context.logger.error({ err: error }, 'cannot sweep the store')
        const fields = { folder: folderOf(segments.of), reason: (error as Error).message }
        const what = kind === 'deleted' ? 'delete the remote segments of deleted topics' : 'sweep the store'
        if (!this.#parts.signal.aborted) warnings.warn(fields, `cannot ${what}`)
      }
    }
    this.#running.delete(kind)
  }

  #isDeleted({ of }: PartitionSegments): boolean {
    return this.#parts.image().topics.byId(of.topicId) === undefined
  }

  /**
   * Returns true, and logs a warning, if an unknown topic's objects must be kept for now. The topic may have been
   * deleted while this broker was down. But the cluster metadata may also have been rolled back, or the segments may
   * belong to another cluster. So the operator gets `safeAgeMs` to save the objects, or unlimited time if the sweep is
   * off.
   */
  #isInDoubt({ of, finished }: PartitionSegments, { foundAt }: DeletionSchedule): boolean {
    const { clock, safeAgeMs, warnings } = this.#context
    if (finished.size === 0 || this.#deletedIds.has(of.topicId)) return false
    if (this.#parts.intervalMs !== Infinity && clock.now() - foundAt >= safeAgeMs) return false
    const text =
      `the store has segments of an unknown topic ${of.topic}, which the sweep deletes after ` +
      'remote.log.sweep.min.age.ms. If nobody has deleted the topic, copy them, or set remote.log.sweep.interval.ms=-1'
    warnings.warn({ folder: folderOf(of) }, text)
    return true
  }

  /** Deletes all objects of a deleted partition, whatever their age. Its topic id is never used again. */
  async #sweepDeleted(segments: PartitionSegments, source: MetadataPartition): Promise<void> {
    const { clock, metadata, store, confirmMetadata, safeAgeMs, intervalMs } = this.#context
    const { signal } = this.#parts
    const { of } = segments
    const schedule = this.#schedules.get(segments) ?? { foundAt: clock.now(), dueAt: 0 }
    if (segments.size === 0 && clock.now() < schedule.dueAt) return
    if (this.#schedules.has(segments) && this.#isInDoubt(segments, schedule)) return
    // Refresh the metadata first. The topic may be new rather than deleted.
    await confirmMetadata()
    if (!this.#isDeleted(segments)) return
    this.#schedules.set(segments, schedule)
    await metadata.catchUp(of)
    if (this.#isInDoubt(segments, schedule)) return
    for (const some of batches([...segments.finished, ...segments.unsettled.values()], DELETED_TOGETHER_MAX)) {
      await deleteSegments(this.#context, some, signal)
    }
    const isOwn = ({ key }: { readonly key: string }): boolean => parseKey(key) !== null
    for await (const page of store.list(folderOf(of), signal)) await this.#remove(segments, page.filter(isOwn), [])
    for await (const page of store.listUnfinished(folderOf(of), signal))
      await this.#remove(segments, [], page.filter(isOwn))
    const ageMs = clock.now() - schedule.foundAt
    schedule.dueAt = clock.now() + Math.max(intervalMs, Math.min(ageMs, this.#parts.intervalMs))
    if (ageMs >= Math.max(safeAgeMs, DELETED_WATCH_MS_MIN) && segments.size === 0) source.forget(of)
  }

  async #sweepLive(segments: PartitionSegments): Promise<void> {
    const { store, replicas, safeAgeMs, warnings } = this.#context
    const { signal } = this.#parts
    const folder = folderOf(segments.of)
    const oldBeforeMs = replicas.expiryTime() - safeAgeMs

    /** The ids of segments that are fully uploaded but not in the metadata. They may be the only copy of records. */
    const completeIds = new Set<string>()
    const isOrphan = ({ key }: { readonly key: string }): boolean => {
      const name = parseKey(key)
      if (name === null || segments.byId(name.id) !== undefined) return false
      if (segments.isAbandoned(name.id)) return true
      if (!completeIds.has(name.id) && segments.accountsFor(name.startOffset)) return true
      const text = `kept objects in ${folder} that the metadata does not list: they may be the only copy of records`
      warnings.warn({ key }, text)
      return false
    }

    // Compare the objects in the store with the metadata.
    const unseen = expectedObjects(segments)
    const unlisted: { readonly key: string }[] = []
    for await (const page of store.list(folder, signal)) {
      for (const { key, modifiedMs } of page) {
        unseen.delete(key)
        if (!isUnlisted(segments, key)) continue
        if (isManifest(key)) completeIds.add(parseKey(key)!.id)
        if (modifiedMs < oldBeforeMs) unlisted.push({ key })
      }
    }

    for (const some of batches(unlisted, REMOVED_TOGETHER_MAX)) {
      if (await this.#isUpToDate(segments)) await this.#remove(segments, some.filter(isOrphan), [])
    }
    if (unseen.size > 0 && (await this.#isUpToDate(segments))) this.#reportLost(segments, unseen)

    // Remove the store's old unfinished uploads, unless the metadata says that their segment is still being copied.
    const isGivenUp = ({ key }: UnfinishedUpload): boolean => {
      const name = parseKey(key)
      return name !== null && segments.byId(name.id)?.state !== SegmentState.COPY_STARTED
    }
    for await (const page of store.listUnfinished(folder, signal)) {
      const old = page.filter(upload => upload.startedMs < oldBeforeMs && isGivenUp(upload))
      if (old.length > 0 && (await this.#isUpToDate(segments))) await this.#remove(segments, [], old.filter(isGivenUp))
    }
  }

  #reportLost(segments: PartitionSegments, unseen: ReadonlyMap<string, RemoteSegment>): void {
    const { store, warnings } = this.#context
    // Ignore segments that expired while the store was being listed.
    const missing = [...unseen].filter(([, { id }]) => segments.byId(id)?.state === SegmentState.COPY_FINISHED)
    if (missing.length === 0) return
    const lost = unique(missing.map(([, segment]) => segment))
    const [key, { startOffset: from }] = missing[0]!
    const to = lost.reduce((last, { endOffset }) => Math.max(last, endOffset), from)
    const { topic, partition } = segments.of
    const text =
      `objects of ${topic}-${partition} are missing in the store, so some records cannot be read. ` +
      'Put them back; if the URL has changed, copy them from the old place'
    warnings.warn({ store: store.url, key, segments: lost.length, from, to }, text)
  }

  /** Refreshes the metadata. Returns true if `segments` now lists every live segment uploaded before the call. */
  async #isUpToDate(segments: PartitionSegments): Promise<boolean> {
    const { metadata, confirmMetadata } = this.#context
    await confirmMetadata()
    await metadata.catchUp(segments.of)
    return metadata.isComplete && metadata.segmentsOf(segments.of) === segments
  }

  async #remove(
    segments: PartitionSegments,
    objects: readonly { readonly key: string }[],
    uploads: readonly UnfinishedUpload[],
  ): Promise<void> {
    const { store, count, logger } = this.#context
    const { signal } = this.#parts
    const keys = objects.map(({ key }) => key)
    if (keys.length + uploads.length === 0) return
    const { of } = segments
    expectOrphans(segments, keys, this.#isDeleted(segments))
    if (keys.length > 0) await store.delete(keys, signal)
    for (const upload of uploads) await store.abortUnfinished(upload, signal)
    count(of.topic, 'sweptObjects', keys.length + uploads.length)
    logger.info(
      { folder: folderOf(of), objects: keys.length, uploads: uploads.length },
      'removed orphans from the store',
    )
  }
}

/** Maps object keys to their finished segments. Skips segments with custom metadata, which may be stored elsewhere. */
function expectedObjects({ finished }: PartitionSegments): Map<string, RemoteSegment> {
  const expected = new Map<string, RemoteSegment>()
  for (const segment of finished) {
    if (segment.customMetadata === null) for (const key of Object.values(keysOf(segment))) expected.set(key, segment)
  }
  return expected
}

function isUnlisted(segments: PartitionSegments, key: string): boolean {
  const name = parseKey(key)
  return name !== null && segments.byId(name.id) === undefined
}
