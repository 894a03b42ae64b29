import { isUtf8 } from 'node:buffer'
import type { Credentials } from '../../base/http.js'
import { SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import type { ClientMechanism } from '../../security/sasl/mechanism.js'
import { oauthClient } from '../../security/sasl/oauth/exchange.js'
import { plainClient } from '../../security/sasl/plain.js'
import { scramClient } from '../../security/sasl/scram/client.js'

/** Parses a Basic or Bearer Authorization header. Returns null for anything else. */
export function parseCredentials(header = ''): Credentials | null {
  const [, scheme, value = ''] = /^(Basic|Bearer) +(\S+)$/i.exec(header) ?? []
  if (scheme === undefined) return null
  if (scheme.toLowerCase() === 'bearer') return { token: value }
  const bytes = Buffer.from(value, 'base64')
  // Fall back to Latin-1, which Python's `requests` library sends.
  const pair = bytes.toString(isUtf8(bytes) ? 'utf8' : 'latin1')
  const at = pair.indexOf(':')
  return at === -1 ? null : { username: pair.slice(0, at), password: pair.slice(at + 1) }
}

/** Creates the SASL client for a mechanism. Returns null if the mechanism cannot use this kind of credentials. */
export function createMechanism(name: string, credentials: Credentials): ClientMechanism | null {
  if ('token' in credentials) {
    return name === 'OAUTHBEARER' ? oauthClient({ current: async () => credentials.token }) : null
  }
  const { username, password } = credentials
  const scram = SCRAM_MECHANISMS.find(mechanism => mechanism.name === name)
  if (scram !== undefined) return scramClient(scram, username, password)
  return name === 'PLAIN' ? plainClient(username, password) : null
}
