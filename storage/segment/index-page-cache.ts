/** A page's cache key is `owner * PAGES_PER_OWNER + page`. No index file has this many pages. */
const PAGES_PER_OWNER = 0x40_0000

/** Fills `target` with the file's bytes from `position` on. */
export type PageReader = (target: Buffer, position: number) => void

/**
 * A cache of recently read index pages, shared by all logs in a directory. A sequential reader reuses one page for
 * hundreds of batches, and idle logs use no memory.
 */
export class IndexPageCache {
  readonly #pagesMax: number
  readonly #pages = new Map<number, Buffer>()
  #nextOwner = 0
  /** The result of the last `peek`. A binary search asks for the same page many times in a row. */
  #lastKey = -1
  #last: Buffer | undefined

  constructor(pagesMax: number) {
    this.#pagesMax = pagesMax
  }

  /** Returns a unique id for an index file's cached pages. To invalidate its pages, the file takes a new id. */
  newOwner(): number {
    return (this.#nextOwner += 1)
  }

  /** Frees the cached pages 0 to `pageCount - 1` of an index file. `owner` is the file's old cache key. */
  release(owner: number, pageCount: number): void {
    this.#lastKey = -1
    for (let page = 0; page < pageCount; page++) this.#pages.delete(owner * PAGES_PER_OWNER + page)
  }

  /**
   * Returns a cached page, valid until the next call. Returns null if the page is missing or shorter than `bytes`,
   * which happens if the file has grown since the page was read.
   */
  peek(owner: number, page: number, bytes: number): Buffer | null {
    const key = owner * PAGES_PER_OWNER + page
    if (key !== this.#lastKey) this.#last = this.#pages.get(key)
    this.#lastKey = key
    const cached = this.#last
    return cached !== undefined && cached.length >= bytes ? cached : null
  }

  /** Reads a page from the file and caches it. `bytes` is the page's size. The next call may reuse the buffer. */
  load(owner: number, page: number, position: number, bytes: number, read: PageReader): Buffer {
    const key = owner * PAGES_PER_OWNER + page
    this.#lastKey = -1
    this.#pages.delete(key)
    const fresh = this.#take(bytes)
    read(fresh, position)
    this.#pages.set(key, fresh)
    return fresh
  }

  /** Returns a buffer for a new page. If the cache is full, it evicts the oldest page and reuses its buffer. */
  #take(bytes: number): Buffer {
    if (this.#pages.size >= this.#pagesMax) {
      const [key, page] = this.#pages.entries().next().value!
      this.#pages.delete(key)
      if (page.length === bytes) return page
    }
    return Buffer.allocUnsafeSlow(bytes)
  }
}
