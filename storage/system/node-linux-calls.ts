import { constants as flags, openSync } from 'node:fs'
import { createRequire } from 'node:module'
import { constants } from 'node:os'
import { noteFallback, requireTested } from '#protocol/records/native-package.js'

/**
 * Linux system calls that Node.js does not expose, made through the Koffi FFI. We depend only on Koffi's prebuilt
 * binary packages, because the main `koffi` package runs an install script.
 */

/** The versions of `@koromix/koffi-linux-*` that may be loaded. */
export const callPackageVersions: readonly string[] = ['3.6.0']

/** The system call number of preadv2 for each processor. Older versions of musl have no wrapper for it. */
const preadv2Numbers: Readonly<Record<string, number>> = { x64: 327, arm64: 286 }

/** The system call number of cachestat, which Linux has since 6.5. */
const CACHESTAT = 451

const RWF_NOWAIT = 8
const POSIX_FADV_DONTNEED = 4
const PROT_NONE = 0
const MAP_SHARED = 1
const MAP_PRIVATE = 2
const MAP_ANONYMOUS = 0x20
const SOCK_CLOEXEC = 0x8_0000
const MSG_DONTWAIT = 0x40
const MSG_NOSIGNAL = 0x4000
const MSG_MORE = 0x8000

/** Raw Linux system calls. Each returns the call's result, or a negative errno on failure. */
export interface LinuxCalls {
  readonly pageBytes: number
  /** preadv2 with RWF_NOWAIT: reads only as far as the bytes are in the page cache. */
  readNoWait(descriptor: number, target: Uint8Array, offset: number, length: number, position: number): number
  /** cachestat: how many pages of a range are in the page cache, including those that the device is still filling. */
  countCached(descriptor: number, position: number, length: number): number
  /** posix_fadvise: evicts the clean pages that lie entirely within a range. */
  dropCached(descriptor: number, position: number, length: number): void
  /** mmap: maps part of a file with PROT_NONE and returns the address. `position` must be page-aligned. */
  map(descriptor: number, position: number, length: number): number
  unmap(address: number, length: number): void
  /** mincore: fills `pages` with one byte per mapped page. Bit 0 is set if the page is in memory. */
  findResident(address: number, length: number, pages: Uint8Array): number
  sendFile(socket: number, descriptor: number, position: number, length: number): number
  /**
   * Reads a range into the page cache in the thread pool, with sendfile to /dev/null, which copies nothing. Calls
   * `done` with the number of bytes, which is 0 after an error.
   */
  prefetch(descriptor: number, position: number, length: number, done: (bytes: number) => void): void
  /** Calls accept4 on a non-blocking listening socket. Returns the descriptor of the connection. */
  accept(listener: number): number
  /** syncfs in the thread pool. Resolves with whether it has succeeded. */
  syncFileSystem(descriptor: number): Promise<boolean>
  /** Sends bytes with MSG_MORE, so that the kernel can put them in one packet with the next send. */
  sendMore(socket: number, bytes: Uint8Array): number
}

type Value = number | number[] | Uint8Array | Uint32Array | BigUint64Array

interface Call {
  (...values: Value[]): number | bigint
  /** Makes the call in the thread pool. */
  async(...values: [...Value[], (error: unknown, result: number | bigint) => void]): void
}

interface Koffi {
  load(path: null): { func(declaration: string): Call }
  address(bytes: Uint8Array): bigint
  errno(): number
}

let loaded: LinuxCalls | null | undefined

/** Returns the Linux system calls, loading the native package on first use; null if they are unavailable. */
export function loadLinuxCalls(): LinuxCalls | null {
  if (loaded !== undefined) return loaded
  try {
    loaded = requireLinuxCalls(createRequire(import.meta.url), process)
  } catch (error) {
    noteFallback('records are copied to sockets, and the content of the page cache is estimated', error)
    loaded = null
  }
  return loaded
}

/** Returns the system calls if they are loaded already, and null otherwise. */
export function loadedLinuxCalls(): LinuxCalls | null {
  return loaded ?? null
}

/** Loads the system calls. Throws if the package is missing or untested here, or if the kernel's answers are false. */
export function requireLinuxCalls(
  require: (id: string) => unknown,
  { platform, arch, versions }: { platform: string; arch: string; versions: Record<string, string | undefined> },
): LinuxCalls {
  const preadv2Number = preadv2Numbers[arch]
  if (platform !== 'linux' || preadv2Number === undefined) throw new Error(`no system calls on ${platform}-${arch}`)
  // Refuse Bun and Deno: they crash when a native package calls a function that they do not implement.
  if (versions.bun !== undefined || versions.deno !== undefined) throw new Error('system calls need Node.js')
  const name = `@koromix/koffi-linux-${arch}`
  return bindCalls(requireTested(require, name, name, callPackageVersions) as Koffi, preadv2Number)
}

/**
 * Whether mincore claims that a page is in memory although nothing has touched it. gVisor claims that of every page, so
 * the event loop would wait for the disk.
 */
function reportsAllAsCached(mmap: Call, mincore: Call, munmap: Call): boolean {
  const address = Number(mmap(0, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0))
  if (address === -1) return false
  const page = new Uint8Array(new ArrayBuffer(1))
  const isResident = mincore(address, 1, page) === 0 && (page[0]! & 1) === 1
  munmap(address, 1)
  return isResident
}

function bindCalls(koffi: Koffi, preadv2Number: number): LinuxCalls {
  const libc = koffi.load(null)
  const preadv2 = libc.func('long syscall(long, long, const void *, long, long, long, long)')
  const cachestat = libc.func('long syscall(long, long, const void *, void *, long)')
  const fadvise = libc.func('int posix_fadvise(int, int64_t, int64_t, int)')
  const mmap = libc.func('intptr_t mmap(intptr_t, size_t, int, int, int, int64_t)')
  const munmap = libc.func('int munmap(intptr_t, size_t)')
  const mincore = libc.func('int mincore(intptr_t, size_t, void *)')
  const sendfile = libc.func('long sendfile(int, int, void *, size_t)')
  // Koffi copies an array for a typed pointer, so the thread never uses memory that JavaScript may free.
  const sendfileAt = libc.func('long sendfile(int, int, int64_t *, size_t)')
  const send = libc.func('long send(int, const void *, size_t, int)')
  const accept4 = libc.func('int accept4(int, intptr_t, intptr_t, int)')
  const syncfs = libc.func('int syncfs(int)')

  const pageBytes = Number(libc.func('int getpagesize()')())
  if (reportsAllAsCached(mmap, mincore, munmap)) throw new Error('the kernel reports all pages as cached')

  /** A reused argument buffer. It holds a `struct iovec`, a range for cachestat, or the position for sendfile. */
  const words = new BigUint64Array(new ArrayBuffer(16))
  /** Receives the five 64-bit counters of cachestat. Both supported architectures are little-endian. */
  const counts = new Uint32Array(new ArrayBuffer(40))
  let devNull: number | undefined
  const checked = (result: number | bigint): number => (result === -1 ? -koffi.errno() : Number(result))

  return {
    pageBytes,
    readNoWait(descriptor, target, offset, length, position) {
      // Check the bounds here, because the kernel gets only a raw address and could write outside the buffer.
      if (!(offset >= 0 && length >= 0 && offset + length <= target.length && position >= 0)) {
        throw new RangeError(`cannot read ${length} bytes at ${position} to offset ${offset} of ${target.length} bytes`)
      }
      words[0] = koffi.address(target) + BigInt(offset)
      words[1] = BigInt(length)
      return checked(preadv2(preadv2Number, descriptor, words, 1, position, 0, RWF_NOWAIT))
    },
    countCached(descriptor, position, length) {
      words[0] = BigInt(position)
      words[1] = BigInt(length)
      const result = checked(cachestat(CACHESTAT, descriptor, words, counts, 0))
      return result < 0 ? result : counts[0]!
    },
    dropCached: (descriptor, position, length) => void fadvise(descriptor, position, length, POSIX_FADV_DONTNEED),
    map: (descriptor, position, length) => checked(mmap(0, length, PROT_NONE, MAP_SHARED, descriptor, position)),
    unmap: (address, length) => void munmap(address, length),
    findResident: (address, length, pages) =>
      length > pages.length * pageBytes ? -constants.errno.EINVAL : checked(mincore(address, length, pages)),
    sendFile(socket, descriptor, position, length) {
      words[0] = BigInt(position)
      return checked(sendfile(socket, descriptor, words, length))
    },
    prefetch(descriptor, position, length, done) {
      devNull ??= openSync('/dev/null', flags.O_WRONLY)
      sendfileAt.async(devNull, descriptor, [position], length, (error, sent) =>
        done(error ? 0 : Math.max(0, Number(sent))),
      )
    },
    accept: listener => checked(accept4(listener, 0, 0, SOCK_CLOEXEC)),
    syncFileSystem: descriptor =>
      new Promise(resolve => syncfs.async(descriptor, (error, result) => resolve(!error && result === 0))),
    sendMore: (socket, bytes) => checked(send(socket, bytes, bytes.length, MSG_DONTWAIT | MSG_NOSIGNAL | MSG_MORE)),
  }
}
