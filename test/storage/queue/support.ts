import { setImmediate as settled } from 'node:timers/promises'
import type { DirectoryIo } from '#storage/directory-io.js'
import { QueuedIo } from '#storage/queue/queued-io.js'
import type { SimDisk } from '../../support/disks/sim-disk.js'

/** Holds the operations of a disk's threads until a test lets them run. */
export class HeldThreads {
  readonly waiting: { readonly path: string; readonly run: () => void }[] = []
  /** Operations on other paths run at once. */
  holds: (path: string) => boolean = () => true

  constructor(disk: SimDisk) {
    disk.waitForThread = path =>
      this.holds(path) ? new Promise(run => this.waiting.push({ path, run })) : Promise.resolve()
  }

  /** Runs one of the waiting operations. Returns false if none waits. */
  async step(pick: (count: number) => number = () => 0): Promise<boolean> {
    await settled()
    if (this.waiting.length === 0) return false
    this.waiting.splice(pick(this.waiting.length), 1)[0]!.run()
    await settled()
    return true
  }

  /** Ends the stall. */
  async release(): Promise<void> {
    this.holds = () => false
    while (await this.step());
  }
}

export interface QueueRig {
  readonly io: DirectoryIo
  readonly failures: Error[]
  readonly time: { now: number }
}

/** The queue of the directory /data. */
export function queueOn(disk: SimDisk, mode: 'adaptive' | 'queued' = 'queued', ignoresCase = false): QueueRig {
  disk.makeDirectory('/data')
  const failures: Error[] = []
  const time = { now: 0 }
  const io = new QueuedIo({
    mode,
    system: disk,
    threads: disk.threads()!,
    path: '/data',
    metadataFolder: 'metadata',
    ignoresCase,
    // A buffer is overwritten as soon as it is given back, so that a later use of it shows.
    buffers: { take: bytes => Buffer.alloc(bytes), give: buffer => void buffer.fill('?') },
    after: () => {},
    now: () => time.now,
    wallTime: () => disk.nowMs,
    onFailure: error => failures.push(error),
  })
  return { io, failures, time }
}
