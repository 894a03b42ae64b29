import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { SlowDisk } from '../support/slow/disk.js'
import { eventually } from '../support/wait.js'

/** The load writes so much in a moment. Then its writes wait for the device, and no longer only fill the page cache. */
const DIRTY_MIB = 1
/** Writes count as blocked when nothing was acknowledged for this time. */
const SILENCE_MS = 100
const STALL_MS_MAX = 2000
const FLOW_MS_MAX = 60_000

/** Stalls a slow disk before each kill, so that the broker dies with writes in its queue. */
export class StalledKills {
  readonly disk: SlowDisk
  /** How many kills have met blocked writes. */
  blockedKills = 0

  private constructor(disk: SlowDisk) {
    this.disk = disk
  }

  static async create(): Promise<StalledKills> {
    const disk = await SlowDisk.create()
    try {
      await disk.throttle({ latencyMs: 1 })
      await disk.limitDirty(DIRTY_MIB)
    } catch (error) {
      await disk.close()
      throw error
    }
    return new StalledKills(disk)
  }

  /** Stalls until `acknowledged` stops growing, and kills. A broker that acknowledges too early is killed a bit later. */
  async killDuringStall(acknowledged: () => number, kill: () => Promise<unknown>): Promise<void> {
    const start = acknowledged()
    await eventually(async () => assert.ok(acknowledged() > start, 'nothing is acknowledged'), FLOW_MS_MAX, 10)
    await this.disk.stall()
    for (const deadline = performance.now() + STALL_MS_MAX; performance.now() < deadline;) {
      const before = acknowledged()
      await pause(SILENCE_MS)
      if (acknowledged() > before || (await this.disk.counts()).waiting === 0) continue
      this.blockedKills++
      break
    }
    // The process cannot end before the device has answered.
    await Promise.all([kill(), this.disk.resume()])
  }
}
