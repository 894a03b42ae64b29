import { createHash } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import { uptime } from 'node:os'
import { wallTime } from './real-time.js'

/** Without a boot id, the time of the boot is rounded to this. Two processes that round differently only lose trust. */
const BOOT_TIME_STEP_MS = 20_000

let bootId: string | undefined

/** Implements `BrokerPorts.pageCacheId`. A copy of a file has another inode or another time of change. */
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
