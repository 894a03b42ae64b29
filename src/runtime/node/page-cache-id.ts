import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, readlinkSync, statfsSync, statSync } from 'node:fs'
import { release, uptime } from 'node:os'
import { basename } from 'node:path'
import { valueOr } from '#storage/control-flow.js'
import { wallTime } from './real-time.js'

/**
 * Outside Linux, a boot is identified by its time, rounded to this step. If clock jitter changes the rounded time, we
 * wrongly assume a reboot, which is safe.
 */
const BOOT_TIME_STEP_MS = 20_000

/** The types of file systems, as Linux's statfs reports them. */
const EXT4 = 0xef53
const XFS = 0x5846_5342
const BTRFS = 0x9123_683e
const TMPFS = 0x0102_1994

/** The mount id of a file system whose files cannot outlive its page cache without a reboot. */
const PERMANENT_MOUNT = 'permanent'

let bootId: string | undefined

/**
 * Returns an id that changes when the machine reboots, when the file system of one of the files is mounted again, or
 * when one of the files is replaced by a copy. If the id is unchanged after a crash, unsynced writes have survived in
 * the page cache. Returns null if that cannot be proven.
 *
 * `fallbackMountId` stands in for the id of a mount that the system cannot identify.
 */
export function pageCacheId(files: readonly string[], fallbackMountId: string | null = null): string | null {
  try {
    bootId ??=
      process.platform === 'linux'
        ? readFileSync('/proc/sys/kernel/random/boot_id', 'latin1')
        : String(Math.round((wallTime() - uptime() * 1000) / BOOT_TIME_STEP_MS))
    const hash = createHash('sha256').update(bootId)
    for (const file of files) {
      const { dev, ino, ctimeMs } = statSync(file)
      const mountId = valueOr(() => findMountId(file, dev), null) ?? fallbackMountId
      if (mountId === null) return null
      hash.update(` ${mountId} ${dev} ${ino} ${ctimeMs}`)
    }
    return hash.digest().toString('base64url', 0, 16)
  } catch {
    return null
  }
}

/** Returns an id that changes when the file's file system is mounted again, or null if there is none. */
function findMountId(file: string, device: number): string | null {
  if (process.platform === 'linux') return findLinuxMountId(file, device)
  // A running system cannot unmount its own volume.
  const systemFolder = process.platform === 'win32' ? (process.env.SystemRoot ?? '') : '/etc'
  return statSync(systemFolder).dev === device ? PERMANENT_MOUNT : null
}

/**
 * Linux creates a folder in /sys/fs when it mounts a file system, and removes it together with the page cache. The
 * folder's inode number is new each time, and is the same in all containers. The ids of /proc/self/mountinfo would not
 * do: they are reused at once, and each restart of a container changes them.
 */
function findLinuxMountId(file: string, device: number): string | null {
  const { type } = statfsSync(file)
  if (type === TMPFS) return PERMANENT_MOUNT
  // Earlier kernels reuse the inode numbers of sysfs.
  const [major = 0, minor = 0] = release().split('.').map(Number)
  if (major < 4 || (major === 4 && minor < 14)) return null

  const inodeOf = (folder: string): string => String(statSync(`/sys/fs/${folder}`).ino)
  if (type === EXT4) return inodeOf(`ext4/${findDeviceName(device)}`)
  if (type === XFS) return inodeOf(`xfs/${findDeviceName(device)}`)
  if (type !== BTRFS) return null
  // The device number of a file on Btrfs does not tell its file system, so the id covers all of them.
  return readdirSync('/sys/fs/btrfs')
    .map(name => inodeOf(`btrfs/${name}`))
    .join()
}

/** Returns the kernel's name of a block device, such as `nvme0n1p2` or `dm-0`. */
function findDeviceName(device: number): string {
  const major = (device >>> 8) & 0xfff
  const minor = (device & 0xff) | ((device >>> 12) & 0xf_ff00)
  return basename(readlinkSync(`/sys/dev/block/${major}:${minor}`))
}
