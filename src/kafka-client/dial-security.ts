/** Loads the commands' TLS and SASL settings. All errors have user-facing messages. */
import { readFileSync } from 'node:fs'
import { nodeDisk } from '#storage/system/node-disk.js'
import type { BrokerConfig } from '../config/broker-config.js'
import type { ConfigMap } from '../config/layers.js'
import { type Endpoint, securityProtocolOf, usesSasl, usesTls } from '../config/listeners.js'
import { decodeProperties, parseProperties } from '../config/properties.js'
import type { DialSecurity } from '../peers/dialer.js'
import { silentLogger } from '../runtime/logger.js'
import { createNodeClock } from '../runtime/node/clock.js'
import { createNodeNetwork } from '../runtime/node/network.js'
import { createNodeRandom } from '../runtime/node/random.js'
import { processProperties } from '../runtime/node/system-properties.js'
import { createNodeWeb } from '../runtime/node/web.js'
import type { TlsContext, TlsSettings } from '../runtime/ports.js'
import type { ClientMechanism, SaslPorts } from '../security/sasl/mechanism.js'
import { usesIam, withIam } from './msk/properties.js'

/** Reads the TLS and SASL settings of a properties file. Pass `bytes` if the file was already read. */
export async function accessOfFile(path: string, bytes?: Uint8Array): Promise<DialSecurity> {
  return (await readCommandConfig(path, undefined, bytes)).security
}

/** Reads an optional Java client properties file. `mskIam` is the value of --msk-iam. */
export async function readCommandConfig(path: string | undefined, mskIam?: string, bytes?: Uint8Array) {
  // Prefer `bytes` to reading the file again, because the path may be a pipe.
  try {
    const file = parseProperties(path === undefined ? '' : decodeProperties(bytes ?? readFileSync(path)), path ?? '')
    // Do not pass on the parser's messages: they quote lines, which may contain passwords.
    if (!file.ok) throw new Error('not a properties file; write a backslash as \\\\')
    const properties = mskIam === undefined ? file.properties : withIam(file.properties, mskIam)
    return { properties, security: await accessOfProperties(properties) }
  } catch (cause) {
    throw path === undefined ? cause : new Error(`${path}: ${(cause as Error).message}`, { cause })
  }
}

async function accessOfProperties(properties: ConfigMap): Promise<DialSecurity> {
  const name = properties.get('security.protocol')?.trim() ?? 'PLAINTEXT'
  const protocol = securityProtocolOf(name.toUpperCase())
  if (!protocol) throw new Error(`security.protocol=${name}: allowed are PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL`)
  const tls = usesTls(protocol) ? await createTlsContext(await loadTlsSettings(properties)) : null
  if (!usesSasl(protocol)) return { tls, mechanism: null }
  if (usesIam(properties)) {
    const { iamMechanism } = await import('./msk/login.js')
    return { tls, mechanism: iamMechanism(properties, saslPorts(), process.env) }
  }
  const { openClientLogin } = await import('../security/sasl/client-mechanism.js')
  return { tls, mechanism: await openClientLogin(properties, saslPorts()) }
}

/** The settings for connecting to a node's own listener, with that node's key stores and credentials. */
export async function accessOfNode(config: BrokerConfig, { name, securityProtocol }: Endpoint): Promise<DialSecurity> {
  const mechanismOption = config.node.roles.broker
    ? 'sasl.mechanism.inter.broker.protocol'
    : 'sasl.mechanism.controller.protocol'
  return {
    tls: usesTls(securityProtocol) ? await ownTls(config, name) : null,
    mechanism: usesSasl(securityProtocol) ? await loginOfNode(config, name, mechanismOption) : null,
  }
}

async function ownTls({ effective }: BrokerConfig, listenerName: string): Promise<TlsContext> {
  const prefix = `listener.name.${listenerName.toLowerCase()}.`
  const options = new Map(effective)
  for (const [name, value] of effective) if (name.startsWith(prefix)) options.set(name.slice(prefix.length), value)
  // Skip the host name check: we connect to the listening address, but the certificate has the advertised one.
  options.set('ssl.endpoint.identification.algorithm', '')
  // Do not reuse the node's ssl.protocol. Its listeners ignore that option, so an invalid value may have gone
  // unnoticed.
  options.delete('ssl.protocol')
  const settings = await loadTlsSettings(options)
  // Also trust the node's own certificate chain, because a single-node cluster may have no trust store.
  const others = settings.trusted ?? (await import('node:tls')).rootCertificates
  const trusted = [...others, ...settings.identities.map(({ chain }) => chain)]
  return createTlsContext({ ...settings, trusted })
}

/** The login of a node at a listener of this name. Null if its configs have no credentials. */
export async function loginOfNode(
  config: BrokerConfig,
  listenerName: string,
  mechanismOption: `sasl.mechanism.${'inter.broker' | 'controller'}.protocol`,
): Promise<ClientMechanism | null> {
  const { SaslSettings } = await import('../security/sasl/settings.js')
  const { openClientMechanism } = await import('../security/sasl/client-mechanism.js')
  const { effective: options } = config
  const source = {
    options,
    staticOptions: options,
    listenerName,
    mechanism: config.get(mechanismOption),
    mechanismOption,
  }
  const ports = saslPorts()
  return openClientMechanism(new SaslSettings(source, ports), ports, new AbortController().signal)
}

export async function loadTlsSettings(options: ConfigMap): Promise<TlsSettings> {
  const { clientTlsSettings } = await import('../security/tls/client-settings.js')
  return clientTlsSettings(options, path => readFileSync(path))
}

async function createTlsContext(settings: TlsSettings): Promise<TlsContext> {
  return (await createNodeNetwork().loadTls!()).createContext(settings)
}

export function saslPorts(): SaslPorts {
  return {
    clock: createNodeClock(),
    random: createNodeRandom(),
    disk: nodeDisk(),
    logger: silentLogger,
    web: createNodeWeb(),
    systemProperties: processProperties(),
  }
}
