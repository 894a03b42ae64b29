export type Mechanism = 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512' | 'OAUTHBEARER'

const MODULES: Readonly<Record<Mechanism, string>> = {
  PLAIN: 'plain.PlainLoginModule',
  'SCRAM-SHA-256': 'scram.ScramLoginModule',
  'SCRAM-SHA-512': 'scram.ScramLoginModule',
  OAUTHBEARER: 'oauthbearer.OAuthBearerLoginModule',
}

type Settings = Readonly<Record<string, string>>

/** Returns a value for `sasl.jaas.config`. */
export function jaas(mechanism: Mechanism, settings: Settings = {}): string {
  const pairs = Object.entries(settings).map(([name, value]) => ` ${name}="${value}"`)
  return `org.apache.kafka.common.security.${MODULES[mechanism]} required${pairs.join('')};`
}

/** Returns the broker options that enable mechanisms on a listener, each with its JAAS settings. */
export function saslOptions(listener: string, mechanisms: Partial<Record<Mechanism, Settings>>): string[] {
  const prefix = `listener.name.${listener.toLowerCase()}`
  const names = Object.keys(mechanisms) as Mechanism[]
  return [
    `${prefix}.sasl.enabled.mechanisms=${names.join()}`,
    ...names.map(name => `${prefix}.${name.toLowerCase()}.sasl.jaas.config=${jaas(name, mechanisms[name])}`),
  ]
}

/** Returns the values of `--add-scram` for a user of both SCRAM mechanisms. */
export function scramUser(name: string, password: string): string[] {
  return ['SCRAM-SHA-256', 'SCRAM-SHA-512'].map(mechanism => `${mechanism}=[name=${name},password=${password}]`)
}

/** Returns the broker option with which a listener accepts OAuth tokens without a signature. */
export function unsignedTokensOption(listener: string): string {
  const handler = 'oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler'
  const prefix = `listener.name.${listener.toLowerCase()}.oauthbearer`
  return `${prefix}.sasl.server.callback.handler.class=org.apache.kafka.common.security.${handler}`
}
