/**
 * A lease is a small object that a running backup rewrites every few minutes. It is not a lock, so it needs no
 * conditional PUT. It tells `prune` to keep the run's own objects, the backups with the preceding sequence number, and
 * any manifest or interrupted runs listed in its body. prune.ts explains why that is enough.
 */
import { randomBytes } from 'node:crypto'
import { Failure } from '../../kafka-client/failure.js'
import { type ObjectStore, StoreFailure } from '../../object-store/object-store.js'
import { startTimer } from '../../runtime/node/real-time.js'
import { INDEX, leaseKey, manifestKey, PROGRESS, runTokenOf } from './format/keys.js'
import { type BackupManifest, encodeManifest } from './format/manifest.js'
import { expectWrittenBy } from './invariants.js'

/** A lease expires if it is not renewed for this time. Its backup then counts as dead. */
export const LEASE_MS = 6 * 3_600_000
const LEASE_BYTES_MAX = 16 * 1024 * 1024
const RENEWAL_MS = 5 * 60_000
const CLEANUP_MS = 5000
const CLEANUP_MS_PER_RECEIPT = 20

export interface LeaseTerms {
  /** The run's sequence number: one more than that of the newest backup when it began. */
  readonly sequence: number
  /** What `prune` must keep: manifests by key, and interrupted runs by id. `MANIFESTS` means all backups. */
  readonly needs: readonly string[]
}

export class Lease {
  readonly store: ObjectStore
  /** The id of the run, which is part of the keys of its objects. */
  readonly id: string
  readonly signal: AbortSignal
  readonly #content: Buffer
  readonly #wallTime: () => number
  readonly #keys: string[] = []
  #cancelRenewal = (): void => {}
  #renewedMs: number
  #hasLapsed = false
  #isPublished = false
  /** Whether a manifest's upload is unconfirmed. The manifest may still appear, so `end` must delete nothing. */
  #isInDoubt = false

  private constructor(store: ObjectStore, signal: AbortSignal, wallTime: () => number, terms: LeaseTerms) {
    this.store = store
    this.id = `${terms.sequence}-${randomBytes(6).toString('hex')}`
    this.signal = signal
    this.#content = Buffer.from(terms.needs.join('\n'))
    this.#wallTime = wallTime
    this.#renewedMs = wallTime()
  }

  static async take(
    store: ObjectStore,
    signal: AbortSignal,
    wallTime: () => number,
    terms: LeaseTerms = { sequence: 1, needs: [] },
  ): Promise<Lease> {
    const lease = new Lease(store, signal, wallTime, terms)
    try {
      await lease.#renew()
    } catch (error) {
      await lease.end()
      throw error
    }
    lease.#keepRenewing()
    return lease
  }

  /** Builds the id of this run's manifest for the given sequence number. */
  idAt(sequence: number): string {
    return `${sequence}-${runTokenOf(this.id)}`
  }

  put(key: string, bytes: Buffer): Promise<void> {
    this.#keys.push(key)
    return this.store.put(key, bytes, this.signal)
  }

  /** Writes a manifest. All objects that it refers to must be durable. */
  async publish(manifest: BackupManifest): Promise<void> {
    const bytes = await encodeManifest(manifest)
    this.#noticeLapse()
    if (this.#hasLapsed) throw new Failure('the backup was suspended for hours, so its objects may have been pruned')
    this.#isInDoubt = true
    await this.store.put(manifestKey(manifest.id, manifest.timeMs), bytes, this.signal)
    this.#isInDoubt = false
    this.#isPublished = true
  }

  /**
   * Deletes the lease. After success, it also deletes the run's receipts and those in `replaced`. After a failure, it
   * deletes the objects that no later run can use. Errors are ignored, because `prune` cleans up later. No `put` may be
   * in progress.
   */
  async end(replaced: readonly string[] = []): Promise<void> {
    this.#cancelRenewal()
    if (this.#isInDoubt) return
    const receipts = this.#keys.filter(key => key.startsWith(PROGRESS))
    const unusable = this.#keys.filter(key => receipts.length === 0 || key.startsWith(INDEX))
    for (const key of this.#keys) expectWrittenBy(this.id, key)
    const garbage = this.#isPublished ? [...replaced, ...receipts] : unusable
    const limit = new AbortController()
    const limitMs = CLEANUP_MS + (this.#isPublished ? garbage.length * CLEANUP_MS_PER_RECEIPT : 0)
    const cancel = startTimer(limitMs, () => limit.abort())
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
    await this.store.put(leaseKey(this.id), this.#content, this.signal)
    this.#noticeLapse()
    this.#renewedMs = startedMs
  }

  #noticeLapse(): void {
    this.#hasLapsed ||= this.#wallTime() - this.#renewedMs > LEASE_MS / 2
  }
}

/** Reads which manifests and runs a lease protects. The list is empty if the lease is gone. */
export async function readNeeds(store: ObjectStore, key: string, signal: AbortSignal): Promise<string[]> {
  try {
    return (await store.get(key, LEASE_BYTES_MAX, signal)).toString().split('\n')
  } catch (error) {
    if (error instanceof StoreFailure && error.kind === 'missing') return []
    throw error
  }
}
