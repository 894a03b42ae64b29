import type { File } from '#storage/disk.js'
import type { SimDisk } from './sim-disk.js'

/** Makes the data of a simulated disk cold, stalls its operations off the event loop, and notices reads that block. */
export class StallingDisk {
  /** Whether no data is in the page cache. */
  isCold = false
  /** The files that were read on the event loop while cold, except for bytes that a thread had just loaded. */
  readonly blockingReads: string[] = []
  /** The reads off the event loop. */
  readonly loads: { readonly path: string; readonly from: number; readonly to: number }[] = []
  /** The stalled operations, oldest first. */
  readonly waiting: { readonly path: string; readonly run: () => void }[] = []
  #isStalled: (path: string) => boolean = () => false

  constructor(disk: SimDisk) {
    disk.waitForThread = path => this.#wait(path)
    const open = disk.open.bind(disk)
    disk.open = (path, options) => this.#watched(open(path, options))
    const syncDirectory = disk.syncDirectoryAsync.bind(disk)
    disk.syncDirectoryAsync = path => this.#wait(path).then(() => syncDirectory(path))
  }

  /** Stalls the operations on all paths that begin with `prefix`. */
  stall(prefix = '/'): void {
    this.#isStalled = path => path.startsWith(prefix)
  }

  release(): void {
    this.#isStalled = () => false
    for (const { run } of this.waiting.splice(0)) run()
  }

  #wait(path: string): Promise<void> {
    return this.#isStalled(path) ? new Promise(run => this.waiting.push({ path, run })) : Promise.resolve()
  }

  #watched(file: File): File {
    const readInto = file.readInto.bind(file)
    const sync = file.sync.bind(file)
    file.readInto = (target, offset, length, position) => {
      const last = this.loads.findLast(({ path }) => path === file.path)
      const isLoaded = last !== undefined && last.from <= position && position + length <= last.to
      if (this.isCold && !isLoaded) this.blockingReads.push(file.path)
      return readInto(target, offset, length, position)
    }
    file.readCached = (...range) => (this.isCold ? 0 : readInto(...range))
    file.readIntoAsync = async (target, offset, length, position) => {
      await this.#wait(file.path)
      this.loads.push({ path: file.path, from: position, to: position + length })
      return readInto(target, offset, length, position)
    }
    file.sync = () => this.#wait(file.path).then(sync)
    return file
  }
}
