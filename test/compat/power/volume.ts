import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { SmallDisk } from '../../chaos/small-disk.js'
import type { SuiteContext } from '../../harness/checks.js'
import { hasMounts } from '../../harness/folders.js'
import { runOrThrow } from '../../harness/process.js'
import { eventually } from '../../support/wait.js'
import { succeeds, systemPackages } from '../cache.js'

const SIZE = '1G'
const WITNESS = 'This text was never synced.'

const FORMAT_FLAGS = {
  // Otherwise the kernel would write the inode tables in the background.
  ext4: ['-q', '-m0', '-b4096', '-E', 'lazy_itable_init=0'],
  xfs: ['-q'],
}

export type FileSystem = keyof typeof FORMAT_FLAGS

/** Says what this machine lacks for a `Volume`, or returns null. */
export async function whyNoVolumes(): Promise<string | null> {
  if (process.platform !== 'linux') return 'a power cut needs Linux'
  if (process.getuid?.() !== 0) return 'a power cut needs root, to mount file systems'
  // A container may have root, but no right to use loop devices.
  return (await succeeds('losetup', ['--find'])) ? null : 'a power cut needs loop devices, and `losetup --find` fails'
}

/** Installs the programs that a `Volume` needs, and returns the file systems that this kernel can mount. */
export async function installFileSystems(): Promise<FileSystem[]> {
  await systemPackages([
    { packages: ['e2fsprogs'], present: () => succeeds('mkfs.ext4', ['-V']) },
    { packages: ['xfsprogs'], present: () => succeeds('xfs_io', ['-V']) },
  ])
  const isLoaded = /\bxfs\b/.test(readFileSync('/proc/filesystems', 'utf8'))
  return isLoaded || (await succeeds('modprobe', ['--dry-run', 'xfs'])) ? ['ext4', 'xfs'] : ['ext4']
}

/** Mounts a tmpfs for the image of the volume at `path`. */
function mountPool(context: SuiteContext, path: string): SmallDisk {
  const pool = SmallDisk.mount(`${path}-pool`) ?? assert.fail('cannot mount a tmpfs')
  context.defer(() => pool.unmount())
  return pool
}

/** A real file system on a loop device, which can lose its power. It is unmounted when the part of the suite ends. */
export class Volume {
  readonly path: string
  readonly image: string

  private constructor(path: string, image: string) {
    this.path = path
    this.image = image
  }

  static async create(context: SuiteContext, path: string, kind: FileSystem, image = `${path}.img`): Promise<Volume> {
    const volume = new Volume(path, image)
    mkdirSync(path)
    await runOrThrow('truncate', ['--size', SIZE, image])
    await runOrThrow(`mkfs.${kind}`, [...FORMAT_FLAGS[kind], image])
    context.defer(() => volume.#unmount())
    await volume.#mount()
    return volume
  }

  /** Creates a volume whose syncs do not wait for the other users of this machine's disk. */
  static createInMemory(context: SuiteContext, path: string, kind: FileSystem): Promise<Volume> {
    return Volume.create(context, path, kind, join(mountPool(context, path).path, 'image'))
  }

  /**
   * Creates a thin ext4 volume, whose blocks come from a pool when they are first written. While the pool is full, the
   * file system still accepts writes, and only their sync fails.
   */
  static async createThin(context: SuiteContext, path: string): Promise<{ volume: Volume; pool: SmallDisk }> {
    const pool = mountPool(context, path)
    const volume = await Volume.create(context, path, 'ext4', join(pool.path, 'image'))
    // Only the free blocks go back to the pool. If ext4 could not write its own journal, it would become read-only.
    await runOrThrow('fallocate', ['--length', SIZE, volume.image])
    await runOrThrow('fstrim', [path])
    return { volume, pool }
  }

  /** Stops all writes to the device, without a flush. This is how xfstests simulates a power failure. */
  async cut(): Promise<void> {
    writeFileSync(this.#witness, WITNESS)
    await runOrThrow('xfs_io', ['-x', '-c', 'shutdown', this.path])
  }

  /** Mounts the volume again after `cut`. The processes that used it must have ended. */
  async restore(): Promise<void> {
    await this.#unmount()
    await this.#mount()
    // The file's name may have been committed together with somebody's sync, but not its content.
    const found = existsSync(this.#witness) ? readFileSync(this.#witness, 'utf8') : ''
    assert.notEqual(found, WITNESS, 'an unsynced file has survived, so this was no power cut')
    rmSync(this.#witness, { force: true })
  }

  get #witness(): string {
    return join(this.path, 'witness')
  }

  async #mount(): Promise<void> {
    // The kernel detaches this loop device at the unmount.
    await runOrThrow('mount', ['-o', 'loop', this.image, this.path])
  }

  async #unmount(): Promise<void> {
    if (hasMounts(` ${this.path} `)) await eventually(() => runOrThrow('umount', [this.path]))
  }
}
