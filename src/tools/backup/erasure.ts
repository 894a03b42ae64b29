/**
 * Lets records that compaction has removed leave the backups too. Two things would keep them for good.
 *
 * First, an incremental backup refers to all chunks that earlier backups have saved of a partition. So we read a
 * compacted partition again, and copy it from scratch if the source has changed what is saved (`Copier.dropCompacted`).
 *
 * Second, `prune` deletes only whole objects, and an object has chunks of many partitions. So we move the chunks that
 * are still needed out of each object that also has obsolete ones (`Repacker`). The new backup then has exactly the
 * same records, but no longer refers to that object.
 *
 * Both cost time and space, so they have a budget. All compacted topics are checked while they are small. Otherwise
 * only those with `max.compaction.lag.ms` are, which is how a user asks for timely removal. If these are large too,
 * they are checked once a day.
 */
import { sum } from '../../base/lists.js'
import type { SavedTopic } from '../transfer/saved.js'
import { hasCompactionDeadline, mayBeCompacted } from '../transfer/source/options.js'
import { isDamage } from './format/document.js'
import type { DataObject, SavedChunk } from './format/index-pages.js'
import { dataKey } from './format/keys.js'
import type { BackupManifest } from './format/manifest.js'
import { ahead, readChunks } from './format/read-batches.js'
import type { Lease } from './lease.js'
import type { SourceTopic } from './source/partitions.js'

const SMALL_BYTES = 32 * 1024 * 1024
const DAY_MS = 86_400_000

export interface ErasurePlan {
  /** The topics to read again. */
  readonly topics: readonly SavedTopic[]
  /** Whether to repack even if none of these topics has changed. */
  readonly repacksAlways: boolean
}

/**
 * Chooses what a backup checks, by the configs that the topics have now. `isFrequent` is set for most backups of
 * `--follow`, which check nothing small.
 */
export function planErasure(
  base: BackupManifest | null,
  current: readonly SourceTopic[],
  nowMs: number,
  isFrequent: boolean,
): ErasurePlan {
  const configs = new Map(current.map(({ name, options, inherited }) => [name, { options, inherited }]))
  const compacted = base?.topics.map(topic => ({ ...topic, ...configs.get(topic.name) })).filter(mayBeCompacted) ?? []
  const isSmall = (topics: readonly SavedTopic[]) =>
    sum(topics.flatMap(({ partitions }) => partitions.map(({ bytes }) => bytes))) <= SMALL_BYTES
  const topics = isSmall(compacted) ? compacted : compacted.filter(hasCompactionDeadline)
  const isNewDay = base !== null && Math.floor(nowMs / DAY_MS) !== Math.floor(base.timeMs / DAY_MS)
  const isDue = topics.length > 0 && (isNewDay || (isSmall(topics) && !isFrequent))
  return { topics: isDue ? topics : [], repacksAlways: isDue && (isNewDay || isSmall(compacted)) }
}

/** Returns the logs whose objects must have no obsolete chunks. It is empty if this backup does not repack. */
export function findRepackedLogs(plan: ErasurePlan, saved: readonly SavedTopic[]): Set<string> {
  const logsOf = (topics: readonly SavedTopic[]) => topics.flatMap(({ partitions }) => partitions.map(({ log }) => log))
  const logs = new Set(logsOf(saved.filter(mayBeCompacted)))
  const checked = logsOf(plan.topics)
  return new Set(plan.repacksAlways || checked.some(log => !logs.has(log)) ? [...logs, ...checked] : [])
}

export interface RepackerParts {
  readonly lease: Lease
  readonly logs: ReadonlySet<string>
  /** The number of this run's next data object. */
  readonly firstNumber: number
  readonly objectBytes: number
  note(text: string): void
}

/** Copies the needed chunks of partly obsolete objects into new objects. It changes and deletes nothing. */
export class Repacker {
  readonly #parts: RepackerParts
  #number: number
  #chunks: SavedChunk[] = []
  #buffers: Buffer[] = []
  #size = 0
  /** The keys of the objects that have a chunk of one of the logs, whether it is needed or obsolete. */
  readonly #keys = new Set<string>()

  constructor(parts: RepackerParts) {
    this.#parts = parts
    this.#number = parts.firstNumber
  }

  /**
   * Call this with each object before its obsolete chunks are left out. A topic that was not always compacted shares
   * objects with topics that are not, so the needed chunks alone do not show that an object has its records.
   */
  inspect({ key, chunks }: DataObject): void {
    if (chunks.some(({ log }) => this.#parts.logs.has(log))) this.#keys.add(key)
  }

  /** Whether any of these objects must be repacked. Each must list only its needed chunks. */
  async hasWork(objects: AsyncIterable<DataObject>): Promise<boolean> {
    if (this.#parts.logs.size === 0) return false
    for await (const object of objects) if (this.#isPartlyObsolete(object)) return true
    return false
  }

  /** Yields objects with the same chunks, which keep their order within each log. */
  async *repack(objects: AsyncIterable<DataObject>): AsyncGenerator<DataObject> {
    const waiting = new Set<string>()
    for await (const { object, buffers } of ahead(objects, object => this.#read(object))) {
      const mustFlush = buffers
        ? this.#size + bytesOf(object) > this.#parts.objectBytes
        : object.chunks.some(({ log }) => waiting.has(log))
      if (mustFlush && this.#size > 0) {
        yield await this.#flush()
        waiting.clear()
      }
      if (buffers === null) {
        yield object
        continue
      }
      for (const [at, chunk] of object.chunks.entries()) {
        this.#chunks.push({ ...chunk, position: this.#size })
        this.#buffers.push(Buffer.from(buffers[at]!))
        this.#size += chunk.size
        waiting.add(chunk.log)
      }
    }
    if (this.#size > 0) yield await this.#flush()
  }

  #isPartlyObsolete(object: DataObject): boolean {
    return bytesOf(object) < object.size && this.#keys.has(object.key)
  }

  /** Reads and verifies the chunks of an object that must be repacked. `buffers` is null for any other object. */
  async #read(object: DataObject): Promise<{ object: DataObject; buffers: Buffer[] | null }> {
    const { lease, note } = this.#parts
    if (!this.#isPartlyObsolete(object)) return { object, buffers: null }
    try {
      return { object, buffers: await readChunks(lease.store, object, lease.signal) }
    } catch (error) {
      if (!isDamage(error)) throw error
      note(`Records that compaction has removed stay in the backup: ${error.message}. Make a --full backup.`)
      return { object, buffers: null }
    }
  }

  async #flush(): Promise<DataObject> {
    const { lease } = this.#parts
    const object = { key: dataKey(lease.id, this.#number++), size: this.#size, chunks: this.#chunks }
    await lease.put(object.key, Buffer.concat(this.#buffers))
    this.#chunks = []
    this.#buffers = []
    this.#size = 0
    return object
  }
}

function bytesOf({ chunks }: DataObject): number {
  return sum(chunks.map(({ size }) => size))
}
