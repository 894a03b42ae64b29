import * as batch from '#protocol/records/batch.js'
import { entryOf } from '#src/base/lists.js'
import { cleanedSuffix, deletedSuffix, logSuffix, offsetName } from '#storage/file-names.js'
import type { DiskChange, SimDisk } from '../../support/disks/sim-disk.js'
import { isIntactIn, Scars } from '../damage/scars.js'
import { RECREATED_TOPIC, SEGMENTS_TOPIC } from '../tiered-plan.js'
import { Ancestry } from './ancestry.js'
import { Violation } from './history.js'

/** A batch in the log of a node. */
export interface LoggedBatch {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly leaderEpoch: number
  readonly crc: number
  readonly size: number
  readonly maxTimestamp: number
  readonly producerId: number
  /** The producer whose transaction ends with this batch; -1 if it is not a transaction marker. */
  readonly endsTransactionOf: number
  /** Where the batch ends in its file. */
  readonly end: number
  /** True if the node has written the batch to a file that a fault had already deleted. */
  isVoid?: boolean
}

export interface LogFile {
  /** The file's path. For a future replica, this is the path that the file gets when the replica becomes current. */
  readonly path: string
  /** Set if a fault has deleted the file or changed its size. The other fields still describe what the node wrote. */
  loss: 'deleted' | 'resized' | null
  /** True once the file is deleted and no process has it open any more. */
  isGone?: boolean
  readonly baseOffset: number
  size: number
  /** Number of synced bytes. */
  synced: number
  /** The bytes that a failed sync has dropped. They count as synced only after they were written again. */
  dropped?: { readonly from: number; readonly to: number } | undefined
  /** The last of the `size` bytes, as long as only the journal has them. */
  ahead?: Buffer | undefined
  readonly batches: LoggedBatch[]
  /** Bytes of an incomplete batch. */
  rest: Buffer
}

/** The log of one partition in one directory of a node. */
export class NodeLog {
  readonly files = new Map<number, LogFile>()
  /** A moved log counts as synced only up to where the old log was, until its new name is synced. */
  syncedEndMax = Infinity
  /** The node has told a client or a leader that it has the records below this offset. */
  promisedEnd = 0
  /** The batches before the first local one, if the partition is tiered. */
  remote: () => LoggedBatch[] = () => []

  inOrder(): LogFile[] {
    return [...this.files.values()].sort((left, right) => left.baseOffset - right.baseOffset)
  }

  /** The batch that begins at an offset. */
  find(baseOffset: number): LoggedBatch | undefined {
    let holder: LogFile | undefined
    for (const file of this.files.values()) {
      if (file.baseOffset <= baseOffset && (holder === undefined || file.baseOffset > holder.baseOffset)) holder = file
    }
    return (holder?.batches ?? this.remote()).findLast(found => found.baseOffset === baseOffset)
  }

  /** The last batch that is synced together with everything before it. */
  get lastSynced(): LoggedBatch | undefined {
    let last: LoggedBatch | undefined
    for (const file of this.inOrder()) {
      const { batches, synced } = file
      const whole = batches.length === 0 || batches.at(-1)!.end <= synced
      const found = whole ? batches.at(-1) : batches.findLast(each => each.end <= synced)
      if (found !== undefined) last = found
      if (!whole) break
    }
    return last
  }

  /** Forgets the batches at the end of the log whose bytes a fault has removed. */
  forgetLostTail(contentOf: (file: LogFile) => Buffer): void {
    for (const file of this.files.values()) file.isGone = file.loss === 'deleted'
    for (const file of this.inOrder().reverse()) {
      if (file.loss === null) return
      if (file.loss === 'deleted') {
        this.files.delete(file.baseOffset)
        continue
      }
      const bytes = contentOf(file)
      // The node has gone on at the new size since. Later damage has removed nothing.
      if (bytes.length === file.size) return
      while (file.batches.length > 0 && !isIntactIn(bytes, file.batches.at(-1)!)) file.batches.pop()
      file.size = bytes.length
      file.ahead = undefined
      file.synced = Math.min(file.synced, file.size)
      file.rest = bytes.subarray(file.batches.at(-1)?.end ?? 0)
      return
    }
  }

  /** Forgets the files that faults have deleted. No disk event tells us when the node drops them from its log. */
  forgetDeleted(): void {
    for (const { baseOffset, loss } of this.inOrder()) if (loss === 'deleted') this.files.delete(baseOffset)
  }

  /** The marker that ends the transaction with this record. */
  markerAfter(offset: number, producerId: number): LoggedBatch | undefined {
    const isMarker = (found: LoggedBatch) => found.endsTransactionOf === producerId && found.baseOffset >= offset
    return this.history().find(isMarker)
  }

  /** Batches from this offset on. */
  *batchesFrom(offset: number): Generator<LoggedBatch> {
    const files = this.inOrder()
    for (const [index, file] of files.entries()) {
      const next = files[index + 1]
      if (next !== undefined && next.baseOffset <= offset) continue
      for (const found of file.batches) if (found.baseOffset >= offset) yield found
    }
  }

  /** All local batches in order. */
  batches(): LoggedBatch[] {
    return this.inOrder().flatMap(file => file.batches)
  }

  /** The remote and the local batches in order. */
  history(): LoggedBatch[] {
    return [...this.remote(), ...this.batches()]
  }

  /** The first offset; the end offset if the log is empty. */
  get start(): number {
    return this.history()[0]?.baseOffset ?? this.end
  }

  /** The offset after the last batch. */
  get end(): number {
    let end = 0
    for (const file of this.files.values()) {
      end = Math.max(end, (file.batches.at(-1)?.lastOffset ?? file.baseOffset - 1) + 1)
    }
    return end
  }

  /** The first offset that a power failure may remove. */
  get syncedEnd(): number {
    const files = this.inOrder()
    let end = files[0]?.baseOffset ?? 0
    for (const file of files) {
      for (const { lastOffset, end: at } of file.batches) {
        if (at > file.synced) return Math.min(end, this.syncedEndMax)
        end = lastOffset + 1
      }
    }
    return Math.min(end, this.syncedEndMax)
  }
}

const LOG_FILE = /^(.*)\/(\d{20})\.log$/
const FOLDER = /^(.*)\/([^/]+-\d+)(\.[0-9a-f]+-future)?$/

/** A log folder: the current one of a partition, or a future replica. */
interface FolderPlace {
  readonly directory: string
  readonly partition: string
  readonly isFuture: boolean
}

interface FilePlace extends FolderPlace {
  readonly baseOffset: number
}

/** Logs by partition and directory. */
type HeldLogs = Map<string, Map<string, NodeLog>>

interface NodeLogs {
  readonly logs: HeldLogs
  /** Future replicas (AlterReplicaLogDirs). */
  readonly futures: HeldLogs
  readonly reached: Map<string, Reached>
}

/** How far a log of a node has ever reached since its machine started. Truncations do not lower these offsets. */
interface Reached {
  /** The highest base offset of a segment. */
  baseOffset: number
  readonly endByEpoch: Map<number, number>
}

export interface LogEvents {
  /** A node wrote a batch. */
  written(nodeId: number, partition: string, found: LoggedBatch, bytes: Buffer, position: number): void
  /** A node sent a batch that nobody has written yet. */
  served(): void
  /** A node truncated these batches. */
  cutOff(nodeId: number, partition: string, batches: readonly LoggedBatch[]): void
  /** A node wrote a batch to a future replica. If the log's directory is stalled, no other file has it yet. */
  copied?(partition: string, found: LoggedBatch, bytes: Buffer, position: number): void
  /** A node synced a part of a log. */
  synced(nodeId: number, partition: string): void
  /** A node removed the first of several segments, so that its log begins at this offset. */
  pruned?(nodeId: number, partition: string, offset: number): void
  /** A future replica replaced the current one. */
  promoted(): void
}

/**
 * Watches the log files of all nodes.
 *
 * Log matching: two batches with the same base offset and leader epoch are equal, on any node and at any time.
 * One leader per epoch: the new batches of an epoch always appear first on the same node.
 */
export class LogWatcher {
  events: LogEvents = { written: () => {}, served: () => {}, cutOff: () => {}, synced: () => {}, promoted: () => {} }
  /** The directory that the controller knows for a replica. */
  directoryOf: (nodeId: number, partition: string) => string = () => ''
  /** The epoch that a running node has for an offset. It decides only if several histories have a batch that ends there. */
  epochOf: (nodeId: number, partition: string, offset: number) => number | undefined = () => undefined
  /** The topics that the nodes may compact. */
  readonly compactedTopics = new Set(['__consumer_offsets', '__transaction_state'])
  /** The topics that may be deleted and created again. */
  readonly recreatedTopics = new Set([RECREATED_TOPIC])
  readonly scars = new Scars()
  readonly #tieredTopics = new Set<string>()
  /** By the name of each tiered partition. */
  readonly #ancestries = new Map<string, Ancestry>()
  readonly #nodes = new Map<number, NodeLogs>()
  readonly #rescans = new Map<number, number>()
  /** Batches read from files of compacted partitions. Compaction may have removed some of their records. */
  readonly #thinned = new Set<string>()
  /** By partition and base offset, one batch per epoch. */
  readonly #seen = new Map<string, Map<number, LoggedBatch[]>>()
  /** The node that wrote the first batch, by partition and epoch. */
  readonly #leaders = new Map<string, number>()

  isCompacted(partition: string): boolean {
    return this.compactedTopics.has(splitPartition(partition)[0])
  }

  isRecreated(partition: string): boolean {
    return this.recreatedTopics.has(splitPartition(partition)[0])
  }

  /** Call before the first write to a topic whose logs may begin in the object store. */
  addTiered(topic: string): void {
    this.#tieredTopics.add(topic)
  }

  /**
   * The log of a partition on a node. If a move left two logs, it is the one in the directory that the controller
   * knows. If there is only a future replica in that directory, it is that one.
   */
  log(nodeId: number, partition: string): NodeLog | undefined {
    const { logs, futures } = this.#of(nodeId)
    const held = logs.get(partition)
    if (held !== undefined && held.size === 1) return held.values().next().value
    if (held !== undefined && held.size > 1) {
      const assigned = held.get(this.directoryOf(nodeId, partition))
      return assigned ?? held.get([...held.keys()].sort()[0]!)
    }
    return futures.get(partition)?.get(this.directoryOf(nodeId, partition))
  }

  /** Returns what a node has written to the segment with this path. */
  segmentAt(nodeId: number, path: string): LogFile | undefined {
    const place = placeOf(path)
    return place === null ? undefined : this.#fileIfAny(nodeId, place)
  }

  /** Returns every batch ever written to a partition with a base offset in [from, to), including truncated batches. */
  writtenBetween(partition: string, from: number, to: number): LoggedBatch[] {
    const offsets = this.#seen.get(partition)
    return [...(offsets ?? [])].flatMap(([offset, batches]) => (offset >= from && offset < to ? batches : []))
  }

  /** The log of each partition on a node. */
  *partitionsOf(nodeId: number): Generator<readonly [string, NodeLog]> {
    const { logs, futures } = this.#of(nodeId)
    for (const partition of new Set([...logs.keys(), ...futures.keys()])) {
      const log = this.log(nodeId, partition)
      if (log !== undefined) yield [partition, log]
    }
  }

  /**
   * The highest end offset that a node has written, with records of this epoch if it has any. A response may leave the
   * node after the log was truncated, so the present end would not do.
   */
  reachedEnd(nodeId: number, partition: string, epoch: number): number {
    const { baseOffset, endByEpoch } = this.#reached(nodeId, partition)
    // An earlier topic with the same name has used the same epochs.
    const end = this.isRecreated(partition) ? undefined : endByEpoch.get(epoch)
    return Math.max(baseOffset, end ?? Math.max(...endByEpoch.values()))
  }

  #reached(nodeId: number, partition: string): Reached {
    const { reached } = this.#of(nodeId)
    return reached.getOrInsertComputed(partition, () => ({ baseOffset: 0, endByEpoch: new Map() }))
  }

  #of(nodeId: number): NodeLogs {
    return this.#nodes.getOrInsertComputed(nodeId, () => ({ logs: new Map(), futures: new Map(), reached: new Map() }))
  }

  changed(nodeId: number, disk: SimDisk, change: DiskChange): void {
    if (change.kind === 'rename') return this.#renamed(nodeId, disk, change.path, change.to)
    if (change.kind === 'remove') return this.#removed(nodeId, change.path)
    if (change.kind === 'sync folder') return this.#namesSynced(nodeId, change.path)
    if (change.kind === 'sync' && change.path.endsWith(`.log${cleanedSuffix}`))
      return this.#compacted(nodeId, disk, change.path)
    const place = placeOf(change.path)
    if (place === null) return
    const { partition, isFuture } = place
    // A sync that started before a folder was renamed ends with the old path.
    const isSync = change.kind === 'sync' || change.kind === 'failed sync'
    if (isSync && this.#fileIfAny(nodeId, place) === undefined) return
    const file = this.#file(nodeId, place)
    if (change.kind === 'create') {
      // If a fault had deleted this file, it now exists again, but without its old content.
      if (file.loss !== null) file.loss = 'resized'
    } else if (change.kind === 'sync') {
      file.synced = Math.max(file.synced, Math.min(change.size, file.size, file.dropped?.from ?? Infinity))
      if (!isFuture) this.events.synced(nodeId, partition)
    } else if (change.kind === 'failed sync') {
      setDropped(file, file.synced, Math.max(change.size, file.dropped?.to ?? 0))
    } else if (change.kind === 'truncate') {
      const cut = cutTo(file, change.size)
      if (cut.length > 0 && !isFuture) this.events.cutOff(nodeId, partition, cut)
    } else {
      const { dropped } = file
      const end = change.position + change.bytes.length
      if (dropped !== undefined && change.position <= dropped.from)
        setDropped(file, Math.max(end, dropped.from), dropped.to)
      if (this.#caughtUp(nodeId, place, file, change.position, change.bytes)) return
      // If a fault had shortened the file before the node opened it, the node appends at the shorter length.
      // A start may write known bytes again. That changes the file only if the replay restores an end that it had lost.
      const isNewEnd = change.isOverwrite === true ? end > file.size : file.loss === 'resized'
      if (isNewEnd && change.position < file.size) cutTo(file, change.position)
      if (change.position === file.size) this.#extend(nodeId, place, file, change.bytes)
    }
  }

  /** A journal has got bytes of a segment. From now on they count as written, because a replay would write them. */
  journaled(nodeId: number, path: string, position: number, bytes: Buffer): void {
    const place = placeOf(path)!
    const file = this.#fileIfAny(nodeId, place)
    if (file === undefined || position > file.size || position + bytes.length <= file.size) return
    const unseen = bytes.subarray(file.size - position)
    file.ahead = Buffer.concat([file.ahead ?? Buffer.alloc(0), unseen])
    this.#extend(nodeId, place, file, unseen)
  }

  /** Handles a write that gives a file the bytes that only its journal had. Returns false for any other write. */
  #caughtUp(nodeId: number, place: FilePlace, file: LogFile, position: number, bytes: Buffer): boolean {
    const { ahead, size } = file
    if (ahead === undefined) return false
    const from = size - ahead.length - position
    const overlap = from < 0 ? Buffer.alloc(0) : bytes.subarray(from, from + ahead.length)
    if (overlap.length === 0 || !overlap.equals(ahead.subarray(0, overlap.length))) return false
    file.ahead = overlap.length < ahead.length ? ahead.subarray(overlap.length) : undefined
    if (position + bytes.length > size) this.#extend(nodeId, place, file, bytes.subarray(size - position))
    return true
  }

  #extend(nodeId: number, place: FilePlace, file: LogFile, bytes: Buffer): void {
    const count = file.batches.length
    this.#append(nodeId, place, file, bytes, !(place.isFuture && this.isCompacted(place.partition)))
    // After a truncation, the promise for these offsets was about other batches.
    const log = this.#log(nodeId, place)
    log.promisedEnd = Math.min(log.promisedEnd, file.batches[count]?.baseOffset ?? Infinity)
  }

  /** A compacted segment is complete. A queued directory serves it before the file has its final name. */
  #compacted(nodeId: number, disk: SimDisk, path: string): void {
    const place = placeOf(path.slice(0, -cleanedSuffix.length))
    if (place === null || !this.isCompacted(place.partition) || !disk.exists(path)) return
    const bytes = disk.readFile(path)
    this.scars.compacted(nodeId, path.slice(0, -cleanedSuffix.length), bytes)
    for (const at of batch.batchPositions(bytes)) this.#thinned.add(thinnedKey(place.partition, batchAt(bytes, at, 0)))
  }

  /** A node sends records. A leader may send them before it has written them, so this may be their first appearance. */
  served(nodeId: number, partition: string, records: Buffer): void {
    for (const at of batch.batchPositions(records)) {
      const found = batchAt(records, at, 0)
      const known = this.#seen.get(partition)?.get(found.baseOffset)
      const isNew = known?.some(({ leaderEpoch }) => leaderEpoch === found.leaderEpoch) !== true
      if (isNew) this.events.served()
      this.#match(nodeId, partition, found)
    }
  }

  /** A node has acknowledged the batch at this offset as its leader. */
  acknowledged(nodeId: number, partition: string, baseOffset: number): void {
    const found = this.log(nodeId, partition)?.find(baseOffset)
    // A response may leave after the node has replaced the batch with one of the next leader.
    const isOwn = found !== undefined && this.#leaders.get(`${partition} ${found.leaderEpoch}`) === nodeId
    if (isOwn) this.promised(nodeId, partition, found.lastOffset + 1)
  }

  /** A node has said that it has the records below `end`. */
  promised(nodeId: number, partition: string, end: number): void {
    const log = this.log(nodeId, partition)
    if (log !== undefined) log.promisedEnd = Math.max(log.promisedEnd, Math.min(end, log.end))
  }

  /** How often a node lost power or its disk. */
  rescansOf(nodeId: number): number {
    return this.#rescans.get(nodeId) ?? 0
  }

  /** Reads all files of a disk again. */
  rescan(nodeId: number, disk: SimDisk, directories: readonly string[], isSameDisk = false): void {
    const files = isSameDisk ? [...this.partitionsOf(nodeId)].flatMap(([, log]) => log.inOrder()) : []
    this.#nodes.delete(nodeId)
    this.#rescans.set(nodeId, this.rescansOf(nodeId) + 1)
    // A swap can give a file bytes that its node never wrote there. What the node wrote was matched at that time.
    const unmatched = files.flatMap(({ loss, path }) => (loss === 'resized' ? [path] : []))
    for (const path of directories) if (disk.exists(path)) this.#scanFolder(nodeId, disk, path, unmatched)

    // If a fault has deleted or resized a file, the scan may miss batches that the node wrote to it. For such a file,
    // keep the list of batches that we had before the scan.
    for (const file of files.filter(({ loss }) => loss !== null)) {
      const place = placeOf(file.path)!
      if (file.loss === 'resized' && this.#fileIfAny(nodeId, place)?.batches.length === file.batches.length) continue
      this.#log(nodeId, place).files.set(file.baseOffset, file)
    }
  }

  #scanFolder(nodeId: number, disk: SimDisk, folder: string, unmatched: readonly string[] = []): void {
    for (const { name, isDirectory } of disk.list(folder)) {
      const path = `${folder}/${name}`
      if (isDirectory) this.#scanFolder(nodeId, disk, path, unmatched)
      else this.#scanFile(nodeId, disk, path, !unmatched.includes(path))
    }
  }

  #scanFile(nodeId: number, disk: SimDisk, path: string, matches = true): void {
    const place = placeOf(path)
    if (place === null) return
    const log = this.#log(nodeId, place)
    log.files.delete(place.baseOffset)
    const file = this.#file(nodeId, place)
    const bytes = this.scars.undo(nodeId, path, disk.readFile(path))
    // Compaction removes records from batches.
    this.#append(nodeId, place, file, bytes, matches && !this.isCompacted(place.partition))
    file.synced = file.size
    // A repair may have written the records of later, deleted segments into this segment. If so, stop tracking the
    // deleted segments.
    const lastOffset = file.batches.at(-1)?.lastOffset ?? -1
    for (const { baseOffset, loss } of log.inOrder()) {
      if (loss === 'deleted' && baseOffset > file.baseOffset && baseOffset <= lastOffset) log.files.delete(baseOffset)
    }
  }

  #held(nodeId: number, { partition, isFuture }: FolderPlace): Map<string, NodeLog> {
    const { logs, futures } = this.#of(nodeId)
    const all = isFuture ? futures : logs
    return all.getOrInsertComputed(partition, () => new Map())
  }

  #log(nodeId: number, place: FolderPlace): NodeLog {
    const held = this.#held(nodeId, place)
    const known = held.get(place.directory)
    if (known !== undefined) return known
    const log = new NodeLog()
    held.set(place.directory, log)
    if (!this.#tieredTopics.has(place.partition.slice(0, place.partition.lastIndexOf('-')))) return log
    const ancestry = entryOf(this.#ancestries, place.partition, () => new Ancestry())
    log.remote = () => {
      const first = log.inOrder().find(({ batches }) => batches.length > 0)?.batches[0]
      return ancestry.upTo(first ? ancestry.previous(first) : this.#before(nodeId, place, log.end))
    }
    return log
  }

  /** The batch of a tiered log after which `offset` comes next, even if it is no longer local. */
  #before(nodeId: number, place: FolderPlace, offset: number): LoggedBatch | undefined {
    const candidates = this.#ancestries.get(place.partition)!.endingAt(offset)
    if (candidates.length < 2) return candidates[0]
    const local = this.#log(nodeId, place).batches()
    const epoch =
      local.find(({ lastOffset }) => lastOffset === offset - 1)?.leaderEpoch ??
      this.epochOf(nodeId, place.partition, offset - 1)
    return candidates.find(({ leaderEpoch }) => leaderEpoch === epoch) ?? candidates.at(-1)
  }

  #fileIfAny(nodeId: number, place: FilePlace): LogFile | undefined {
    return this.#held(nodeId, place).get(place.directory)?.files.get(place.baseOffset)
  }

  #file(nodeId: number, place: FilePlace): LogFile {
    const { baseOffset } = place
    const { files } = this.#log(nodeId, place)
    let file = files.get(baseOffset)
    if (file === undefined) {
      const path = `${place.directory}/${place.partition}/${offsetName(baseOffset)}${logSuffix}`
      file = { path, loss: null, baseOffset, size: 0, synced: 0, batches: [], rest: Buffer.alloc(0) }
      files.set(baseOffset, file)
      const reached = this.#reached(nodeId, place.partition)
      reached.baseOffset = Math.max(reached.baseOffset, baseOffset)
    }
    return file
  }

  #append(nodeId: number, place: FilePlace, file: LogFile, bytes: Buffer, matches: boolean): void {
    const { partition, isFuture } = place
    const start = file.size - file.rest.length
    const all = file.rest.length === 0 ? bytes : Buffer.concat([file.rest, bytes])
    file.size += bytes.length
    let at = 0
    while (at + batch.BATCH_HEADER_BYTES <= all.length) {
      const size = batch.sizeInBytes(all, at)
      if (size < batch.BATCH_HEADER_BYTES || at + size > all.length) break
      if (batch.storedCrc(all, at) !== batch.computedCrc(all, at)) break
      // A node's own batches never stay behind when they are whole, so a fault has put this one here.
      if (at + size <= file.rest.length) {
        at += size
        continue
      }
      const found = batchAt(all, at, start + at + size)
      if (file.loss === 'deleted') found.isVoid = true
      file.batches.push(found)
      this.#ancestries.get(partition)?.add(found, () => this.#before(nodeId, place, found.baseOffset))
      const { endByEpoch } = this.#reached(nodeId, partition)
      endByEpoch.set(found.leaderEpoch, Math.max(endByEpoch.get(found.leaderEpoch) ?? 0, found.lastOffset + 1))
      if (matches) this.#match(nodeId, partition, found)
      else this.#thinned.add(thinnedKey(partition, found))
      // A future replica may replace a log in a stalled directory, which then never writes its last batches.
      if (!isFuture || partition.startsWith(SEGMENTS_TOPIC)) this.events.written(nodeId, partition, found, all, at)
      else this.events.copied?.(partition, found, all, at)
      at += size
    }
    file.rest = Buffer.from(all.subarray(at))
  }

  /** An operator gives up these offsets, so their node may write transaction markers in the place of their batches. */
  givenUp(partition: string, fromOffset: number, toOffset: number): void {
    for (let offset = fromOffset; offset < toOffset; offset++) this.#seen.get(partition)?.delete(offset)
  }

  #match(nodeId: number, partition: string, found: LoggedBatch): void {
    // The files of this topic do not tell which of the topics with its name they belong to.
    if (this.isRecreated(partition)) return
    const offsets = this.#seen.getOrInsertComputed(partition, () => new Map())
    const known = offsets.get(found.baseOffset)
    const same = known?.find(other => other.leaderEpoch === found.leaderEpoch)
    if (same === undefined) {
      if (known === undefined) offsets.set(found.baseOffset, [found])
      else known.push(found)
      this.#expectLeader(nodeId, partition, found)
    } else if (same.crc !== found.crc || same.lastOffset !== found.lastOffset) {
      // The leader may already have compacted the batch.
      if (this.#thinned.has(thinnedKey(partition, found))) return
      throw new Violation(
        `log matching: node ${nodeId} has a different batch in ${partition} at offset ${found.baseOffset} of epoch ` +
          `${found.leaderEpoch} than other nodes`,
      )
    }
  }

  #expectLeader(nodeId: number, partition: string, { leaderEpoch, baseOffset }: LoggedBatch): void {
    const key = `${partition} ${leaderEpoch}`
    const leader = this.#leaders.get(key)
    if (leader === undefined) this.#leaders.set(key, nodeId)
    else if (leader !== nodeId) {
      const text = `node ${nodeId} writes to ${partition} at offset ${baseOffset} in epoch ${leaderEpoch} of node ${leader}`
      throw new Violation(`one leader per epoch: ${text}`)
    }
  }

  #renamed(nodeId: number, disk: SimDisk, from: string, to: string): void {
    const before = folderOf(from)
    const after = folderOf(to)
    if (before?.isFuture === true && after?.isFuture === false) return this.#promoted(nodeId, before, after)
    this.#removed(nodeId, from, to.endsWith(deletedSuffix))
    if (placeOf(to) !== null) this.#scanFile(nodeId, disk, to)
    else if (after !== null && disk.exists(to) && disk.fileSize(to) < 0) this.#scanFolder(nodeId, disk, to)
  }

  /**
   * A future replica replaced the current one. Until its new name is synced, a power failure may restore the old log.
   */
  #promoted(nodeId: number, before: FolderPlace, after: FolderPlace): void {
    const copies = this.#held(nodeId, before)
    const log = copies.get(before.directory) ?? new NodeLog()
    const old = this.log(nodeId, after.partition)
    copies.delete(before.directory)
    if (old !== undefined && old !== log) log.syncedEndMax = old.syncedEnd
    log.promisedEnd = old?.promisedEnd ?? 0
    this.#held(nodeId, after).set(after.directory, log)
    this.events.promoted()
  }

  #namesSynced(nodeId: number, directory: string): void {
    for (const held of this.#of(nodeId).logs.values()) {
      const log = held.get(directory)
      if (log !== undefined) log.syncedEndMax = Infinity
    }
  }

  #removed(nodeId: number, path: string, isRetention = false): void {
    const place = placeOf(path)
    if (place !== null) {
      const log = this.#held(nodeId, place).get(place.directory)
      log?.files.delete(place.baseOffset)
      // Also stop tracking earlier segments whose files a fault has deleted. We get no disk event when retention drops
      // such a segment, because it has no file left to delete.
      const earlier = log?.inOrder().filter(({ baseOffset }) => baseOffset < place.baseOffset) ?? []
      const isPruned = isRetention && !this.isCompacted(place.partition)
      if (isPruned && earlier.every(({ loss }) => loss === 'deleted'))
        for (const { baseOffset } of earlier) log?.files.delete(baseOffset)
      // Also stop tracking the log's last segments if a fault has deleted their files. We get no disk event when
      // recovery drops them from the log.
      for (const file of isRetention ? [] : (log?.inOrder().reverse() ?? [])) {
        if (file.loss !== 'deleted' || file.isGone !== true) break
        log?.files.delete(file.baseOffset)
      }
      const start = log?.inOrder()[0]?.baseOffset ?? 0
      if (start > place.baseOffset && !place.isFuture) this.events.pruned?.(nodeId, place.partition, start)
      return
    }
    const folder = folderOf(path)
    if (folder !== null) this.#held(nodeId, folder).delete(folder.directory)
  }
}

function setDropped(file: LogFile, from: number, to: number): void {
  file.dropped = from < Math.min(to, file.size) ? { from, to: Math.min(to, file.size) } : undefined
}

/** Truncates our description of a file to `size` bytes. Returns the batches that were cut off. */
function cutTo(file: LogFile, size: number): LoggedBatch[] {
  const keptAhead = (file.ahead?.length ?? 0) - (file.size - size)
  file.ahead = keptAhead > 0 ? file.ahead?.subarray(0, keptAhead) : undefined
  file.size = size
  file.synced = Math.min(file.synced, size)
  file.rest = Buffer.alloc(0)
  if (file.dropped !== undefined) setDropped(file, file.dropped.from, file.dropped.to)
  const cut: LoggedBatch[] = []
  while (file.batches.length > 0 && file.batches.at(-1)!.end > size) cut.push(file.batches.pop()!)
  return cut
}

/** `end` is where the batch ends in its file. */
export function batchAt(bytes: Buffer, at: number, end: number): LoggedBatch {
  return {
    baseOffset: batch.baseOffset(bytes, at),
    lastOffset: batch.lastOffset(bytes, at),
    leaderEpoch: batch.partitionLeaderEpoch(bytes, at),
    crc: batch.storedCrc(bytes, at),
    size: batch.sizeInBytes(bytes, at),
    maxTimestamp: batch.maxTimestamp(bytes, at),
    producerId: batch.producerId(bytes, at),
    endsTransactionOf: batch.isControl(bytes, at) ? batch.producerId(bytes, at) : -1,
    end,
  }
}

function thinnedKey(partition: string, { baseOffset, leaderEpoch, crc }: LoggedBatch): string {
  return `${partition} ${baseOffset} ${leaderEpoch} ${crc}`
}

export function splitPartition(name: string): [topic: string, index: number] {
  const at = name.lastIndexOf('-')
  return [name.slice(0, at), Number(name.slice(at + 1))]
}

function placeOf(path: string): FilePlace | null {
  const match = path.endsWith(logSuffix) ? LOG_FILE.exec(path) : null
  const folder = match === null ? null : folderOf(match[1]!)
  return folder === null ? null : { ...folder, baseOffset: Number(match![2]) }
}

function folderOf(path: string): FolderPlace | null {
  const match = FOLDER.exec(path)
  if (match === null) return null
  return { directory: match[1]!, partition: match[2]!, isFuture: match[3] !== undefined }
}
