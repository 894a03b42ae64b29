import type { Broker } from '../../broker/create-broker.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { type Endpoint, usesSasl, usesTls } from '../../config/listeners.js'
import type { TlsSettings } from '../../runtime/ports.js'
import { printable } from '../../runtime/text.js'
import { listenerSslValues } from '../../security/tls/ssl-values.js'
import type { ServerTls } from './secure-server.js'

/** Listener security levels, weakest first. The word after SSL is the value of `ssl.client.auth`. */
const PROTECTIONS = ['PLAINTEXT', 'SSL none', 'SSL requested', 'SSL required', 'SASL_PLAINTEXT', 'SASL_SSL']

/** The Kafka listener that supplies TLS and authentication for the registry and the console. */
export interface LoginListener extends Endpoint {
  readonly hasSasl: boolean
  /** The TLS settings, or null if the listener has no TLS. */
  readonly tls: ServerTls | null
}

/** Chooses the listener for HTTP logins. Throws with a message for the user if the configured one is unknown. */
export function chooseLoginListener(config: BrokerConfig, broker: () => Broker | null): LoginListener {
  const endpoint = chosenEndpoint(config)
  const { name, securityProtocol } = endpoint
  const hasSasl = usesSasl(securityProtocol)
  if (!usesTls(securityProtocol)) return { ...endpoint, hasSasl, tls: null }
  const clientAuth = listenerSslValues(config, name, securityProtocol)['ssl.client.auth'] as TlsSettings['clientAuth']
  const settings = () => broker()?.parts?.security.tls?.settings(name, 'server') ?? null
  return { ...endpoint, hasSasl, tls: { clientAuth, settings } }
}

function chosenEndpoint(config: BrokerConfig): Endpoint {
  const { brokerListeners, interBrokerListenerName } = config.node
  const given = config.get('http.login.listener.name')
  if (given) {
    const named = brokerListeners.find(({ name }) => name === given.toUpperCase())
    if (named !== undefined) return named
    const names = brokerListeners.map(({ name }) => name).join(', ')
    throw new Error(`http.login.listener.name=${printable(given)}: allowed are ${names}`)
  }
  // Choose the most secure listener, so that HTTP cannot be used to bypass authentication. On a tie, prefer a client
  // listener, because it knows the users. PLAINTEXT has no users, so there prefer the inter-broker listener, which this
  // node can always reach.
  const rank = ({ name, securityProtocol: protocol }: Endpoint): number => {
    const isPreferred = (name === interBrokerListenerName) === (protocol === 'PLAINTEXT')
    const clientAuth = protocol === 'SSL' ? ` ${listenerSslValues(config, name, protocol)['ssl.client.auth']}` : ''
    return PROTECTIONS.indexOf(protocol + clientAuth) * 2 + Number(isPreferred)
  }
  return brokerListeners.toSorted((a, b) => rank(b) - rank(a))[0]!
}
