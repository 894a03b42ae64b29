import { readSync } from 'node:fs'
import { constants } from 'node:os'
import { offLoop } from './node-calls.js'
import { type LinuxCalls, loadedLinuxCalls, loadLinuxCalls } from './node-linux-calls.js'

/** Appended bytes are assumed to stay cached for at least this long, and at most twice as long. */
const FRESH_MS = 1000
/** How long a range counts as cached after the kernel has confirmed it. */
const CONFIRMED_MS = 200
/**
 * A page cache check covers this many bytes, so that the next reads can reuse its result. The slower mincore check does
 * that only for sequential reads.
 */
const WINDOW_BYTES = 1024 * 1024
/** It covers at least this much after the range, where a fetch reads the next headers. */
const MARGIN_BYTES = 64 * 1024
/** The check of a range that was not prefetched also samples the pages 256 KiB, 1 MiB, 4 MiB and 16 MiB past it. */
const AHEAD_BYTES_MIN = 256 * 1024
const AHEAD_BYTES_MAX = 16 * 1024 * 1024
/** How long kernel read-ahead is assumed to continue after a read that may have missed the page cache. */
const FILLING_MS = 2000
/** The most bytes that one prefetch covers, unless the caller asks for more. */
const STEP_BYTES_MAX = 4 * 1024 * 1024
/** A prefetch covers at most what its reader will need in this time. */
const STEP_MS = 500
/** How many prefetched ranges of a file are remembered, which is one per reader, and for how long. */
const PREFETCHED_MAX = 16
const PREFETCHED_MS = 10_000
/** A position beyond the end of every file. */
const BEHIND_END = 2 ** 40

/** A range that threads have read through. Its latest prefetch began at `position`, at the time `at`. */
interface Prefetched {
  readonly from: number
  readonly until: number
  /** Where the reader began to read sequentially. */
  readonly origin: number
  readonly position: number
  readonly at: number
}

/** The answer of mincore, one byte per page. */
const pages = new Uint8Array(new ArrayBuffer(1024))

/**
 * Tracks which bytes of an open file are in the page cache, and so can be read without blocking.
 *
 * RWF_NOWAIT alone is not enough. It does not wait for the data, but it runs the kernel's read-ahead on the calling
 * thread, and read-ahead can block on file metadata or on a full device queue. A miss triggers read-ahead. So does the
 * first hit on a page that the previous read-ahead has marked (M). A cached range is therefore safe in two cases: a
 * thread has read through it, which removes the marks, or the pages after it are cached too.
 *
 *   |==== prefetched by a thread ====|---- read ahead by the kernel --M--------|      not cached
 *     the event loop reads these       the next prefetch covers these
 *
 * RWF_NOWAIT guards against pages that are evicted after the check.
 *
 * The check uses cachestat or mincore. cachestat is several times faster, but older kernels lack it, it is wrong on
 * overlayfs, and it counts pages that are still being read, on which sendfile would block.
 *
 * Recently appended bytes are not checked, so a node whose readers keep up never loads the native package.
 */
export class CachedPages {
  /** The start position of the recently appended bytes, and the time when the first of them was appended. */
  #freshFrom = 0
  #freshAt = -Infinity
  /** The byte range that the kernel reported as cached at the time `#confirmedAt`. */
  #confirmedFrom = 0
  #confirmedUntil = -1
  #confirmedAt = -Infinity
  /** Whether the file system supports RWF_NOWAIT, which tmpfs and overlayfs do not. Null until it was tried. */
  #hasNoWait: boolean | null = null
  /** The number of in-flight reads that may miss the page cache, and the time when the last one finished. */
  #deviceReads = 0
  #deviceReadAt = -Infinity
  /** The latest prefetched ranges, the newest first; null before the first prefetch. */
  #prefetched: Prefetched[] | null = null
  /** Set if the file system keeps its data outside of the page cache, so that a prefetch is of no use. */
  #hasOwnCache = false

  beginDeviceRead(): void {
    this.#deviceReads++
  }

  endDeviceRead(): void {
    this.#deviceReads--
    this.#deviceReadAt = uptimeMs()
  }

  /** Records an append, so that its bytes count as cached. `position` is the file size before the append. */
  onAppend(position: number): void {
    const now = uptimeMs()
    if (now - this.#freshAt < FRESH_MS && position >= this.#freshFrom) return
    this.#freshFrom = position
    this.#freshAt = now
  }

  /** Whether the range is in the page cache; null if the kernel cannot tell. `size` is the size of the file. */
  has(descriptor: number, size: number, position: number, length: number): boolean | null {
    const end = Math.min(position + length, size)
    if (end <= position) return true
    const now = uptimeMs()
    if (position >= this.#freshFrom && now - this.#freshAt < 2 * FRESH_MS) return true
    const continues = position >= this.#confirmedFrom && position <= this.#confirmedUntil
    const isConfirmed = continues && now - this.#confirmedAt < CONFIRMED_MS
    if (isConfirmed && end <= this.#confirmedUntil) return true
    const calls = loadLinuxCalls()
    if (calls === null) return null
    const hasNoWait = this.#takesNoWait(calls, descriptor)
    const isFilling = this.#deviceReads > 0 || now - this.#deviceReadAt <= FILLING_MS
    const prefetched = this.#prefetchedWith(position, end, now)
    const isWide = prefetched !== undefined || (hasNoWait && !isFilling) || (continues && end > this.#confirmedUntil)
    const wideEnd = Math.max(end + MARGIN_BYTES, position + WINDOW_BYTES)
    const until = isWide ? Math.min(prefetched?.until ?? size, size, wideEnd) : end
    const limit = prefetched === undefined ? Math.min(size, until + AHEAD_BYTES_MAX) : until
    let isResident = hasNoWait ? areCounted(calls, descriptor, position, until, limit) : null
    if (isResident === null || (isResident && isFilling))
      isResident = areResident(calls, descriptor, position, until, limit)
    if (isResident !== true) {
      this.#confirmedUntil = -1
      // Forget a range that was evicted, because its pages may come back with new marks.
      if (prefetched !== undefined) this.#prefetched = this.#prefetched!.filter(each => each !== prefetched)
      // Report a miss only on file systems that support RWF_NOWAIT. On others, answer "unknown": ZFS, for example, has
      // its own cache, which mincore cannot see.
      return isResident === false && hasNoWait ? false : null
    }
    // Keep the earlier part, because a range is sent after the next one has been checked.
    if (isConfirmed) return this.#confirm(this.#confirmedFrom, until, this.#confirmedAt)
    return this.#confirm(position, until, now)
  }

  #confirm(position: number, until: number, now: number): true {
    this.#confirmedFrom = position
    this.#confirmedUntil = until
    this.#confirmedAt = now
    return true
  }

  /**
   * Lets a thread read through the range, and returns whether `has` confirms it afterwards. Hand-overs to threads are
   * expensive, so the thread goes on through the pages that are cached already, and ahead of a sequential reader.
   */
  async prefetch(descriptor: number, size: number, position: number, length: number): Promise<boolean> {
    const calls = loadLinuxCalls()
    if (calls === null || this.#hasOwnCache) return false

    const hasNoWait = this.#takesNoWait(calls, descriptor)
    const cachedEnd = estimateCachedEnd(
      calls,
      descriptor,
      position,
      Math.min(size, position + STEP_BYTES_MAX),
      hasNoWait,
    )

    const at = uptimeMs()
    const earlier = this.#prefetchedWith(position, position, at)
    const aheadBytes = earlier === undefined ? 0 : computeAheadBytes(earlier, position, length, at)
    const until = Math.min(size, Math.max(position + length, cachedEnd, position + aheadBytes))

    this.beginDeviceRead()
    try {
      for (let next = position; next < until;) {
        const count = await offLoop('prefetch', descriptor, next, until - next)
        if (count === 0) return false
        next += count
      }
    } catch {
      // The caller falls back to an ordinary read, which reports any real error.
      return false
    } finally {
      this.endDeviceRead()
    }

    // Replace the reader's earlier range, but keep its end: a search begins at the index entry before its offset.
    const from = Math.max(earlier?.from ?? position, position - STEP_BYTES_MAX)
    const others = this.#prefetched?.filter(each => each !== earlier).slice(0, PREFETCHED_MAX - 1) ?? []
    this.#prefetched = [{ from, until, origin: earlier?.origin ?? position, position, at }, ...others]

    if (hasNoWait) return this.#confirm(position, until, uptimeMs())
    const isCached = this.has(descriptor, size, position, length)
    this.#hasOwnCache = isCached === null
    return isCached === true
  }

  #prefetchedWith(position: number, end: number, now: number): Prefetched | undefined {
    return this.#prefetched?.find(({ from, until, at }) => from <= position && end <= until && now - at < PREFETCHED_MS)
  }

  /** Reads a range that `has` reported as cached. Returns 0 if its first page has since been evicted. */
  read(descriptor: number, target: Uint8Array, offset: number, length: number, position: number): number {
    const calls = loadedLinuxCalls()
    if (calls === null || !this.#takesNoWait(calls, descriptor)) {
      return readSync(descriptor, target, offset, length, position)
    }
    const count = calls.readNoWait(descriptor, target, offset, length, position)
    if (count > 0) return count
    // Treat any failure as a cache miss. The caller retries on a thread, which reports any real error.
    this.#confirmedAt = -Infinity
    this.#freshAt = -Infinity
    return 0
  }

  /** Advises the kernel to evict a range from the page cache. */
  drop(descriptor: number, position: number, length: number): void {
    this.#confirmedAt = -Infinity
    this.#freshAt = -Infinity
    // Skip an empty range, because the kernel takes length 0 to mean the rest of the file.
    if (length > 0) loadLinuxCalls()?.dropCached(descriptor, position, length)
  }

  /** Tests whether RWF_NOWAIT is supported, with a read beyond the end of the file, which causes no I/O. */
  #takesNoWait(calls: LinuxCalls, descriptor: number): boolean {
    if (this.#hasNoWait === null) {
      const result = calls.readNoWait(descriptor, pages, 0, 1, BEHIND_END)
      this.#hasNoWait = result >= 0 || result === -constants.errno.EAGAIN
    }
    return this.#hasNoWait
  }
}

/**
 * Decides how far to prefetch for a sequential reader: four reads, or a quarter of what it has read so far, so that
 * little is wasted if it stops. The reader's pace limits that, so that many slow readers do not flood the page cache.
 */
function computeAheadBytes(earlier: Prefetched, position: number, length: number, now: number): number {
  const bytesPerMs = (position - earlier.position) / Math.max(1, now - earlier.at)
  const wanted = Math.max(4 * length, (position - earlier.origin) / 4)
  return Math.floor(Math.min(wanted, bytesPerMs * STEP_MS, STEP_BYTES_MAX))
}

/** Spot-checks whether the pages in `[end, limit)` are cached. `isThere` tests one position. */
function areSamplesThere(end: number, limit: number, isThere: (position: number) => boolean): boolean {
  for (let ahead = AHEAD_BYTES_MIN, sample = end - 1; sample < limit - 1; ahead *= 4) {
    sample = Math.min(end + ahead, limit - 1)
    if (!isThere(sample)) return false
  }
  return true
}

/** Asks cachestat whether `[position, end)` and samples up to `limit` are cached. Returns null if it fails. */
function areCounted(calls: LinuxCalls, descriptor: number, position: number, end: number, limit: number) {
  const { pageBytes } = calls
  const count = calls.countCached(descriptor, position, end - position)
  if (count < 0) return null
  if (count < Math.ceil(end / pageBytes) - Math.floor(position / pageBytes)) return false
  return areSamplesThere(end, limit, sample => calls.countCached(descriptor, sample, 1) > 0)
}

/** Asks mincore whether `[position, end)` and samples up to `limit` are cached. Returns null if it fails. */
function areResident(calls: LinuxCalls, descriptor: number, position: number, end: number, limit: number) {
  const { pageBytes } = calls
  const start = position - (position % pageBytes)
  const mappedBytes = limit - start
  const address = calls.map(descriptor, start, mappedBytes)
  if (address < 0) return null
  try {
    const step = pages.length * pageBytes
    for (let from = 0; from < end - start; from += step) {
      const length = Math.min(step, end - start - from)
      if (calls.findResident(address + from, length, pages) < 0) return null
      for (let page = 0; page * pageBytes < length; page++) if ((pages[page]! & 1) === 0) return false
    }
    return areSamplesThere(end - start, mappedBytes, sample => {
      return calls.findResident(address + sample - (sample % pageBytes), 1, pages) === 0 && (pages[0]! & 1) === 1
    })
  } finally {
    calls.unmap(address, mappedBytes)
  }
}

/** Estimates where the cached pages from `position` on end, up to `limit`. `mayCount` allows the use of cachestat. */
function estimateCachedEnd(calls: LinuxCalls, descriptor: number, position: number, limit: number, mayCount: boolean) {
  const { pageBytes } = calls
  const start = position - (position % pageBytes)
  const length = Math.min(limit - start, pages.length * pageBytes)
  if (length <= 0) return position
  let count = mayCount ? calls.countCached(descriptor, start, length) : -1
  if (count >= 0) return start + count * pageBytes
  const address = calls.map(descriptor, start, length)
  if (address < 0) return position
  const isKnown = calls.findResident(address, length, pages) === 0
  calls.unmap(address, length)
  for (count = 0; isKnown && count * pageBytes < length && (pages[count]! & 1) === 1;) count++
  return start + count * pageBytes
}

/** Returns monotonic time. It uses `process.uptime`, because test libraries fake the other clocks. */
function uptimeMs(): number {
  return process.uptime() * 1000
}
