import { spawnSync } from 'node:child_process'
import { mkdirSync, statfsSync } from 'node:fs'

const ROOM = '2g'
/** Free space on a full disk, KiB. */
const LEFT_KIB = 128

/** A file system in memory for the data of one node, which can be made full. Requires root. */
export class SmallDisk {
  readonly path: string

  private constructor(path: string) {
    this.path = path
  }

  /** null if mounting is not possible. */
  static mount(path: string): SmallDisk | null {
    mkdirSync(path, { recursive: true })
    if (process.getuid?.() !== 0) return null
    const made = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${ROOM}`, 'ottla-chaos', path])
    return made.status === 0 ? new SmallDisk(path) : null
  }

  /** Leaves only this much free space: by default, almost none. */
  fill(leftKib = LEFT_KIB): void {
    const { blocks, bfree, bsize } = statfsSync(this.path)
    const usedKib = Math.ceil(((blocks - bfree) * bsize) / 1024)
    this.#resize(`${usedKib + leftKib}k`)
  }

  free(): void {
    this.#resize(ROOM)
  }

  #resize(size: string): void {
    const done = spawnSync('mount', ['-o', `remount,size=${size}`, this.path])
    if (done.status !== 0) throw new Error(`cannot resize ${this.path} to ${size}: ${done.stderr.toString()}`)
  }

  unmount(): void {
    // Unmount lazily, because a killed node may still use it for a moment.
    spawnSync('umount', ['--lazy', this.path])
  }
}
