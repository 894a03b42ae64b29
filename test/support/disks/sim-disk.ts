import { entryOf } from '#src/base/lists.js'
import type { DirectoryEntry, Disk, DiskThreads, File, Lock, OpenOptions } from '#storage/disk.js'
import { parentOf } from '#storage/durable-directory.js'
import { WindowsDisk } from '#storage/system/windows-disk.js'
import { SeededRandom } from '../random.js'
import { simThreads } from '../sim-threads.js'
import { WindowsRules } from './windows-rules.js'

/** The fault of a selected I/O operation. */
export type Fault =
  /** The machine crashes: this operation is done partially, and no later one is. See `crashed`. */
  | 'crash'
  /** This operation fails, later ones succeed. */
  | 'EIO'
  | 'ENOSPC'

interface WriteOperation {
  readonly kind: 'write'
  readonly position: number
  readonly bytes: Buffer
  readonly isOverwrite?: boolean
}

/** A write whose bytes never reach the device. It still makes the file as long as `size`. */
interface LostWrite {
  readonly kind: 'lost'
  readonly size: number
}

type DataOperation = WriteOperation | LostWrite | { readonly kind: 'truncate'; readonly size: number }

/** A device writes this many bytes completely or not at all. */
const SECTOR_BYTES = 512

export type SimSystem = 'posix' | 'windows'

/** The data that a crash destroyed. */
export interface CrashLosses {
  /** Files that lost all unsynced data. */
  lost: number
  /** Files with a partial last write. */
  torn: number
  /** Files that lack an unsynced sector, although a later one has reached the device. */
  reordered: number
}

/** An operation on a disk, for observers. */
export type DiskChange =
  | { readonly kind: 'create'; readonly path: string }
  | (WriteOperation & { readonly path: string })
  | { readonly kind: 'truncate'; readonly path: string; readonly size: number }
  | { readonly kind: 'rename'; readonly path: string; readonly to: string }
  | { readonly kind: 'remove'; readonly path: string }
  | { readonly kind: 'sync'; readonly path: string; readonly size: number }
  | { readonly kind: 'failed sync'; readonly path: string; readonly size: number }
  | { readonly kind: 'sync folder'; readonly path: string }

/** The machine of a disk. It can kill the process before an operation, make operations fail and delay syncs. */
export interface DiskMachine {
  /**
   * Called before an operation that changes something, which fails with the error that this throws. `bytes` is the size
   * of a write. If the error has a number `done`, that many bytes are written.
   */
  beforeIo(what: string, bytes: number): void
  /** Called before an operation that reads. */
  beforeRead(path: string, bytes: number): void
  /** Resolves when the device has written everything. Rejects with an error of the device. */
  waitForDevice(what: string): Promise<void>
  /** The same for synchronous calls. */
  blockOnDevice(): void
  /** Called after an operation that changed something. */
  changed(change: DiskChange): void
  wallTime(): number
  /** How much of the file system of a directory is used; half by default. */
  usedShare?(path: string): number
}

/** The first `size` bytes of a buffer. The rest is room to grow, so that a sync does not copy the whole file. */
interface Content {
  readonly buffer: Buffer
  readonly size: number
}

/** A file: its visible content, the content on the device, and the operations between them. */
interface FileNode {
  readonly kind: 'file'
  content: Buffer
  size: number
  durable: Content
  pending: DataOperation[]
  /** Operations that have reached the device. */
  done: number
  modifiedMs: number
  /** Counts how often `corrupt` has changed the file's size behind the back of the process. */
  resizes: number
  closings: number
}

interface FolderNode {
  readonly kind: 'folder'
  entries: Map<string, Node>
  durable: Map<string, Node>
  /** Changes of names that are not on the device yet. Each is atomic, and they happen in this order. */
  pending: ((entries: Map<string, Node>) => void)[]
  done: number
}

type Node = FileNode | FolderNode

function newFile(): FileNode {
  const none = Buffer.alloc(0)
  return {
    kind: 'file',
    content: none,
    size: 0,
    durable: { buffer: none, size: 0 },
    pending: [],
    done: 0,
    modifiedMs: 0,
    resizes: 0,
    closings: 0,
  }
}

function newFolder(): FolderNode {
  return { kind: 'folder', entries: new Map(), durable: new Map(), pending: [], done: 0 }
}

function failure(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: simulated, ${path}`), { code, path })
}

/**
 * A disk in memory that can fail. Every call that changes something is one numbered operation.
 *
 * A crash destroys some or all unsynced data. Each folder keeps its first few changes of names. A file keeps either its
 * first few writes since the last sync, the last of them possibly partial, or any subset of its unsynced sectors.
 *
 * A failed sync acts as on Linux. The writes that it covered stay readable, also after a kill, but count as clean. No
 * later sync stores them, so a crash loses them unless they are written again.
 */
export class SimDisk implements Disk {
  /** The system of new disks. A test file sets it to run other test files with the rules of Windows. */
  static defaultSystem: SimSystem = 'posix'
  /** The rules of Windows, without the layer that a node puts on top of them; null for other systems. */
  readonly windows: WindowsRules | null = null
  /** The number of operations so far. */
  ioCount = 0
  /** Rejects all changes. */
  isReadOnly = false
  /** A description of each operation, to find the one that matters. */
  readonly trace: string[] = []
  keepsTrace = true
  /** Whether a crash leaves each file with a prefix of its writes. The disks that follow this one inherit it. */
  keepsWriteOrder = false
  nowMs = 1_700_000_000_000
  /** The machine of the disk. Without one, operations take no time. */
  machine: DiskMachine | null = null
  /** The losses of the crash that this disk has survived. */
  readonly crash: CrashLosses = { lost: 0, torn: 0, reordered: 0 }
  /** Resolves when an operation of `threads` on the path may take effect. */
  waitForThread: (path: string) => Promise<void> = () => Promise.resolve()
  #root = newFolder()
  #isLookedAt = false
  #faultAt = Infinity
  #fault: Fault = 'EIO'
  #faultSeed = 1
  #isDead = false
  #heldSyncs: (() => void)[] | null = null
  readonly #locks = new Set<string>()

  /** For Windows, the methods of `Disk` lead through `WindowsDisk`, as in a node, and then through `WindowsRules`. */
  constructor(system = SimDisk.defaultSystem) {
    if (system === 'posix') return
    const plain = new Proxy(this, { get: (_, name) => Reflect.get(SimDisk.prototype, name).bind(this) })
    const rules = new WindowsRules(plain)
    this.windows = rules
    const port = new WindowsDisk(rules, ms => rules.pause(ms))
    for (const name of [...Object.keys(port), ...Object.getOwnPropertyNames(WindowsDisk.prototype)]) {
      if (name !== 'constructor') Reflect.set(this, name, Reflect.get(port, name).bind(port))
    }
  }

  get #system(): SimSystem {
    return this.windows === null ? 'posix' : 'windows'
  }

  /** Selects the fault of the `number`th operation from now on. */
  failAt(number: number, fault: Fault, seed = number): void {
    this.#faultAt = this.ioCount + number
    this.#fault = fault
    this.#faultSeed = seed
  }

  /** Removes the selected fault. */
  heal(): void {
    this.#faultAt = Infinity
  }

  get isDead(): boolean {
    return this.#isDead
  }

  /** Makes syncs wait until the returned function is called. */
  holdSyncs(): () => void {
    const held: (() => void)[] = []
    this.#heldSyncs = held
    return () => {
      this.#heldSyncs = null
      for (const release of held) release()
    }
  }

  /** Runs `read` without faults, for observers. */
  lookedAt<T>(look: () => T): T {
    const before = this.#isLookedAt
    this.#isLookedAt = true
    try {
      return look()
    } finally {
      this.#isLookedAt = before
    }
  }

  /** Makes a file and the entries of its folder durable, as the kernel's writeback may do at any time. */
  writeBack(path: string): DiskChange[] {
    const [folder, name] = this.#locate(path)
    const node = folder.entries.get(name) as FileNode
    settleContent(node, node.done + node.pending.length)
    settleNames(folder, folder.done + folder.pending.length)
    return [
      { kind: 'sync', path, size: node.size },
      { kind: 'sync folder', path: parentOf(path) },
    ]
  }

  /**
   * Fails the write-back of a file's unsynced appends while no descriptor is open, so that no later sync reports it.
   * With `dropsPages`, the bytes also leave the page cache. Returns false if the file has no such appends, or if it is
   * being rewritten, which keeps a descriptor open.
   */
  failWriteBack(path: string, dropsPages = false): boolean {
    const node = this.#find(path) as FileNode
    const writes = node.pending.filter(operation => operation.kind === 'write')
    if (writes.length === 0 || writes.some(({ isOverwrite }) => isOverwrite)) return false
    this.#failSync(node, path, Infinity, node.size)
    if (dropsPages) node.content = replayed(shared(node.durable), node.pending).buffer
    return true
  }

  /** Closes the descriptors of a file beneath its handles, as a node does that is short of descriptors. */
  closeDescriptors(path: string): void {
    ;(this.#find(path) as FileNode).closings++
  }

  /** Whether the path leads to a file, and would lead to that same file after a power failure. */
  isNameDurable(path: string): boolean {
    if (!this.exists(path)) return false
    const [folder, name] = this.#locate(path)
    return folder.durable.get(name) === folder.entries.get(name)
  }

  /** Replaces the content of a durable file, or deletes the file. Neither the machine nor open handles are notified. */
  corrupt(path: string, content: Buffer | null): void {
    const [folder, name] = this.#locate(path)
    const node = folder.entries.get(name) as FileNode
    if (content === null) {
      folder.entries.delete(name)
      folder.durable.delete(name)
      return
    }
    if (content.length !== node.size) node.resizes++
    node.size = content.length
    node.content = Buffer.from(content)
    node.durable = { buffer: Buffer.from(content), size: content.length }
  }

  /** The disk after this process was killed. It has everything that was written. */
  killed(): SimDisk {
    const next = this.#successor()
    next.#root = this.#root
    return next
  }

  /** The disk after the machine crashed. The seed decides which unsynced data is left. */
  crashed(seed: number): SimDisk {
    const next = this.#successor()
    next.#root = survivors(this.#root, new SeededRandom(seed), next) as FolderNode
    return next
  }

  #successor(): SimDisk {
    this.#isDead = true
    const next = new SimDisk(this.#system)
    next.nowMs = this.nowMs
    next.keepsWriteOrder = this.keepsWriteOrder
    return next
  }

  open(path: string, options: OpenOptions = {}): File {
    if (this.#isDead) throw failure('EIO', path)
    const [folder, name] = this.#locate(path)
    let node = folder.entries.get(name)
    if (node === undefined) {
      if (options.create !== true) throw failure('ENOENT', path)
      this.#io(`create ${path}`)
      node = newFile()
      node.modifiedMs = this.nowMs
      this.#change(folder, linked(name, node))
      this.machine?.changed({ kind: 'create', path })
    }
    if (node.kind !== 'file') throw failure('EISDIR', path)
    if (this.isReadOnly && options.readOnly !== true) throw failure('EROFS', path)
    return new SimFile(this, node, path)
  }

  threads(): DiskThreads | null {
    return this.windows === null ? simThreads(this, (path, run) => this.waitForThread(path).then(run)) : null
  }

  /** An object that stands for a file or folder under all its names, until the machine crashes. */
  inodeOf(path: string): object | undefined {
    return this.#find(path)
  }

  /** Relative paths are in one folder. */
  absolute(path: string): string {
    return path.startsWith('/') ? path : `/here/${path}`
  }

  exists(path: string): boolean {
    return this.#find(path) !== undefined
  }

  fileSize(path: string): number {
    const node = this.#find(path)
    return node?.kind === 'file' ? node.size : -1
  }

  list(path: string): readonly DirectoryEntry[] {
    const entries = [...this.#folder(path).entries]
    const listed = entries.map(([name, node]) => ({ name, isDirectory: node.kind === 'folder' }))
    return listed.sort((left, right) => (left.name < right.name ? -1 : 1))
  }

  readFile(path: string): Buffer {
    const node = this.#find(path)
    if (this.#isDead) throw failure('EIO', path)
    if (node?.kind !== 'file') throw failure('ENOENT', path)
    this.#beforeRead(path, node.size)
    return Buffer.from(node.content.subarray(0, node.size))
  }

  replaceFile(path: string, content: Uint8Array): void {
    const file = this.#temporary(`${path}.tmp`, content)
    file.syncNow()
    this.rename(file.path, path)
    this.syncDirectory(parentOf(path))
  }

  async replaceFileAsync(path: string, content: Uint8Array, isStale?: () => boolean): Promise<void> {
    const file = this.#temporary(`${path}.async.tmp`, content)
    await file.sync()
    if (isStale?.() === true) {
      this.remove(file.path)
      return
    }
    this.rename(file.path, path)
    await this.syncDirectoryAsync(parentOf(path))
  }

  writeFile(path: string, content: Uint8Array): void {
    this.rename(this.#temporary(`${path}.tmp`, content).path, path)
  }

  #temporary(path: string, content: Uint8Array): File {
    const file = this.open(path, { create: true })
    if (file.size > 0) file.truncate(0)
    if (content.length > 0) file.append([content])
    return file
  }

  rename(from: string, to: string): void {
    const [folder, name] = this.#locate(from)
    const [target, targetName] = this.#locate(to)
    const node = folder.entries.get(name)
    if (node === undefined) throw failure('ENOENT', from)
    if (target !== folder) throw new Error(`the simulated disk renames within a folder only: ${from} to ${to}`)
    this.#io(`rename ${from} to ${to}`)
    this.#change(folder, entries => {
      const moved = entries.get(name)
      if (moved === undefined) return
      entries.delete(name)
      entries.set(targetName, moved)
    })
    this.machine?.changed({ kind: 'rename', path: from, to })
  }

  link(from: string, to: string): void {
    const node = this.#find(from)
    const [folder, name] = this.#locate(to)
    if (node === undefined) throw failure('ENOENT', from)
    this.#io(`link ${from} to ${to}`)
    this.#change(folder, linked(name, node))
  }

  remove(path: string): void {
    if (!this.exists(path)) return
    const [folder, name] = this.#locate(path)
    this.#io(`remove ${path}`)
    this.#change(folder, entries => entries.delete(name))
    this.machine?.changed({ kind: 'remove', path })
  }

  async removeAsync(path: string): Promise<void> {
    this.remove(path)
  }

  removeDirectory(path: string): void {
    this.remove(path)
  }

  async removeDirectoryAsync(path: string): Promise<void> {
    this.remove(path)
  }

  makeDirectory(path: string): void {
    let folder = this.#root
    let at = ''
    for (const name of partsOf(path)) {
      at += `/${name}`
      let node = folder.entries.get(name)
      if (node === undefined) {
        this.#io(`makeDirectory ${at}`)
        node = newFolder()
        this.#change(folder, linked(name, node))
      }
      if (node.kind !== 'folder') throw failure('ENOTDIR', at)
      folder = node
    }
  }

  syncDirectory(path: string): void {
    const folder = this.#folder(path)
    this.#io(`syncDirectory ${path}`)
    this.machine?.blockOnDevice()
    settleNames(folder, folder.done + folder.pending.length)
    this.machine?.changed({ kind: 'sync folder', path })
  }

  async syncDirectoryAsync(path: string): Promise<void> {
    const folder = this.#folder(path)
    this.#io(`syncDirectory ${path}`)
    const target = folder.done + folder.pending.length
    await this.#deviceTime(path)
    if (this.#isDead) throw failure('EIO', path)
    settleNames(folder, target)
    this.machine?.changed({ kind: 'sync folder', path })
  }

  modifiedTime(path: string): number {
    const node = this.#find(path)
    if (node?.kind !== 'file') throw failure('ENOENT', path)
    return node.modifiedMs
  }

  setModifiedTime(path: string, timeMs: number): void {
    const node = this.#find(path)
    if (node?.kind !== 'file') throw failure('ENOENT', path)
    this.#io(`setModifiedTime ${path}`)
    node.modifiedMs = timeMs
  }

  space(path: string): { totalBytes: number; usableBytes: number } {
    const totalBytes = 1_000_000_000
    return { totalBytes, usableBytes: totalBytes - Math.round(totalBytes * (this.machine?.usedShare?.(path) ?? 0.5)) }
  }

  lock(path: string): Lock | null {
    if (this.#locks.has(path)) return null
    this.open(path, { create: true }).close()
    this.#locks.add(path)
    return { release: () => this.#locks.delete(path) }
  }

  /** Counts an operation. Throws if it has to fail. For a partial write, returns the number of bytes to write. */
  #io(what: string, bytes = 0): number {
    if (this.#isDead) throw failure('EIO', what)
    if (this.isReadOnly) throw failure('EROFS', what)
    this.ioCount++
    if (this.keepsTrace) this.trace.push(what)
    if (this.machine !== null) {
      this.nowMs = this.machine.wallTime()
      this.machine.beforeIo(what, bytes)
    }
    if (this.ioCount !== this.#faultAt) return bytes
    if (this.#fault === 'crash') this.#isDead = true
    const done = new SeededRandom(this.#faultSeed).below(bytes + 1)
    throw Object.assign(failure(this.#fault === 'ENOSPC' ? 'ENOSPC' : 'EIO', what), { done })
  }

  #change(folder: FolderNode, change: (entries: Map<string, Node>) => void): void {
    change(folder.entries)
    folder.pending.push(change)
  }

  #deviceTime(path: string): Promise<void> {
    if (this.machine !== null) return this.machine.waitForDevice(`sync ${path}`)
    const held = this.#heldSyncs
    if (held === null) return Promise.resolve()
    return new Promise(resolve => held.push(resolve))
  }

  /** For the files of this disk. Keeps `bytes`, so the caller must not change them afterwards. */
  writeNode(node: FileNode, path: string, position: number, bytes: Buffer): void {
    let done = bytes.length
    let error: unknown = null
    try {
      this.#io(`write ${bytes.length} bytes at ${position} of ${path}`, bytes.length)
    } catch (caught) {
      error = caught
      done = (caught as { done?: number }).done ?? 0
    }
    if (done > 0) {
      const isOverwrite = position < node.size
      apply(node, { kind: 'write', position, bytes: bytes.subarray(0, done), isOverwrite }, this.nowMs)
      // Observers do not see a part that is truncated at once.
      if (error === null) this.machine?.changed({ kind: 'write', path, position, bytes, isOverwrite })
    }
    if (error !== null) throw error
  }

  truncateNode(node: FileNode, path: string, size: number): void {
    this.#io(`truncate ${path} to ${size}`)
    apply(node, { kind: 'truncate', size }, this.nowMs)
    this.machine?.changed({ kind: 'truncate', path, size })
  }

  /** Removes the bytes of a failed write. */
  cutBack(node: FileNode, size: number): void {
    apply(node, { kind: 'truncate', size }, this.nowMs)
  }

  readNode(path: string, bytes = 0): void {
    if (this.#isDead) throw failure('EIO', path)
    this.#beforeRead(path, bytes)
  }

  #beforeRead(path: string, bytes: number): void {
    if (!this.#isLookedAt) this.machine?.beforeRead(path, bytes)
  }

  syncNodeNow(node: FileNode, path: string): void {
    const target = node.done + node.pending.length
    try {
      this.#io(`sync ${path}`)
    } catch (error) {
      this.#failSync(node, path, target, node.size)
      throw error
    }
    this.machine?.blockOnDevice()
    settleContent(node, target)
    this.machine?.changed({ kind: 'sync', path, size: node.size })
  }

  async syncNode(node: FileNode, path: string): Promise<void> {
    const target = node.done + node.pending.length
    const { size } = node
    try {
      this.#io(`sync ${path}`)
      await this.#deviceTime(path)
    } catch (error) {
      this.#failSync(node, path, target, size)
      throw error
    }
    if (this.#isDead) throw failure('EIO', path)
    settleContent(node, target)
    this.machine?.changed({ kind: 'sync', path, size })
  }

  /** Drops the writes up to number `target`, unless the sync has failed before it reached the device. */
  #failSync(node: FileNode, path: string, target: number, size: number): void {
    if (this.#isDead || this.isReadOnly) return
    node.pending = node.pending.map((operation, index) =>
      operation.kind === 'write' && node.done + index < target ? lost(operation) : operation,
    )
    this.machine?.changed({ kind: 'failed sync', path, size })
  }

  #find(path: string): Node | undefined {
    let node: Node = this.#root
    for (const name of partsOf(path)) {
      if (node.kind !== 'folder') return undefined
      const next = node.entries.get(name)
      if (next === undefined) return undefined
      node = next
    }
    return node
  }

  #folder(path: string): FolderNode {
    const node = this.#find(path)
    if (node?.kind !== 'folder') throw failure('ENOENT', path)
    return node
  }

  #locate(path: string): [FolderNode, string] {
    return [this.#folder(parentOf(path)), path.slice(path.lastIndexOf('/') + 1)]
  }
}

class SimFile implements File {
  path: string
  readonly #disk: SimDisk
  readonly #node: FileNode
  readonly #resizes: number
  #knownSize: number

  constructor(disk: SimDisk, node: FileNode, path: string) {
    this.#disk = disk
    this.#node = node
    this.path = path
    this.#resizes = node.resizes
    this.#knownSize = node.size
  }

  /** The size as this handle knows it. Like a real handle, it does not notice a resize by another program. */
  get size(): number {
    return this.#resizes === this.#node.resizes ? this.#node.size : this.#knownSize
  }

  get closings(): number {
    return this.#node.closings
  }

  readInto(target: Uint8Array, offset: number, length: number, position: number): number {
    this.#disk.readNode(this.path, length)
    const end = Math.min(position + length, this.#node.size, this.size)
    if (end <= position) return 0
    target.set(this.#node.content.subarray(position, end), offset)
    return end - position
  }

  read(position: number, length: number): Buffer {
    const target = Buffer.alloc(Math.max(0, Math.min(length, this.size - position)))
    return target.subarray(0, this.readInto(target, 0, target.length, position))
  }

  async readIntoAsync(target: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    return this.readInto(target, offset, length, position)
  }

  append(chunks: readonly Uint8Array[]): void {
    const size = this.size
    try {
      this.#write(size, Buffer.concat(chunks))
    } catch (error) {
      // Like the real disk, truncate the bytes of the failed append if that is still possible.
      if (this.size > size && !this.#disk.isDead) this.#disk.cutBack(this.#node, size)
      throw error
    }
  }

  appendFrom(buffer: Uint8Array, start: number, end: number): void {
    this.append([buffer.subarray(start, end)])
  }

  writeAt(position: number, data: Uint8Array): void {
    this.#write(position, Buffer.from(data))
  }

  #write(position: number, bytes: Buffer): void {
    const size = Math.max(this.size, position + bytes.length)
    this.#disk.writeNode(this.#node, this.path, position, bytes)
    this.#knownSize = size
  }

  truncate(size: number): void {
    this.#disk.truncateNode(this.#node, this.path, size)
    this.#knownSize = size
  }

  sync(): Promise<void> {
    return this.#disk.syncNode(this.#node, this.path)
  }

  syncNow(): void {
    this.#disk.syncNodeNow(this.#node, this.path)
  }

  rename(to: string): void {
    this.#disk.rename(this.path, to)
    this.path = to
  }

  close(): void {}
}

function linked(name: string, node: Node): (entries: Map<string, Node>) => void {
  return entries => entries.set(name, node)
}

/** The names in recently used paths. Splitting and hashing them again would be most of the cost of a lookup. */
const knownParts = new Map<string, readonly string[]>()
const KNOWN_PATHS_MAX = 20_000

function partsOf(path: string): readonly string[] {
  if (knownParts.size === KNOWN_PATHS_MAX) knownParts.clear()
  return entryOf(knownParts, path, () => path.split('/').filter(part => part !== ''))
}

function apply(node: FileNode, operation: DataOperation, nowMs: number): void {
  node.content = changed(node.content, node.size, operation)
  node.size = sizeAfter(node.size, operation)
  node.pending.push(operation)
  node.modifiedMs = nowMs
}

/** Moves the operations up to number `target` to the device. */
function settleContent(node: FileNode, target: number): void {
  const settled = node.pending.splice(0, Math.max(0, target - node.done))
  node.done += settled.length
  node.durable = replayed(node.durable, settled)
}

function settleNames(folder: FolderNode, target: number): void {
  const settled = folder.pending.splice(0, Math.max(0, target - folder.done))
  folder.done += settled.length
  for (const change of settled) change(folder.durable)
}

/** A content after some operations. They may change its buffer. */
function replayed(content: Content, operations: readonly DataOperation[]): Content {
  let { buffer, size } = content
  for (const operation of operations) {
    buffer = changed(buffer, size, operation)
    size = sizeAfter(size, operation)
  }
  return { buffer, size }
}

function sizeAfter(size: number, operation: DataOperation): number {
  if (operation.kind === 'truncate') return operation.size
  return Math.max(size, operation.kind === 'lost' ? operation.size : operation.position + operation.bytes.length)
}

function lost({ position, bytes }: WriteOperation): LostWrite {
  return { kind: 'lost', size: position + bytes.length }
}

/** Buffers with several owners, which `changed` copies first. A crash would otherwise copy each file twice. */
const sharedBuffers = new WeakSet<Buffer>()

function shared(content: Content): Content {
  sharedBuffers.add(content.buffer)
  return content
}

/** The content with an operation done to it; the buffer may be longer than the content, and has zeros there. */
function changed(content: Buffer, size: number, operation: DataOperation): Buffer {
  const end = sizeAfter(size, operation)
  let buffer = content
  if (end > buffer.length || sharedBuffers.has(buffer)) {
    buffer = Buffer.alloc(end > buffer.length ? Math.max(end, buffer.length * 2) : Math.max(end, size))
    content.copy(buffer, 0, 0, size)
  }
  if (operation.kind === 'write') operation.bytes.copy(buffer, operation.position)
  else if (end < size) buffer.fill(0, end, size)
  return buffer
}

/** The remaining operations of a file or folder after a crash. */
function survivors(node: Node, random: SeededRandom, next: SimDisk): Node {
  if (node.kind === 'folder') {
    const entries = new Map(node.durable)
    const count = random.below(node.pending.length + 1)
    for (const change of node.pending.slice(0, count)) change(entries)
    const folder = newFolder()
    for (const [name, child] of entries) folder.entries.set(name, survivors(child, random, next))
    folder.durable = new Map(folder.entries)
    return folder
  }
  const isReordered = node.pending.length > 0 && !next.keepsWriteOrder && random.below(2) === 0
  const left = (isReordered ? someSectors : firstWrites)(node, random, next.crash)
  const file = newFile()
  file.durable = shared(replayed(shared(node.durable), left))
  file.content = file.durable.buffer
  file.size = file.durable.size
  file.modifiedMs = node.modifiedMs
  return file
}

function firstWrites({ pending }: FileNode, random: SeededRandom, found: CrashLosses): DataOperation[] {
  const left = pending.slice(0, random.below(pending.length + 1))
  if (left.length === 0 && pending.length > 0) found.lost++
  const last = left.pop()
  if (last?.kind === 'write') {
    // A torn write may have its full size. Its missing sectors keep their old content, or are zeros if new.
    const kept = random.below(last.bytes.length + 1)
    if (random.below(3) === 0) left.push(lost(last))
    if (kept < last.bytes.length) found.torn++
    left.push({ ...last, bytes: last.bytes.subarray(0, kept) })
  } else if (last !== undefined) left.push(last)
  return left
}

/**
 * Each sector keeps its first few writes, whatever the other sectors keep. The file system orders truncations, and
 * stores the size apart from the data, so the file may lack its growth.
 */
function someSectors({ pending, durable }: FileNode, random: SeededRandom, found: CrashLosses): DataOperation[] {
  const lostOneIn = random.pick([2, 4, 16])
  const count = random.below(2) === 0 ? pending.length : 1 + random.below(pending.length)
  const stale = new Set<number>()
  const left: DataOperation[] = []
  let oldSize = durable.size
  let isReordered = false
  for (const operation of pending.slice(0, count)) {
    if (operation.kind === 'truncate') oldSize = operation.size
    left.push(operation.kind === 'write' ? lost(operation) : operation)
    if (operation.kind !== 'write') continue

    const { position, bytes } = operation
    for (let sector = Math.floor(position / SECTOR_BYTES); sector * SECTOR_BYTES < position + bytes.length; sector++) {
      if (random.below(lostOneIn) === 0) stale.add(sector)
      if (stale.has(sector)) continue
      isReordered ||= stale.size > 0
      const from = Math.max(position, sector * SECTOR_BYTES)
      const kept = bytes.subarray(from - position, (sector + 1) * SECTOR_BYTES - position)
      left.push({ kind: 'write', position: from, bytes: kept })
    }
  }
  if (isReordered) found.reordered++
  if (random.below(4) === 0) left.push({ kind: 'truncate', size: oldSize })
  return left
}
