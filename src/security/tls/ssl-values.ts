import { type BrokerConfig, parseBrokerValues } from '../../config/broker-config.js'
import { sslOptions } from '../../config/broker-options/ssl.js'
import type { SecurityProtocol } from '../../config/listeners.js'
import { type BrokerValues, listenerPrefix } from '../../config/options.js'
import { parseValue } from '../../config/values.js'

/** The ssl.* options of one listener or client. */
export type SslValues = Pick<BrokerValues, keyof typeof sslOptions>

/** Parses the `ssl.*` options. Throws for an invalid value, because using the default could weaken security. */
export function parseSslValues(textOf: (name: string) => string | undefined): SslValues {
  const defaults = parseBrokerValues(new Map())
  const entries = Object.entries(sslOptions).map(([name, option]) => {
    const text = textOf(name)
    if (text === undefined) return [name, defaults[name as keyof SslValues]]
    const parsed = parseValue(name, option, text)
    if (!parsed.ok) throw new Error(parsed.message)
    return [name, parsed.value]
  })
  return Object.fromEntries(entries)
}

export function listenerSslValues(
  { effective }: BrokerConfig,
  listenerName: string,
  protocol: SecurityProtocol,
): SslValues {
  return parseSslValues(name => {
    const own = effective.get(listenerPrefix(listenerName) + name)
    if (name !== 'ssl.client.auth') return own ?? effective.get(name)
    // As in Kafka, a SASL_SSL listener ignores the global `ssl.client.auth`. Only the listener-prefixed one counts.
    return own?.toLowerCase() ?? (protocol === 'SASL_SSL' ? undefined : effective.get(name))
  })
}
