import type { BrokerConfig } from '../../config/broker-config.js'
import { tieringSettingsOf } from '../../config/tiering-settings.js'
import type { ObjectStore } from '../../object-store/object-store.js'

/** Opens the object store that is configured for tiered storage. Implements the port `openObjectStore`. */
export async function openConfiguredStore(config: BrokerConfig): Promise<ObjectStore> {
  const { openStore } = await import('../../object-store/open-store.js')
  return openStore(tieringSettingsOf(config)!.location)
}
