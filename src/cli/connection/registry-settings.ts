/** The address and the login of a schema registry, from the properties that Confluent's serializers use. */

import type { Credentials } from '../../base/http.js'
import type { ConfigMap } from '../../config/layers.js'
import { loadTlsSettings } from '../../kafka-client/dial-security.js'
import { usage } from '../../kafka-client/failure.js'
import type { RemoteRegistry } from '../../serde/registry/remote-registry.js'

const PREFIX = 'schema.registry.'

/** Reads the registry settings. `given` overrides the URLs in the properties. Returns null if there is no URL. */
export async function loadRegistrySettings(
  given: string | undefined,
  properties: ConfigMap,
  source = '--registry',
): Promise<RemoteRegistry | null> {
  const prefixed = [...properties].filter(([name]) => name.startsWith(PREFIX))
  const own = new Map(prefixed.map(([name, value]) => [name.slice(PREFIX.length), value]))
  const text = given ?? own.get('url')
  if (text === undefined) return null
  const urls = parseRegistryUrls(text, given === undefined ? `${PREFIX}url` : source)
  const hasTls = [...own.keys()].some(name => name.startsWith('ssl.'))
  const refuse = (error: Error) => Promise.reject(usage(`${PREFIX}ssl.*: ${error.message}`))
  return {
    urls,
    credentials: credentialsIn(new Map([...properties, ...own])),
    tls: hasTls ? await loadTlsSettings(own).catch(refuse) : null,
  }
}

/** Parses comma-separated URLs. Errors name `source` instead of quoting the text, which may contain a password. */
export function parseRegistryUrls(text: string, source: string): string[] {
  return text.split(',').map(part => {
    const full = part.includes('://') ? part.trim() : `http://${part.trim()}`
    if (!/^https?:/i.test(full) || !URL.canParse(full)) {
      throw usage(`${source}: allowed is a URL such as http://localhost:8081`)
    }
    const { origin, pathname, username, password } = new URL(full)
    if (username + password !== '') {
      throw usage(`${source}: put credentials into basic.auth.user.info of --command-config`)
    }
    return origin + pathname.replace(/\/$/, '')
  })
}

function credentialsIn(properties: ConfigMap): Credentials | null {
  const token = properties.get('bearer.auth.token')?.trim()
  if (token) return { token }
  const [username, ...password] = properties.get('basic.auth.user.info')?.trim().split(':') ?? []
  return username ? { username, password: password.join(':') } : null
}
