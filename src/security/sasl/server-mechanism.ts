import { SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import { CLIENT_CLASS_OPTIONS, MECHANISM_CLASSES, OAuthClass } from './classes.js'
import type { SaslPorts, ServerLogin } from './mechanism.js'
import { beginOAuthLogin, type TokenValidator } from './oauth/exchange.js'
import { unsecuredValidator } from './oauth/unsecured.js'
import { plainServer } from './plain.js'
import { type AccountSources, ScramAccounts } from './scram/accounts.js'
import { ScramLogin } from './scram/server.js'
import type { SaslSettings } from './settings.js'

const HANDLER = 'sasl.server.callback.handler.class'

/**
 * Prepares one mechanism of a listener, and resolves with the function that begins a login. `signal` ends its
 * background work. Rejects with SaslConfigError.
 */
export async function openServerMechanism(
  settings: SaslSettings,
  sources: AccountSources,
  ports: SaslPorts,
  signal: AbortSignal,
): Promise<() => ServerLogin> {
  // Refuse an unknown callback handler class for OAUTHBEARER. Falling back to the default would accept unsigned tokens.
  const handlers = [...MECHANISM_CLASSES.values()].flatMap(classes => classes[HANDLER])
  if (settings.mechanism === 'OAUTHBEARER' && !handlers.includes(settings.text(HANDLER) ?? '')) {
    settings.oneOf(HANDLER, [OAuthClass.signedValidator, OAuthClass.unsecuredValidator])
  }
  settings.checkClass(HANDLER, true)
  for (const name of CLIENT_CLASS_OPTIONS) settings.checkClass(name, false)
  const scram = SCRAM_MECHANISMS.find(({ name }) => name === settings.mechanism)
  if (scram !== undefined) {
    const accounts = new ScramAccounts(scram, sources)
    return () => new ScramLogin(scram, accounts)
  }
  if (settings.mechanism === 'OAUTHBEARER') {
    const validate = await openValidator(settings, ports, signal)
    return () => beginOAuthLogin(validate)
  }
  settings.requireJaas()
  const passwords = settings.jaasWithPrefix('user_')
  if (passwords.size === 0) {
    ports.logger.warn({}, settings.jaasError('PLAIN has no users. Add user_<name>="<password>"').message)
  }
  const login = plainServer(passwords)
  return () => login
}

async function openValidator(settings: SaslSettings, ports: SaslPorts, signal: AbortSignal): Promise<TokenValidator> {
  const handler = settings.text(HANDLER)
  if (handler === OAuthClass.signedValidator) {
    const { signedValidator } = await import('./oauth/signed.js')
    return signedValidator(settings, ports, signal)
  }
  // Refuse a JWKS URL without the validator that uses it. Kafka would ignore the URL and accept unsigned tokens.
  if (handler !== OAuthClass.unsecuredValidator && settings.text('sasl.oauthbearer.jwks.endpoint.url') !== null) {
    throw settings.error(
      HANDLER,
      `sasl.oauthbearer.jwks.endpoint.url takes effect only if this config is ${OAuthClass.signedValidator}. ` +
        `To accept tokens without a signature instead, set it to ${OAuthClass.unsecuredValidator}`,
    )
  }
  // Read this option only to validate it. A custom validator class must be an error, because ignoring it would make the
  // listener accept unsigned tokens.
  if (handler !== OAuthClass.unsecuredValidator) settings.get('sasl.oauthbearer.jwt.validator.class')
  settings.requireJaas()
  ports.logger.warn(
    {},
    `listener ${settings.listenerName} accepts OAuth tokens without a signature, ` +
      'so anyone can authenticate as any user. ' +
      `For production, set ${settings.nameOf(HANDLER)}=${OAuthClass.signedValidator}`,
  )
  return unsecuredValidator(settings, ports.clock)
}
