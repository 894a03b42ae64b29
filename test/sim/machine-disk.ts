import type { DirectoryEntry, Disk, DiskThreads, File, Lock, OpenOptions } from '#storage/disk.js'
import { parentOf } from '#storage/durable-directory.js'
import type { SimDisk } from '../support/disks/sim-disk.js'
import { simGroupWriter, simThreads } from '../support/sim-threads.js'
import type { IoChecker } from './checkers/io.js'
import type { Device, Need } from './device.js'
import type { SimPageCache } from './page-cache.js'
import type { SimProcess } from './process.js'

export interface Machine {
  readonly disk: SimDisk
  readonly process: SimProcess
  readonly cache: SimPageCache
  /** Whether `File.readCached` works. */
  readonly tellsCached: boolean
  readonly checker: IoChecker
  deviceOf(path: string): Device
}

/**
 * The disk port of a process. It adds time to a SimDisk: an operation waits for the device of its directory unless the
 * page cache is enough. A synchronous call stops the process meanwhile. An asynchronous call takes effect later, and
 * never if the process dies first.
 */
export class MachineDisk implements Disk {
  readonly machine: Machine
  /** Whether the running code stands for a thread. */
  isOnThread = false
  readonly #disk: SimDisk

  constructor(machine: Machine) {
    this.machine = machine
    this.#disk = machine.disk
  }

  /** Call this before each synchronous operation. */
  wait(operation: string, path: string, need: Need): void {
    const { process, checker } = this.machine
    if (this.isOnThread || need === 'memory' || process.isDead) return
    checker.blocks(operation, path)
    this.machine.deviceOf(path).block(process, need)
  }

  /** Runs synchronous operations as a thread would. `file` is the file that they change. */
  onThread<T>(path: string, need: Need, run: () => T, file: File | null = null): Promise<Awaited<T>> {
    const { process, checker } = this.machine
    const device = this.machine.deviceOf(path)
    const end = checker.began(path, file)
    return new Promise((resolve, reject) => {
      const report = (settle: () => void): void =>
        device.report(process, () => {
          end()
          settle()
        })
      device.onThread(process, need, async () => {
        try {
          const result = await this.#asThread(run)
          report(() => resolve(result))
        } catch (error) {
          report(() => reject(error))
        }
      })
    })
  }

  #asThread<T>(run: () => T): T {
    this.isOnThread = true
    try {
      return run()
    } finally {
      this.isOnThread = false
    }
  }

  /** What the lookup of a name needs. The names in its folder are enough to know that it does not exist. */
  #needOfName(path: string): Need {
    const inode = this.#disk.inodeOf(path)
    if (inode === undefined) return this.#needOfName(parentOf(path))
    return this.machine.cache.hasInode(inode) ? 'memory' : 'device'
  }

  #lookUp(operation: string, path: string): void {
    this.wait(operation, path, this.#needOfName(path))
    this.#cache(path, 'read')
  }

  #cache(path: string, how: 'read' | 'written', length = 0): void {
    const inode = this.#disk.inodeOf(path)
    if (inode !== undefined) this.machine.cache.add(inode, how, 0, length)
    if (path.lastIndexOf('/') > 0) this.#cache(parentOf(path), how)
  }

  #needOfOpen(path: string, options: OpenOptions | undefined): Need {
    return options?.create === true && !this.#disk.exists(path) ? 'journal' : this.#needOfName(path)
  }

  open(path: string, options?: OpenOptions): File {
    const need = this.#needOfOpen(path, options)
    this.wait(need === 'journal' ? 'create' : 'open', path, need)
    const file = this.#disk.open(path, options)
    this.#cache(path, need === 'journal' ? 'written' : 'read')
    return new MachineFile(this, file, this.#disk.inodeOf(path)!)
  }

  exists(path: string): boolean {
    this.#lookUp('exists', path)
    return this.#disk.exists(path)
  }

  absolute(path: string): string {
    return this.#disk.absolute(path)
  }

  fileSize(path: string): number {
    this.#lookUp('fileSize', path)
    return this.#disk.fileSize(path)
  }

  list(path: string): readonly DirectoryEntry[] {
    this.#lookUp('list', path)
    return this.#disk.list(path)
  }

  modifiedTime(path: string): number {
    this.#lookUp('modifiedTime', path)
    return this.#disk.modifiedTime(path)
  }

  readFile(path: string): Buffer {
    const file = this.open(path, { readOnly: true })
    return file.read(0, file.size)
  }

  replaceFile(path: string, content: Uint8Array): void {
    this.wait('replaceFile', path, 'commit')
    this.#disk.replaceFile(path, content)
    this.#cache(path, 'written', content.length)
  }

  replaceFileAsync(path: string, content: Uint8Array, isStale?: () => boolean): Promise<void> {
    return this.onThread(path, 'commit', async () => {
      await this.#disk.replaceFileAsync(path, content, isStale)
      this.#cache(path, 'written', content.length)
    })
  }

  writeFile(path: string, content: Uint8Array): void {
    this.wait('writeFile', path, 'journal')
    this.#disk.writeFile(path, content)
    this.#cache(path, 'written', content.length)
  }

  rename(from: string, to: string): void {
    this.wait('rename', from, 'journal')
    this.#disk.rename(from, to)
    this.#cache(to, 'written')
  }

  link(from: string, to: string): void {
    this.wait('link', from, 'journal')
    this.#disk.link(from, to)
  }

  remove(path: string): void {
    this.wait('remove', path, 'journal')
    this.#disk.remove(path)
  }

  removeAsync(path: string): Promise<void> {
    return this.onThread(path, 'journal', () => this.remove(path))
  }

  removeDirectory(path: string): void {
    this.remove(path)
  }

  removeDirectoryAsync(path: string): Promise<void> {
    return this.removeAsync(path)
  }

  makeDirectory(path: string): void {
    this.wait('makeDirectory', path, 'journal')
    this.#disk.makeDirectory(path)
    this.#cache(path, 'written')
  }

  syncDirectory(path: string): void {
    this.wait('syncDirectory', path, 'commit')
    this.#disk.syncDirectory(path)
  }

  syncDirectoryAsync(path: string): Promise<void> {
    return this.onThread(path, 'commit', () => this.#disk.syncDirectoryAsync(path))
  }

  setModifiedTime(path: string, timeMs: number): void {
    this.wait('setModifiedTime', path, 'journal')
    this.#disk.setModifiedTime(path, timeMs)
  }

  space(path: string): { totalBytes: number; usableBytes: number } {
    this.wait('space', path, 'journal')
    return this.#disk.space(path)
  }

  lock(path: string): Lock | null {
    this.wait('lock', path, 'journal')
    return this.#disk.lock(path)
  }

  threads(): DiskThreads {
    return {
      ...simThreads(this, (path, run, file) => this.onThread(path, 'journal', run, file)),
      open: (path, options) => this.onThread(path, this.#needOfOpen(path, options), () => this.open(path, options)),
      space: path => this.onThread(path, 'device', () => this.space(path)),
      probe: path => this.onThread(path, 'device', () => this.#disk.readNode(path)),
      groupWriter: () => simGroupWriter(this.threads()),
    }
  }
}

class MachineFile implements File {
  readonly #disk: MachineDisk
  readonly #inner: File
  readonly #inode: object
  readonly #evictions: number
  #isClosed = false

  constructor(disk: MachineDisk, file: File, inode: object) {
    this.#disk = disk
    this.#inner = file
    this.#inode = inode
    this.#evictions = disk.machine.cache.evictions
  }

  get path(): string {
    return this.#inner.path
  }

  get size(): number {
    return this.#inner.size
  }

  /** Every other time that the page cache is dropped, the descriptors are closed too. */
  get closings(): number {
    return (this.#disk.machine.cache.evictions >> 1) - (this.#evictions >> 1)
  }

  get isEvicted(): boolean {
    return this.closings > 0
  }

  /** Operations that a thread began before the file was closed still end. */
  get #file(): File {
    if (this.#isClosed && !this.#disk.isOnThread) throw new Error(`${this.path} is closed`)
    return this.#inner
  }

  #cachedBytes(length: number, position: number): number {
    return this.#disk.machine.cache.cachedBytes(this.#inode, position, length)
  }

  #needOfRead(wanted: number, position: number): Need {
    const length = Math.min(wanted, this.size - position)
    return this.#cachedBytes(length, position) >= length ? 'memory' : 'device'
  }

  readInto(target: Uint8Array, offset: number, length: number, position: number): number {
    this.#disk.wait('read', this.path, this.#needOfRead(length, position))
    const count = this.#file.readInto(target, offset, length, position)
    this.#disk.machine.cache.add(this.#inode, 'read', position, count)
    return count
  }

  read(position: number, length: number): Buffer {
    const target = Buffer.alloc(Math.max(0, Math.min(length, this.size - position)))
    return target.subarray(0, this.readInto(target, 0, target.length, position))
  }

  readCached(target: Uint8Array, offset: number, length: number, position: number): number {
    if (!this.#disk.machine.tellsCached) return -1
    return this.#file.readInto(target, offset, this.#cachedBytes(length, position), position)
  }

  isCached(position: number, length: number): boolean | null {
    return this.#disk.machine.tellsCached ? this.#needOfRead(length, position) === 'memory' : null
  }

  async prefetch(position: number, length: number): Promise<boolean> {
    if (!this.#disk.machine.tellsCached) return false
    await this.readIntoAsync(Buffer.alloc(length), 0, length, position)
    return true
  }

  async readIntoAsync(target: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    const need = this.#needOfRead(length, position)
    return this.#disk.onThread(this.#file.path, need, () => this.readInto(target, offset, length, position))
  }

  append(chunks: readonly Uint8Array[]): void {
    const { path, size } = this
    const { machine } = this.#disk
    this.#disk.wait('append', path, 'journal')
    machine.checker.appends(path, this.#inode, () => this.#file.append(chunks))
    machine.cache.add(this.#inode, 'written', size, this.size - size)
  }

  appendFrom(buffer: Uint8Array, start: number, end: number): void {
    this.append([buffer.subarray(start, end)])
  }

  writeAt(position: number, data: Uint8Array): void {
    this.#disk.wait('writeAt', this.path, 'journal')
    this.#file.writeAt(position, data)
    this.#disk.machine.cache.add(this.#inode, 'written', position, data.length)
  }

  truncate(size: number): void {
    this.#disk.wait('truncate', this.path, 'journal')
    const before = this.size
    this.#file.truncate(size)
    // A hole in a file is read without the device.
    if (size > before) this.#disk.machine.cache.add(this.#inode, 'written', before, size - before)
  }

  async sync(): Promise<void> {
    return this.#disk.onThread(this.#file.path, 'commit', () => this.#file.sync())
  }

  syncNow(): void {
    this.#disk.wait('syncNow', this.path, 'commit')
    this.#file.syncNow()
  }

  rename(to: string): void {
    this.#disk.wait('rename', this.path, 'journal')
    this.#file.rename(to)
  }

  close(): void {
    this.#isClosed = true
  }
}
