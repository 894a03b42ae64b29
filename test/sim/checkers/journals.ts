import type { Millis } from '#src/runtime/ports.js'
import { folderOf, journalName, logSuffix, nameOf } from '#storage/file-names.js'
import { entriesOf, scanFrames } from '#storage/journal/frame.js'
import { type Replay, replayJournal } from '#storage/journal/replay.js'
import type { DiskChange, SimDisk } from '../../support/disks/sim-disk.js'
import { contentOf, partitionOf } from '../damage/checker.js'
import { isIntactIn } from '../damage/scars.js'
import { copyDisk } from '../disk-files.js'
import type { SimNode } from '../node.js'
import type { World } from '../world.js'
import { Violation } from './history.js'
import { METADATA_PARTITION } from './metadata.js'

const BORROWS = 'the journal only borrows space'
/** A journal with this many parts takes no more entries. */
const PARTS_MAX = 15
/** An append of more than this share of a part is synced in its own file. */
const ENTRY_SHARE_MAX = 1 / 32
/** A node learns late that its disk is nearly full. It has then begun one frame, and has collected the next. */
const LATE_FRAMES_MAX = 2
/** With a round of tidying every second, a journal that gets no entries is gone after three rounds. */
const IDLE_MS_MAX = 10_000

/**
 * After a power failure, some records are only in a journal until their node starts again. The other checkers cannot
 * wait for that, because elections go on. So they get a forecast: a copy of the disk on which the replay has run.
 *
 * The forecast excuses nothing. It must have all that the node has promised (see losses.ts), and the real files must
 * have all of the forecast after the restart.
 */
export class JournalChecker {
  readonly #world: World
  /** The segments that still lack bytes of the forecast, by node. */
  readonly #awaited = new Map<number, Set<string>>()
  /** Where the last write to each journal began, by `<node> <path>`. */
  readonly #positions = new Map<string, number>()
  readonly #writtenAt = new Map<string, Millis>()
  readonly #sizes = new Map<string, number>()
  /** How many frames with records have extended each journal since its disk is nearly full, by the same keys. */
  readonly #lateFrames = new Map<string, number>()

  constructor(world: World) {
    this.#world = world
  }

  /** Returns the disk of a stopped node as it should be after the replay of its journals. */
  forecast(node: SimNode): SimDisk {
    const { id, disk, config } = node
    const awaited = new Set<string>()
    this.#awaited.set(id, awaited)
    const directories = config.node.logDirs.filter(path => disk.exists(`${path}/${journalName}`))
    if (directories.length === 0) return disk

    const copy = copyDisk(disk)
    for (const directory of directories) {
      const replay = replayJournal(copy, directory, false)!
      this.#expectPlaced(node, replay)
      this.#expectNoSpaceNeeded(node, copy, directory)
      for (const { path } of replay.written) {
        if (path.endsWith(logSuffix) && !copy.readFile(path).equals(contentOf(node, { path }))) awaited.add(path)
      }
    }
    this.#world.coverage.count('journal: segment needs the replay', awaited.size)
    return copy
  }

  /** No fault damages a journal, and no other program writes to a log, so only a damaged replica excuses a report. */
  #expectPlaced({ id }: SimNode, { unplaced, isDamaged }: Replay): void {
    const world = this.#world
    const fail = (text: string) => world.fail(new Violation(`a replay places every entry: node ${id} ${text}`))
    if (isDamaged) fail('takes its journal for damaged')
    for (const { folder, startOffset } of unplaced) {
      if (!world.damage.isHarmed(id, folder)) fail(`cannot put offset ${startOffset} back into ${folder}`)
    }
  }

  /** A replay that finds all bytes in their files, as after a kill, must work on a full disk. */
  #expectNoSpaceNeeded({ id }: SimNode, replayed: SimDisk, directory: string): void {
    const before = replayed.trace.length
    replayJournal(replayed, directory, false)
    const growth = replayed.trace.slice(before).find(line => line.startsWith('create'))
    if (growth !== undefined) this.#world.fail(new Violation(`${BORROWS}: the replay of node ${id} must ${growth}`))
  }

  /** A frame is the largest piece that a replay must hold, and a frame fits into a part. */
  read({ id }: SimNode, path: string, bytes: number): void {
    if (nameOf(path) !== journalName || bytes <= (this.#world.plan.journalPartBytes ?? Infinity)) return
    this.#world.fail(new Violation(`a replay is a stream: node ${id} reads ${bytes} bytes of its journal at once`))
  }

  /** Call this when the faults and the clients have ended. An idle journal stays only if a deleted log still keeps it. */
  async expectRemoval(clock: { sleep(ms: Millis): Promise<void> }): Promise<void> {
    const { nodes, plan, scheduler, coverage } = this.#world
    const isTidiedSoon = ['log.flush.offset.checkpoint.interval.ms', 'log.initial.task.delay.ms'].every(
      name => Number(plan.options.get(name)) <= 1000,
    )
    if (!isTidiedSoon || !plan.isFlushed) return
    const listJournals = () =>
      nodes
        .filter(node => node.isHealthy && !node.hadDiskFault && node.failedDirectories.size === 0)
        .flatMap(({ id, disk, config }) =>
          config.node.logDirs.flatMap(path =>
            disk.exists(`${path}/${journalName}`) ? `${id} ${path}/${journalName}` : [],
          ),
        )
    const startedAt = scheduler.now
    while (listJournals().length > 0 && scheduler.now < startedAt + IDLE_MS_MAX) await clock.sleep(500)
    const idle = listJournals().find(key => (this.#writtenAt.get(key) ?? 0) <= startedAt)
    if (idle !== undefined)
      throw new Violation(`the end of a log releases its entries: node ${idle} is idle, but stays`)
    coverage.count('journal: checked for its removal')
  }

  /** Whether the files of a node lack records that the other checkers already count. */
  awaitsReplay(nodeId: number): boolean {
    return (this.#awaited.get(nodeId)?.size ?? 0) > 0
  }

  /** A node serves. Unless its disk has failed again, it has replayed all journals. */
  started(node: SimNode): void {
    if (!node.hadDiskFault && node.failedDirectories.size === 0) this.#expectReplayed(node, '')
  }

  changed(node: SimNode, change: DiskChange): void {
    const isJournal = nameOf(change.path) === journalName
    if (change.kind === 'write') this.#countWrite(node, change, isJournal)
    if (change.kind === 'write' && isJournal) this.#onFrame(node, change)
    if (!isJournal || (change.kind !== 'remove' && change.kind !== 'rename')) return
    this.#positions.delete(`${node.id} ${change.path}`)
    if (node.mood.hasLittleSpace && node.state === 'up')
      this.#world.coverage.count('journal: removed for lack of space')
    this.#expectReplayed(node, folderOf(change.path))
  }

  #onFrame(node: SimNode, write: Extract<DiskChange, { kind: 'write' }>): void {
    const read = (at: number, length: number) => write.bytes.subarray(at, at + length)
    const entries = scanFrames(read).flatMap(frame => [...entriesOf(read, frame)].filter(({ length }) => length > 0))
    for (const { key, position, at, length } of entries)
      this.#world.logs.journaled(node.id, `${folderOf(write.path)}/${key.split(' ')[1]}`, position, read(at, length))
    this.#expectRoom(node, write, entries.length > 0)
  }

  #expectRoom(node: SimNode, write: Extract<DiskChange, { kind: 'write' }>, hasRecords: boolean): void {
    const { path, bytes, position } = write
    const key = `${node.id} ${path}`
    const sizeBefore = position === 0 ? 0 : (this.#sizes.get(key) ?? 0)
    this.#sizes.set(key, node.disk.fileSize(path))
    this.#writtenAt.set(key, this.#world.scheduler.now)
    if (!node.isCramped && !node.mood.hasLittleSpace) return void this.#lateFrames.delete(key)
    if (position + bytes.length <= sizeBefore || !hasRecords) return
    const frames = (this.#lateFrames.get(key) ?? 0) + 1
    this.#lateFrames.set(key, frames)
    if (frames > LATE_FRAMES_MAX)
      this.#world.fail(new Violation(`${BORROWS}: the journal of node ${node.id} grows on a nearly full disk`))
  }

  #expectReplayed(node: SimNode, directory: string): void {
    const { logs, damage } = this.#world
    const awaited = this.#awaited.get(node.id)
    for (const path of awaited ?? []) {
      if (!path.startsWith(`${directory}/`)) continue
      awaited!.delete(path)
      if (damage.isHarmed(node.id, partitionOf(path))) continue
      const bytes = contentOf(node, { path })
      const missing = logs.segmentAt(node.id, path)?.batches.find(found => !isIntactIn(bytes, found))
      if (missing === undefined) continue
      const text = `node ${node.id} has started without offset ${missing.baseOffset} in ${path}, which its journal had`
      this.#world.fail(new Violation(`acknowledged means stored: ${text}`))
    }
  }

  #countWrite({ id }: SimNode, write: Extract<DiskChange, { kind: 'write' }>, isJournal: boolean): void {
    const { coverage, plan } = this.#world
    const { path, position, bytes } = write
    const partBytes = plan.journalPartBytes
    if (partBytes === undefined || !plan.isFlushed) return
    if (!isJournal) {
      const isLarge = bytes.length > partBytes * ENTRY_SHARE_MAX && path.endsWith(logSuffix)
      if (isLarge && partitionOf(path) !== METADATA_PARTITION) coverage.count('journal: append too large for it')
      return
    }
    const key = `${id} ${path}`
    if (position < (this.#positions.get(key) ?? 0)) coverage.count('journal: part reused')
    if (position > partBytes && write.isOverwrite !== true) coverage.count('journal: grown')
    if (position > partBytes * (PARTS_MAX - 1)) coverage.count('journal: last part used')
    this.#positions.set(key, position)
  }
}
