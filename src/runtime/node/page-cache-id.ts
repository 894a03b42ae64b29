import { createHash } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import { uptime } from 'node:os'
import { wallTime } from './real-time.js'

/**
 * Outside Linux, a boot is identified by its time, rounded to this step. If clock jitter changes the rounded time, we
 * wrongly assume a reboot, which is safe.
 */
const BOOT_TIME_STEP_MS = 20_000

let bootId: string | undefined

/**
 * Returns an id that changes when the machine reboots or one of the files is replaced by a copy. If the id is unchanged
 * after a crash, unsynced writes have survived in the page cache. Returns null after an error.
 */
export function pageCacheId(files: readonly string[]): string | null {
  try {
    bootId ??=
      process.platform === 'linux'
        ? readFileSync('/proc/sys/kernel/random/boot_id', 'latin1')
        : String(Math.round((wallTime() - uptime() * 1000) / BOOT_TIME_STEP_MS))
    const hash = createHash('sha256').update(bootId)
    for (const file of files) {
      const { dev, ino, ctimeMs } = statSync(file)
      hash.update(` ${dev} ${ino} ${ctimeMs}`)
    }
    return hash.digest().toString('base64url', 0, 16)
  } catch {
    return null
  }
}
