/** Runs `ottla backup` against one destination: makes backups, prunes old ones, and frees space if needed. */
import type { Client } from '../../kafka-client/client.js'
import { Failure, Status } from '../../kafka-client/failure.js'
import { type ObjectStore, StoreFailure } from '../../object-store/object-store.js'
import { type BackupOptions, backUp } from './back-up.js'
import { FULL_REMEDY, isDamage } from './format/document.js'
import type { BackupManifest } from './format/manifest.js'
import { dropUnfinishedFull } from './interrupted-runs.js'
import { expectMeant, type Keep } from './keep.js'
import { isEmptyPlan, type PrunePlan, planPrune, prune } from './prune.js'

/** How many times a job prunes within one `--keep` period. Pruning is costly, as it reads all manifests. */
const PRUNES_PER_KEEP = 20
/** How often to check for missing objects. Each check lists all data objects. */
const CHECK_MS = 3_600_000

export interface JobOptions extends BackupOptions {
  readonly keep?: Keep | undefined
}

export interface JobEvents {
  /** Called when a backup is complete, before the job prunes. */
  onBackup?(manifest: BackupManifest): Promise<void> | void
  onPruned?(plan: PrunePlan): void
}

/** Thrown if the backup succeeded, but pruning old backups failed. */
export class PruneError extends Error {}

export class BackupJob {
  /** Whether no backup has completed yet. `isFull` and `takesOver` apply only until then. */
  isFirst = true
  readonly #client: Client
  readonly #store: ObjectStore
  readonly #options: JobOptions
  readonly #events: JobEvents
  #checkedMs = -Infinity
  #prunedMs = -Infinity

  constructor(client: Client, store: ObjectStore, options: JobOptions, events: JobEvents = {}) {
    this.#client = client
    this.#store = store
    this.#options = options
    this.#events = events
  }

  /** Makes one backup, and prunes if that is due. */
  async next(): Promise<BackupManifest> {
    const manifest = await this.#backUpWithRoom()
    this.isFirst = false
    await this.#events.onBackup?.(manifest)
    const { keep, wallTime } = this.#options
    if (keep === undefined || Math.abs(wallTime() - this.#prunedMs) < keep.ms / PRUNES_PER_KEEP) return manifest
    this.#prunedMs = wallTime()
    await this.#prune(false).catch(error => {
      throw new PruneError(`the backup is complete, but ${this.#explain(error)}`)
    })
    return manifest
  }

  /** Makes a backup. If the store is full, prunes and retries. As a last resort, drops an unfinished `--full`. */
  async #backUpWithRoom(): Promise<BackupManifest> {
    const { isFull, signal } = this.#options
    const remedies = [
      () => this.#prune(true),
      async () => !(isFull && this.isFirst) && (await dropUnfinishedFull(this.#store, signal)) && this.#prune(true),
    ]
    for (;;) {
      try {
        return await this.#backUp()
      } catch (error) {
        if (!(error instanceof StoreFailure) || error.kind !== 'full') throw error
        for (let hasFreed = false; !hasFreed;) {
          const remedy = remedies.shift()
          if (remedy === undefined) throw new StoreFailure('full', `${error.message}. Add space, or keep fewer backups`)
          hasFreed = await remedy().catch(reason => {
            throw new StoreFailure('full', `${error.message}, and ${this.#explain(reason)}`)
          })
        }
      }
    }
  }

  async #backUp(): Promise<BackupManifest> {
    const { isFull, takesOver, wallTime } = this.#options
    const startedMs = wallTime()
    const trustsObjects = Math.abs(startedMs - this.#checkedMs) < CHECK_MS
    const once = { isFull: isFull && this.isFirst, takesOver: takesOver && this.isFirst }
    const manifest = await backUp(this.#client, this.#store, { ...this.#options, ...once, trustsObjects })
    if (!trustsObjects) this.#checkedMs = startedMs
    return manifest
  }

  /** Deletes unused objects and, with `keep`, expired backups. Resolves with whether it has deleted anything. */
  async #prune(isStoreFull: boolean): Promise<boolean> {
    const { keep, wallTime, signal } = this.#options
    const plan = await planPrune(this.#store, keep?.ms ?? Infinity, wallTime(), signal, { isStoreFull })
    if (keep !== undefined) expectMeant(keep, plan.expired)
    await prune(this.#store, plan, signal)
    this.#events.onPruned?.(plan)
    return !isEmptyPlan(plan)
  }

  /** Turns a store error or `--keep` error from pruning into a message. Rethrows any other error. */
  #explain(error: unknown): string {
    if (isDamage(error)) {
      this.#checkedMs = -Infinity
      return `old backups were not pruned, because one that stays cannot be restored: ${error.message}. ${FULL_REMEDY}`
    }
    const isExpected = error instanceof StoreFailure || (error instanceof Failure && error.status === Status.USAGE)
    if (!isExpected) throw error
    return `old backups were not pruned: ${error.message}`
  }
}
