import type { TlsSettings } from '../../runtime/ports.js'
import { settingsOf } from './settings.js'
import { sslValuesOf } from './ssl-values.js'
import { matchesKey, openStores, type ReadFile } from './stores.js'

/** The settings for the ssl.* properties of a Java client. Throws an error that names the wrong property. */
export function clientTlsSettings(properties: ReadonlyMap<string, string>, readFile: ReadFile): TlsSettings {
  const values = sslValuesOf(name => properties.get(name))
  const stores = openStores(values, readFile)
  if (!stores.identities.every(matchesKey)) throw new Error('the certificate in the key store does not match its key')
  return settingsOf(values, stores, 'client', null)
}
