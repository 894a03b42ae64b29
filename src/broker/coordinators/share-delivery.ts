import type { ShareKey } from '../../coordinator/share/share-state.js'
import { ShareLeader, type ShareLeaderOptions } from '../../share-delivery/share-leader.js'

/** Delivers records to share groups. Creates its ShareLeader at the first request. */
export class ShareDelivery {
  readonly #options: () => ShareLeaderOptions
  #leader: ShareLeader | null = null

  constructor(options: () => ShareLeaderOptions) {
    this.#options = options
  }

  readonly leader = (): ShareLeader => (this.#leader ??= new ShareLeader(this.#options()))

  /** See ShareLeader.hasStartOffset. */
  hasStartOffset(key: ShareKey): boolean {
    return this.#leader?.hasStartOffset(key) ?? false
  }

  close(): void {
    this.#leader?.close()
  }
}
