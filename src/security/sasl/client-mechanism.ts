import type { ConfigMap } from '../../config/layers.js'
import { SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import { CLIENT_CLASS_OPTIONS, OAuthClass } from './classes.js'
import type { ClientMechanism, SaslConfigError, SaslPorts } from './mechanism.js'
import { isExtension, oauthClient } from './oauth/exchange.js'
import { unsecuredTokens } from './oauth/unsecured.js'
import { plainClient } from './plain.js'
import { scramClient } from './scram/client.js'
import { SaslSettings } from './settings.js'

const LOGIN_HANDLER = 'sasl.login.callback.handler.class'

/** Creates the client side of a SASL login from the properties of a Java client. Rejects with SaslConfigError. */
export async function openClientLogin(options: ConfigMap, ports: SaslPorts): Promise<ClientMechanism> {
  const mechanismOption = 'sasl.mechanism'
  const mechanism = options.get(mechanismOption)?.trim() ?? 'GSSAPI'
  const source = { options, staticOptions: options, listenerName: null, mechanism, mechanismOption }
  const settings = new SaslSettings(source, ports)
  const client = await openClientMechanism(settings, ports, new AbortController().signal)
  if (client === null) throw missingCredentials(settings)
  return client
}

/**
 * Creates the client side of a mechanism, or returns null if the settings have no credentials. `signal` aborts requests
 * for OAuth tokens. Rejects with SaslConfigError.
 */
export async function openClientMechanism(
  settings: SaslSettings,
  ports: SaslPorts,
  signal: AbortSignal,
): Promise<ClientMechanism | null> {
  const { mechanism, jaas } = settings
  for (const name of CLIENT_CLASS_OPTIONS) settings.checkClass(name, true)
  if (mechanism === 'OAUTHBEARER') {
    if (settings.text(LOGIN_HANDLER) === OAuthClass.providerLogin) {
      const { retrievedTokens } = await import('./oauth/retriever.js')
      return oauthClient(await retrievedTokens(settings, ports, signal), readExtensions(settings, 'extension_'))
    }
    const tokens = unsecuredTokens(settings, ports.clock)
    return tokens && oauthClient(tokens, readExtensions(settings, 'unsecuredLoginExtension_'))
  }
  const user = jaas.get('username')
  const password = jaas.get('password')
  if (user === undefined || password === undefined) return null
  const scram = SCRAM_MECHANISMS.find(({ name }) => name === mechanism)
  if (scram === undefined) return plainClient(user, password)
  return scramClient(scram, user, password, jaas.get('tokenauth')?.toLowerCase() === 'true')
}

export function missingCredentials(settings: SaslSettings): SaslConfigError {
  const needed =
    settings.mechanism === 'OAUTHBEARER'
      ? `unsecuredLoginStringClaim_sub, or ${settings.nameOf(LOGIN_HANDLER)}=${OAuthClass.providerLogin}`
      : 'username and password'
  return settings.jaasError(`authentication with ${settings.mechanism} needs ${needed}`)
}

function readExtensions(settings: SaslSettings, prefix: string): string[] {
  return [...settings.jaasWithPrefix(prefix)].map(([key, value]) => {
    const pair = `${key}=${value}`
    if (isExtension(pair)) return pair
    throw settings.jaasError(`${prefix}${key}: an extension needs a name of letters, except "auth", and an ASCII value`)
  })
}
