import { type ChildProcessByStdio, spawn, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { fileURLToPath } from 'node:url'

/** This file runs as dist/test/support/slow/disk.js. */
const SERVER = fileURLToPath(new URL('../../../../test/support/slow/disk.py', import.meta.url))

/** The limits of a device. What is left out has no limit. */
export interface DiskSpeed {
  readonly latencyMs?: number
  readonly megabytesPerSecond?: number
  readonly iops?: number
}

/** A general-purpose volume of a cloud provider. */
export const CLOUD_VOLUME: DiskSpeed = { latencyMs: 5, megabytesPerSecond: 125, iops: 3000 }

/** What has reached the device, as opposed to the page cache. */
export interface DiskCounts {
  readonly readBytes: number
  readonly writtenBytes: number
  /** Requests that have not completed. */
  readonly waiting: number
}

/** Says what this machine lacks for a `SlowDisk`, or returns null. */
export function whyNoSlowDisk(): string | null {
  if (process.platform !== 'linux') return 'a slow disk needs Linux'
  if (process.getuid?.() !== 0) return 'a slow disk needs root, to mount it'
  if (!existsSync('/dev/fuse')) return 'a slow disk needs FUSE: /dev/fuse is missing'
  if (!existsSync('/dev/loop-control')) return 'a slow disk needs loop devices: /dev/loop-control is missing'
  const missing = ['python3', 'losetup', 'mkfs.ext4'].find(name => spawnSync(name, ['-V']).error !== undefined)
  return missing === undefined ? null : `a slow disk needs the program ${missing}`
}

/**
 * An ext4 file system with the real page cache, on a device that can be slowed down and stalled (disk.py). It is fast
 * at first. It disappears with `close`, or when this process ends in any way.
 *
 * A process cannot end while it waits for a stalled device, even after SIGKILL. So this process should not touch the
 * files during a stall.
 */
export class SlowDisk {
  readonly #server: ChildProcessByStdio<Writable, Readable, null>
  readonly #answers: AsyncIterator<string>
  readonly #ended: Promise<unknown>
  #path = ''

  private constructor(sizeMib: number) {
    // The server has its own session, so that Ctrl-C does not end it before the processes that use the disk.
    this.#server = spawn('python3', [SERVER, String(sizeMib)], { stdio: ['pipe', 'pipe', 'inherit'], detached: true })
    this.#server.stdin.on('error', () => {})
    this.#answers = createInterface({ input: this.#server.stdout })[Symbol.asyncIterator]()
    this.#ended = new Promise(resolve => this.#server.once('close', resolve))
  }

  /** Every block that was ever written takes memory until the disk is closed. */
  static async create(sizeMib = 4096): Promise<SlowDisk> {
    const why = whyNoSlowDisk()
    if (why !== null) throw new Error(why)
    const disk = new SlowDisk(sizeMib)
    try {
      disk.#path = await disk.#answer<string>()
    } catch (error) {
      await disk.close()
      throw error
    }
    return disk
  }

  /** The root of the file system, which is empty at first. */
  get path(): string {
    return this.#path
  }

  /** Replaces all limits. */
  throttle(speed: DiskSpeed): Promise<void> {
    return this.#ask('throttle', speed)
  }

  /** The device starts no request until `resume`. */
  stall(): Promise<void> {
    return this.#ask('stall')
  }

  resume(): Promise<void> {
    return this.#ask('resume')
  }

  /** Blocks all writes until `thaw`, as tools for volume snapshots do. Reads go on. */
  freeze(): Promise<void> {
    return this.#ask('freeze')
  }

  thaw(): Promise<void> {
    return this.#ask('thaw')
  }

  /** Writes all changes, and drops the files in folders whose names begin so from the page cache. Not during a stall. */
  evict(prefix = ''): Promise<void> {
    return this.#ask('evict', { prefix })
  }

  /** Makes writers wait when so much is unwritten, as they do by default at 20 % of the memory. Needs Linux 6.2. */
  limitDirty(mib: number): Promise<void> {
    return this.#ask('limitDirty', { mib })
  }

  counts(): Promise<DiskCounts> {
    return this.#ask('counts')
  }

  /** Ends a stall and removes the disk. Stop the processes that use it first. */
  async close(): Promise<void> {
    this.#server.stdin.end()
    await this.#ended
  }

  #ask<T>(command: string, values: object = {}): Promise<T> {
    this.#server.stdin.write(`${JSON.stringify([command, values])}\n`)
    return this.#answer()
  }

  async #answer<T>(): Promise<T> {
    const line = await this.#answers.next()
    if (line.done === true) throw new Error('the server of the slow disk has ended')
    const { result, error } = JSON.parse(line.value) as { result: T; error?: string }
    if (error !== undefined) throw new Error(`slow disk: ${error}`)
    return result
  }
}
