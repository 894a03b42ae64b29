/*
 * A running backup has a lease: an empty object that it writes again every few minutes. The lease locks nothing, so it
 * needs no conditional PUT. It tells `prune` to keep the objects of this backup, and the backup that it continues,
 * whose sequence is one less. prune.ts explains why that is enough.
 */
import { randomBytes } from 'node:crypto'
import { Failure } from '../kafka-client/failure.js'
import type { ObjectStore } from '../object-store/object-store.js'
import { startTimer } from '../runtime/node/real-time.js'
import { type BackupName, leaseKey, manifestKey, sequenceOf } from './format/keys.js'
import { encodeManifest, findBackup, type Manifest } from './format/manifest.js'
import { expectWrittenBy } from './invariants.js'

/** A lease that was not written for so long belongs to a backup that has died. */
export const LEASE_MS = 6 * 3_600_000
const RENEWAL_MS = 5 * 60_000
const CLEANUP_MS = 5000

export class Lease {
  readonly store: ObjectStore
  readonly id: string
  /** The newest backup at the start. */
  readonly base: BackupName | null
  readonly signal: AbortSignal
  readonly #wallTime: () => number
  readonly #keys: string[] = []
  #cancelRenewal = (): void => {}
  #renewedMs: number
  #hasLapsed = false
  #state: 'running' | 'completing' | 'completed' = 'running'

  private constructor(store: ObjectStore, base: BackupName | null, signal: AbortSignal, wallTime: () => number) {
    this.store = store
    this.id = `${base === null ? 1 : sequenceOf(base.id) + 1}-${randomBytes(6).toString('hex')}`
    this.base = base
    this.signal = signal
    this.#wallTime = wallTime
    this.#renewedMs = wallTime()
  }

  static async take(store: ObjectStore, signal: AbortSignal, wallTime: () => number): Promise<Lease> {
    for (;;) {
      const lease = new Lease(store, await newestBackup(store, signal), signal, wallTime)
      try {
        await lease.#renew()
        if ((await newestBackup(store, signal))?.id === lease.base?.id) {
          lease.#keepRenewing()
          return lease
        }
      } catch (error) {
        await lease.end()
        throw error
      }
      await lease.end()
    }
  }

  put(key: string, bytes: Buffer): Promise<void> {
    this.#keys.push(key)
    return this.store.put(key, bytes, this.signal)
  }

  /** Writes the manifest. All objects that it refers to must be durable. */
  async complete(manifest: Manifest): Promise<void> {
    const bytes = await encodeManifest(manifest)
    this.#noticeLapse()
    if (this.#hasLapsed) throw new Failure('the backup was suspended for hours, so its objects may have been pruned')
    this.#state = 'completing'
    await this.store.put(manifestKey(this.id, manifest.timeMs), bytes, this.signal)
    this.#state = 'completed'
  }

  /** Never rejects. What it cannot delete is left to `prune`. No `put` may be in progress. */
  async end(): Promise<void> {
    this.#cancelRenewal()
    // A manifest whose upload has failed may still appear, so its objects stay, and the lease protects them.
    if (this.#state === 'completing') return
    const garbage = this.#state === 'running' ? this.#keys : []
    for (const key of garbage) expectWrittenBy(this.id, key)
    const limit = new AbortController()
    const cancel = startTimer(CLEANUP_MS, () => limit.abort())
    await this.store.delete([leaseKey(this.id), ...garbage], limit.signal).catch(() => {})
    cancel()
  }

  #keepRenewing(): void {
    this.#cancelRenewal = startTimer(RENEWAL_MS, () => {
      this.#renew().catch(() => {})
      this.#keepRenewing()
    })
  }

  async #renew(): Promise<void> {
    const startedMs = this.#wallTime()
    await this.store.put(leaseKey(this.id), Buffer.alloc(0), this.signal)
    this.#noticeLapse()
    this.#renewedMs = startedMs
  }

  #noticeLapse(): void {
    this.#hasLapsed ||= this.#wallTime() - this.#renewedMs > LEASE_MS / 2
  }
}

export function newestBackup(store: ObjectStore, signal: AbortSignal): Promise<BackupName | null> {
  return findBackup(store, () => true, signal)
}
