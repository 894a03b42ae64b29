import type { Millis } from '#src/runtime/ports.js'
import type { Scheduler } from './scheduler.js'

/** Small, because the files of a run are small. */
const PAGE_BYTES = 1024
/** The page that stands for the inode of a file, or for the names in a folder. */
const INODE = -1

interface Page {
  /** The number of evictions when the page was last used. */
  usedIn: number
  writtenAt: Millis
}

/**
 * Knows which parts of the files are in the page cache of a machine. Files and folders are given as their inodes
 * (`SimDisk.inodeOf`), so the cache outlives a killed process, and is empty after a power failure.
 */
export class SimPageCache {
  readonly #scheduler: Scheduler
  readonly #pages = new WeakMap<object, Map<number, Page>>()
  #evictions = 0
  #keptSince: Millis = 0

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler
  }

  get evictions(): number {
    return this.#evictions
  }

  /** Drops everything, except what was written in the last `keptMs`. */
  evict(keptMs: Millis): void {
    this.#evictions++
    this.#keptSince = this.#scheduler.now - keptMs
  }

  hasInode(inode: object): boolean {
    return this.#has(inode, INODE)
  }

  /** How many of these bytes are cached, counted from the first. */
  cachedBytes(inode: object, position: number, length: number): number {
    let end = position
    while (end < position + length && this.#has(inode, Math.floor(end / PAGE_BYTES))) {
      end += PAGE_BYTES - (end % PAGE_BYTES)
    }
    return Math.min(end - position, length)
  }

  #has(inode: object, number: number): boolean {
    const page = this.#pages.get(inode)?.get(number)
    return page !== undefined && (page.usedIn === this.#evictions || page.writtenAt > this.#keptSince)
  }

  /** The inode and these bytes were read or written. */
  add(inode: object, how: 'read' | 'written', position = 0, length = 0): void {
    const pages = this.#pages.getOrInsertComputed(inode, () => new Map())
    const add = (number: number): void => {
      const writtenAt = how === 'written' ? this.#scheduler.now : (pages.get(number)?.writtenAt ?? -Infinity)
      pages.set(number, { usedIn: this.#evictions, writtenAt })
    }
    add(INODE)
    if (length <= 0) return
    for (let number = Math.floor(position / PAGE_BYTES); number * PAGE_BYTES < position + length; number++) add(number)
  }
}
