import { readSync } from 'node:fs'
import { constants } from 'node:os'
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
/** A page cache check also samples the pages 256 KiB, 1 MiB, 4 MiB and 16 MiB past the requested range. */
const AHEAD_BYTES_MIN = 256 * 1024
const AHEAD_BYTES_MAX = 16 * 1024 * 1024
/** How long kernel read-ahead is assumed to continue after a read that may have missed the page cache. */
const FILLING_MS = 2000
/** A position beyond the end of every file. */
const BEHIND_END = 2 ** 40

/** The answer of mincore, one byte per page. */
const pages = new Uint8Array(new ArrayBuffer(1024))

/**
 * Tracks which bytes of an open file are in the page cache, and so can be read without blocking.
 *
 * RWF_NOWAIT alone is not enough. It does not wait for the data, but it runs the kernel's read-ahead on the calling
 * thread, and read-ahead can block on file metadata or on a full device queue. Read-ahead is triggered by a miss, and
 * also by a hit near the end of the previous read-ahead. So this class first asks the kernel whether the range and some
 * following pages are cached. RWF_NOWAIT then guards against pages evicted after that check.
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
    if (continues && end <= this.#confirmedUntil && now - this.#confirmedAt < CONFIRMED_MS) return true
    const calls = loadLinuxCalls()
    if (calls === null) return null
    const hasNoWait = this.#takesNoWait(calls, descriptor)
    const mayCount = hasNoWait && this.#deviceReads === 0 && now - this.#deviceReadAt > FILLING_MS
    const isWide = mayCount || (continues && end > this.#confirmedUntil)
    const until = isWide ? Math.min(size, Math.max(end, position + WINDOW_BYTES)) : end
    const isResident =
      (mayCount ? areCounted(calls, descriptor, size, position, until) : null) ??
      areResident(calls, descriptor, size, position, until)
    if (isResident !== true) {
      this.#confirmedUntil = -1
      // Report a miss only on file systems that support RWF_NOWAIT. On others, answer "unknown": ZFS, for example, has
      // its own cache, which mincore cannot see.
      return isResident === false && hasNoWait ? false : null
    }
    this.#confirmedFrom = position
    this.#confirmedUntil = until
    this.#confirmedAt = now
    return true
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

/** Spot-checks whether the pages in `[end, limit)` are cached. `isThere` tests one position. */
function areSamplesThere(end: number, limit: number, isThere: (position: number) => boolean): boolean {
  for (let ahead = AHEAD_BYTES_MIN, sample = end - 1; sample < limit - 1; ahead *= 4) {
    sample = Math.min(end + ahead, limit - 1)
    if (!isThere(sample)) return false
  }
  return true
}

/** Asks cachestat whether `[position, end)` and some later pages are cached. Returns null if the call fails. */
function areCounted(calls: LinuxCalls, descriptor: number, size: number, position: number, end: number) {
  const { pageBytes } = calls
  const count = calls.countCached(descriptor, position, end - position)
  if (count < 0) return null
  if (count < Math.ceil(end / pageBytes) - Math.floor(position / pageBytes)) return false
  const limit = Math.min(size, end + AHEAD_BYTES_MAX)
  return areSamplesThere(end, limit, sample => calls.countCached(descriptor, sample, 1) > 0)
}

/** Asks mincore whether `[position, end)` and some later pages are cached. Returns null if the call fails. */
function areResident(calls: LinuxCalls, descriptor: number, size: number, position: number, end: number) {
  const { pageBytes } = calls
  const start = position - (position % pageBytes)
  const mappedBytes = Math.min(size, end + AHEAD_BYTES_MAX) - start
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

/** Returns monotonic time. It uses `process.uptime`, because test libraries fake the other clocks. */
function uptimeMs(): number {
  return process.uptime() * 1000
}
