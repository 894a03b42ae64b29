/** Reads closed segments with their indexes, epochs and producer state, so that tiered storage can copy them. */
import { isDeepStrictEqual } from 'node:util'
import { readInt32, readInt64 } from '#protocol/records/batch.js'
import { formatEpochCheckpoint } from '../../checkpoints/checkpoint.js'
import { indexSuffix } from '../../file-names.js'
import { LogError } from '../../log-error.js'
import type { Segment } from '../../segment/segment.js'
import type { PartitionLog } from '../log.js'
import type { LogState } from '../log-state.js'
import { snapshotAt } from '../producers/producer-loader.js'
import type { DamagedCopy } from './damaged-copy.js'
import type { ClosedSegment, LocalBeginning, SegmentIndexes, SegmentUpload } from './tiering-types.js'

/** The largest page (folio) in the page cache. A page is evicted only if the dropped range covers all of it. */
const PAGE_BYTES_MAX = 2 * 1024 * 1024

/** Lists the inactive segments, starting with the segment that contains `fromOffset`. */
export function closedSegments(state: LogState, fromOffset: number): ClosedSegment[] {
  // Return nothing for a closed log, because reading its timestamps would reopen its files.
  if (state.isClosed) return []
  const closed = state.segmentsFrom(fromOffset).slice(0, -1)
  return state.environment.reading(state.place.path, () => closed.map(one => describe(one, state.endOffsetOf(one))))
}

function describe({ baseOffset, size, largestTimestamp }: Segment, nextOffset: number): ClosedSegment {
  return { baseOffset, nextOffset, size, largestTimestamp }
}

/**
 * Derives the producer snapshot at an offset from the object store. Resolves with null if that is not possible yet, and
 * with 'lost' if the objects are missing or damaged.
 */
export type ReadUploaded = (offset: number) => Promise<Buffer | 'lost' | null>

/**
 * Rebuilds any missing or damaged producer snapshot at the end of an uploaded segment. Once local retention deletes the
 * segment, the producer state can only be loaded from that snapshot. The snapshot is normally rebuilt from the local
 * segment. If that segment is damaged or gone, it comes from the object store. Rejects with LogError.
 */
export async function repairSnapshots(state: LogState, readUploaded: ReadUploaded): Promise<void> {
  const restore = async (source: GuardedSegment, offset: number): Promise<boolean> => {
    const uploaded = await readUploaded(offset)
    // If the store has lost it too, nothing is better than our own snapshot, and local retention must go on.
    const hasOwn = source.segment.baseOffset < offset
    const content = uploaded !== 'lost' ? uploaded : hasOwn ? await source.snapshotAt(offset, true) : null
    if (content === null) return false
    await source.run(async () => state.snapshots.add(offset, content))
    state.snapshots.restored.add(offset)
    state.markModified()
    return true
  }

  const segments = [...state.segments]
  if (state.snapshots.isFirstLost) await restore(new GuardedSegment(state, segments[0]!), segments[0]!.baseOffset)
  for (const [index, { baseOffset }] of segments.slice(1).entries()) {
    if (baseOffset - 1 > state.highestRemoteOffset) return
    const isDamaged = segments[index]!.needsRewrite
    if (isDamaged ? state.snapshots.restored.has(baseOffset) : state.snapshots.isIntact(baseOffset)) continue

    const source = new GuardedSegment(state, segments[index]!)
    if (!isDamaged && !state.snapshots.isFirstLost) await source.snapshotAt(baseOffset)
    else if (isDamaged || (await source.lookUp(() => state.snapshots.load(baseOffset)))?.endOffset !== baseOffset) {
      if (!(await restore(source, baseOffset))) return
    }
  }
}

/**
 * Prepares a closed segment for its upload. Rejects with LogError if there is no such segment, or if `examine` does.
 *
 * Damage in an upload would be permanent, because nothing repairs the object store and the replicas delete their local
 * copies. So the segment is examined twice: before the upload, and again before the upload is recorded as finished. The
 * upload also fails if the segment was repaired in between, because we may have uploaded the damaged bytes.
 */
export async function copyOf(log: PartitionLog, baseOffset: number, examine: Examine): Promise<SegmentUpload> {
  const { state } = log
  const index = state.segmentIndexOf(baseOffset)
  const [segment, next] = [state.segments[index], state.segments[index + 1]]
  if (segment?.baseOffset !== baseOffset || next === undefined) {
    throw new LogError('OFFSET_OUT_OF_RANGE', `${state.name} has no closed segment at offset ${baseOffset}`)
  }

  const source = new GuardedSegment(state, segment)
  const nextOffset = next.baseOffset
  const isDamaged = segment.needsRewrite
  const { blanks, ...files } = await readIntactIndexes(examine, source, nextOffset)
  const producerSnapshot = await source.snapshotAt(nextOffset, isDamaged)
  const epochs = (await source.lookUp(() => state.epochs.entries())).filter(([, start]) => start < nextOffset)
  const leaderEpochs = formatEpochCheckpoint(epochs)

  const isCold = await isColdSegment(source)
  const read = async (position: number, target: Buffer): Promise<void> => {
    const length = await source.run(() => segment.file.readIntoAsync(target, 0, target.length, position))
    // If the segment was not in the page cache before the upload, evict what we have just read. Otherwise a large
    // upload would displace the data that consumers are reading.
    const from = position - (position % PAGE_BYTES_MAX)
    if (isCold) segment.file.dropCached?.(from, position + length - from)
    for (const [start, end] of blanks)
      target.subarray(Math.max(0, start - position), Math.max(0, end - position)).fill(0)
    if (length === target.length) return
    const text = `Segment ${baseOffset} of ${state.name} ends at byte ${position + length}`
    throw new LogError('CORRUPT_MESSAGE', `${text}, before byte ${position + target.length}`)
  }

  const confirm = async (): Promise<void> => {
    if (isDeepStrictEqual(await readIntactIndexes(examine, source, nextOffset), { blanks, ...files })) return
    throw new LogError('CORRUPT_MESSAGE', `An index of segment ${baseOffset} of ${state.name} has changed meanwhile`)
  }

  return {
    ...(await source.lookUp(() => describe(segment, nextOffset))),
    isDamaged: segment.needsRewrite,
    indexes: { ...files, producerSnapshot, leaderEpochs },
    read,
    confirm,
  }
}

/** Whether the segment is synced and no longer in the page cache. */
async function isColdSegment(source: GuardedSegment): Promise<boolean> {
  const { segment } = source
  if (segment.size === 0 || segment.syncedSize < segment.size) return false
  // `isCached` needs an open file. Open it by reading the last byte, which starts no read-ahead.
  await source.run(() => segment.file.readIntoAsync(Buffer.alloc(1), 0, 1, segment.size - 1))
  return source.lookUp(() => segment.file.isCached?.(Math.floor(segment.size / 2), 1) === false)
}

/** Reads the leader epochs and the producer state at the start of the first local segment. */
export async function readLocalBeginning(state: LogState): Promise<LocalBeginning> {
  const segment = state.segments[0]!
  const source = new GuardedSegment(state, segment)
  const offset = segment.baseOffset
  const producerSnapshot = await source.snapshotAt(offset)
  const epochs = await source.lookUp(() => state.epochs.entries())
  return { offset, logStartOffset: Math.min(state.logStartOffset, offset), epochs, producerSnapshot }
}

/** Rejects with LogError if damage forbids the upload of a segment. If its damage is accepted, resolves with a plan. */
type Examine = (segment: Segment) => Promise<DamagedCopy | undefined>

type IndexFiles = Pick<SegmentIndexes, 'offsetIndex' | 'timeIndex'>

async function readIntactIndexes(examine: Examine, source: GuardedSegment, nextOffset: number) {
  const { segment } = source
  const files = (await examine(segment)) ?? { ...(await readIndexFiles(source, nextOffset)), blanks: [] }
  const hasAborted = await source.lookUp(
    () => segment.hasAbortedIndex && segment.aborted.size + segment.aborted.digest.count > 0,
  )
  return { ...files, transactionIndex: hasAborted ? await source.run(() => segment.aborted.readAll()) : null }
}

/** Reads the index files. Damaged indexes are rebuilt first, because uploaded indexes are never repaired. */
async function readIndexFiles(source: GuardedSegment, nextOffset: number): Promise<IndexFiles> {
  const { segment } = source
  const read = async (): Promise<IndexFiles> => {
    // Load these values now. Loading `maxTimestamp` also checks the last index entries against the batches.
    await source.lookUp(() => [segment.maxTimestamp, segment.indexes.offsets.count, segment.indexes.times.count])
    const [offsetIndex, timeIndex] = await source.run(() =>
      Promise.all([segment.indexes.offsets.file.readAll(), segment.indexes.times.file.readAll()]),
    )
    return { offsetIndex, timeIndex }
  }
  const files = await read()
  if (areValid(files, nextOffset - segment.baseOffset, segment.size)) return files
  await source.run(() => segment.indexes.rebuildOffLoop(indexSuffix))
  return read()
}

/** Whether both indexes are sorted and point inside the segment. `offsets` is the length of its offset range. */
function areValid({ offsetIndex, timeIndex }: IndexFiles, offsets: number, size: number): boolean {
  const ascends = (bytes: Buffer, step: number, first: number, read: typeof readInt32, limit: number): boolean => {
    let last = -1
    for (let at = first; at < bytes.length; at += step) {
      const value = read(bytes, at)
      if (value <= last || value >= limit) return false
      last = value
    }
    return true
  }
  return (
    offsetIndex.length % 8 === 0 &&
    timeIndex.length % 12 === 0 &&
    ascends(offsetIndex, 8, 0, readInt32, offsets) &&
    ascends(offsetIndex, 8, 4, readInt32, size) &&
    ascends(timeIndex, 12, 0, readInt64, Infinity) &&
    ascends(timeIndex, 12, 8, readInt32, offsets)
  )
}

/** Guards the reads of one segment. Each read rejects with LogError if the segment has changed meanwhile. */
class GuardedSegment {
  readonly segment: Segment
  readonly #state: LogState
  readonly #size: number
  readonly #truncations: number

  constructor(state: LogState, segment: Segment) {
    this.segment = segment
    this.#state = state
    this.#size = segment === state.active ? -1 : segment.size
    this.#truncations = segment.truncations
  }

  async run<T>(read: () => Promise<T>): Promise<T> {
    const { environment, place } = this.#state
    if (environment.failure !== null) throw environment.offlineError()
    this.#expectIntact()
    try {
      const result = await read()
      this.#expectIntact()
      return result
    } catch (error) {
      // Check for removal first, so that a removed segment's missing files are not treated as a disk failure.
      this.#expectIntact()
      throw environment.failRead(place.path, error)
    }
  }

  /** Runs `read`, retrying after each ColdRead once the missing data is loaded. */
  lookUp<T>(read: () => T): Promise<T> {
    return this.run(() =>
      this.#state.environment.io.read(() => {
        this.#expectIntact()
        return read()
      }),
    )
  }

  async snapshotAt(offset: number, acceptsDamage = false): Promise<Buffer> {
    const snapshot = await this.run(() => snapshotAt(this.#state, offset, () => this.#isChanged, acceptsDamage))
    if (snapshot !== null) return snapshot
    const { snapshots, damagedSegments, name } = this.#state
    if (!snapshots.isFirstLost && damagedSegments.length === 0) throw this.#changedError()
    throw new LogError('CORRUPT_MESSAGE', `The producer snapshot at offset ${offset} of ${name} is not restored yet`)
  }

  /** Whether the segment was closed, removed or truncated, or has become the active segment again. */
  get #isChanged(): boolean {
    const { segment } = this
    const isReopened = this.#size !== -1 && (segment === this.#state.active || segment.size !== this.#size)
    return this.#state.isClosed || segment.isRemoved || segment.truncations !== this.#truncations || isReopened
  }

  #expectIntact(): void {
    if (this.#isChanged) throw this.#changedError()
  }

  #changedError(): LogError {
    const text = `Segment ${this.segment.baseOffset} of ${this.#state.name} was truncated or deleted while it was copied`
    return new LogError('OFFSET_OUT_OF_RANGE', text)
  }
}
