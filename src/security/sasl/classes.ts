/** Kafka's SASL options name Java classes. Ottla cannot load classes, but recognizes and imitates Kafka's own. */
const SECURITY = 'org.apache.kafka.common.security'
const OAUTH = `${SECURITY}.oauthbearer`

export const OAuthClass = {
  signedValidator: `${OAUTH}.OAuthBearerValidatorCallbackHandler`,
  unsecuredValidator: `${OAUTH}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler`,
  providerLogin: `${OAUTH}.OAuthBearerLoginCallbackHandler`,
  unsecuredLogin: `${OAUTH}.internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler`,
  defaultRetriever: `${OAUTH}.DefaultJwtRetriever`,
  fileRetriever: `${OAUTH}.FileJwtRetriever`,
  clientCredentialsRetriever: `${OAUTH}.ClientCredentialsJwtRetriever`,
  jwtBearerRetriever: `${OAUTH}.JwtBearerJwtRetriever`,
  defaultJwtValidator: `${OAUTH}.DefaultJwtValidator`,
  brokerJwtValidator: `${OAUTH}.BrokerJwtValidator`,
  clientJwtValidator: `${OAUTH}.ClientJwtValidator`,
} as const

/** The options that name Java classes for the client side of a login. */
export const CLIENT_CLASS_OPTIONS = [
  'sasl.client.callback.handler.class',
  'sasl.login.callback.handler.class',
  'sasl.login.class',
] as const

export type ClassOption = 'sasl.server.callback.handler.class' | (typeof CLIENT_CLASS_OPTIONS)[number]

/** The login module of a mechanism, and the classes that each option may name for it. */
export type MechanismClasses = { readonly module: string } & Record<ClassOption, readonly string[]>

const DEFAULT_LOGIN = `${SECURITY}.authenticator.DefaultLogin`
const withPassword = (module: string, serverHandler: string): MechanismClasses => ({
  module: `${SECURITY}.${module}`,
  'sasl.server.callback.handler.class': [`${SECURITY}.${serverHandler}`],
  'sasl.client.callback.handler.class': [`${SECURITY}.authenticator.SaslClientCallbackHandler`],
  'sasl.login.callback.handler.class': [`${SECURITY}.authenticator.AbstractLogin$DefaultLoginCallbackHandler`],
  'sasl.login.class': [DEFAULT_LOGIN],
})
const scram = withPassword('scram.ScramLoginModule', 'scram.internals.ScramServerCallbackHandler')

/** Whether a class name starts with `org.apache.kafka.` but is none of Kafka's classes for this option. */
export function isMisspelled(name: string, option: ClassOption): boolean {
  const forKerberos = name.startsWith(`${SECURITY}.kerberos.`) || name.endsWith('.SaslServerCallbackHandler')
  const isKnown = forKerberos || [...MECHANISM_CLASSES.values()].some(classes => classes[option].includes(name))
  return name.startsWith('org.apache.kafka.') && !isKnown
}

/** The supported mechanisms. */
export const MECHANISM_CLASSES: ReadonlyMap<string, MechanismClasses> = new Map([
  ['PLAIN', withPassword('plain.PlainLoginModule', 'plain.internals.PlainServerCallbackHandler')],
  ['SCRAM-SHA-256', scram],
  ['SCRAM-SHA-512', scram],
  [
    'OAUTHBEARER',
    {
      module: `${OAUTH}.OAuthBearerLoginModule`,
      'sasl.server.callback.handler.class': [OAuthClass.signedValidator, OAuthClass.unsecuredValidator],
      'sasl.client.callback.handler.class': [`${OAUTH}.internals.OAuthBearerSaslClientCallbackHandler`],
      'sasl.login.callback.handler.class': [OAuthClass.providerLogin, OAuthClass.unsecuredLogin],
      'sasl.login.class': [`${OAUTH}.internals.OAuthBearerRefreshingLogin`, DEFAULT_LOGIN],
    },
  ],
])
