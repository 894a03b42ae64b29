import type { TlsSettings } from '../../runtime/ports.js'
import { buildSettings } from './settings.js'
import { parseSslValues } from './ssl-values.js'
import { matchesKey, openStores, type ReadFile } from './stores.js'

/** Builds TLS settings from a Java client's `ssl.*` properties. If one is invalid, the thrown error names it. */
export function clientTlsSettings(properties: ReadonlyMap<string, string>, readFile: ReadFile): TlsSettings {
  const values = parseSslValues(name => properties.get(name))
  const stores = openStores(values, readFile)
  if (!stores.identities.every(matchesKey)) throw new Error('the certificate in the key store does not match its key')
  return buildSettings(values, stores, 'client', null)
}
