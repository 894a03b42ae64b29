import type { BrokerConfig } from '../../config/broker-config.js'
import { tieringSettingsOf } from '../../config/tiering/tiering-settings.js'
import type { MetadataDelta, MetadataSubscriber } from '../../metadata/delta.js'
import type { MetadataImage } from '../../metadata/image.js'
import type { ObjectStore } from '../../object-store/object-store.js'
import type { Tier } from '../../tiered/tier.js'
import type { openTiering, RunningTiering, TieringParts } from './start-tiering.js'

let open: typeof openTiering | null = null

/** Loads the code of tiered storage, so that a later `open` need not wait for the import. */
export async function loadTiering(): Promise<void> {
  open ??= (await import('./start-tiering.js')).openTiering
}

/** Runs tiered storage if the broker has an object store configured. Otherwise that code is never loaded. */
export class TieringSwitch implements MetadataSubscriber {
  readonly name = 'tiered storage'
  #tiering: RunningTiering | null = null
  #isClosed = false

  get tier(): Tier | null {
    return this.#tiering?.tier ?? null
  }

  /** Opens tiered storage, or returns null if it is off. Call this before the first metadata is published. */
  open(parts: Omit<TieringParts, 'settings'>): Promise<void> | null {
    const settings = tieringSettingsOf(parts.config())
    return settings === null ? null : this.#open({ ...parts, settings })
  }

  async #open(parts: TieringParts): Promise<void> {
    if (open === null) await loadTiering()
    this.#tiering = await open!(parts)
    if (this.#isClosed) this.#tiering.close()
  }

  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    this.#tiering?.onMetadata(delta, image)
  }

  start(): void {
    this.#tiering?.start()
  }

  close(): void {
    this.#isClosed = true
    this.#tiering?.close()
  }
}

/** Opens the object store that is configured for tiered storage. Implements the port `openObjectStore`. */
export async function openConfiguredStore(config: BrokerConfig): Promise<ObjectStore> {
  const { openStore } = await import('../../object-store/open-store.js')
  return openStore(tieringSettingsOf(config)!.location)
}
