import { SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import { CLIENT_CLASS_OPTIONS, OAuthClass } from './classes.js'
import type { SaslPorts, ServerLogin } from './mechanism.js'
import { beginOAuthLogin, type TokenValidator } from './oauth/exchange.js'
import { unsecuredValidator } from './oauth/unsecured.js'
import { plainServer } from './plain.js'
import { type AccountSources, ScramAccounts } from './scram/accounts.js'
import { ScramLogin } from './scram/server.js'
import type { SaslSettings } from './settings.js'

const HANDLER = 'sasl.server.callback.handler.class'
const VALIDATOR = 'sasl.oauthbearer.jwt.validator.class'
const REQUIRED_SCOPE = 'unsecuredValidatorRequiredScope'
/** The configs that only the validator of signed tokens reads. */
const SIGNED_OPTIONS = ['jwks.endpoint.url', 'expected.issuer', 'expected.audience'].map(
  name => `sasl.oauthbearer.${name}`,
)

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
    if (settings.jaas.has(REQUIRED_SCOPE)) {
      throw settings.jaasError(`${REQUIRED_SCOPE} has no effect on signed tokens. Remove it`)
    }
    const { signedValidator } = await import('./oauth/signed.js')
    return signedValidator(settings, ports, signal)
  }
  const hasOwnValidator = settings.get(VALIDATOR) !== OAuthClass.defaultJwtValidator
  // Without a handler, Kafka accepts unsigned tokens, even if a JWKS URL, an issuer and an audience are set.
  if (handler !== OAuthClass.unsecuredValidator) {
    throw settings.error(
      HANDLER,
      `OAUTHBEARER needs this config. Set it to ${OAuthClass.signedValidator}, with ${SIGNED_OPTIONS.join(', ')}. ` +
        `To let anyone in as any user with an unsigned token, set it to ${OAuthClass.unsecuredValidator}`,
    )
  }
  const ignored = hasOwnValidator ? VALIDATOR : SIGNED_OPTIONS.find(name => settings.text(name) !== null)
  if (ignored !== undefined) {
    throw settings.error(
      ignored,
      `this config has no effect on listener ${settings.listenerName}, which accepts unsigned tokens. ` +
        `Set ${settings.nameOf(HANDLER)}=${OAuthClass.signedValidator}, or do not set this config for that listener`,
    )
  }
  settings.requireJaas()
  ports.logger.warn(
    {},
    `listener ${settings.listenerName} accepts OAuth tokens without a signature, ` +
      'so anyone can authenticate as any user. ' +
      `For production, set ${settings.nameOf(HANDLER)}=${OAuthClass.signedValidator}`,
  )
  return unsecuredValidator(settings, ports.clock)
}
