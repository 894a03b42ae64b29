/** Reads the HTTP and metrics options. For an invalid option, each function throws a user-facing error. */
import { createHash } from 'node:crypto'
import { isWildcard } from '../../config/binding/entries.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { isLoopback } from '../../runtime/host-addresses.js'
import { printable } from '../../runtime/text.js'
import { type HttpAddress, parseAddress } from './address.js'

/** The default monitoring port in the container image. It matches the JMX exporter's usual port. */
const IMAGE_PORT = 9404
/** The response header that tells a health check which node has answered. Its value comes from `nodeTagOf`. */
export const NODE_HEADER = 'ottla-node'

export interface HttpSettings extends HttpAddress {
  readonly token: string | null
  /** Whether the server may be skipped if its port is in use. True unless the user enabled it explicitly. */
  readonly isOptional: boolean
  /** Whether /metrics names topics and groups. */
  readonly showsNames: boolean
}

/** Reads the settings of the monitoring server. Returns null if the server is off. */
export function readHttpSettings(config: BrokerConfig, isImage: boolean): HttpSettings | null {
  const given = config.get('http.listener')
  const hasControls = config.get('http.controls.enable')
  const text = given ?? (isImage ? String(IMAGE_PORT) : '')
  if (text === '' && hasControls)
    throw new Error(`the test controls need HTTP: add --http ${IMAGE_PORT}, or set http.listener`)
  if (text === '') return null
  const address = addressOfOption('http.listener', text, config, isImage)
  const isOptional = given === null && !hasControls
  const rival = config.node.listeners.find(({ port }) => port !== 0 && port === address.port)
  if (rival !== undefined && isOptional) return null
  if (rival !== undefined)
    throw new Error(`http.listener=${text}: the listener ${rival.name} has this port; choose another one`)
  const token = config.get('http.token') || null
  if (token !== null && !/^[!-~]+$/.test(token)) throw new Error('http.token: expected ASCII characters without blanks')
  const needsToken = token === null && isSecured(config)
  if (hasControls && needsToken && !isLoopback(address.host)) {
    throw new Error('the test controls bypass authentication and ACLs: set http.token, or an http.listener on loopback')
  }
  return { ...address, token, isOptional, showsNames: !needsToken }
}

export function addressOfOption(option: string, text: string, config: BrokerConfig, isImage: boolean): HttpAddress {
  const address = parseAddress(text, isImage ? widestHostOf(config) : '127.0.0.1')
  if (address !== null) return address
  throw new Error(`${option}=${printable(text)}: expected a port up to 65535, host:port, or :port for every interface`)
}

/** Returns the most widely reachable Kafka listener host, so that HTTP is no more exposed than Kafka is. */
export function widestHostOf({ node }: BrokerConfig): string {
  const hosts = node.listeners.map(({ host }) => host ?? '')
  // Probes and scrapes must still arrive if the only listener that was written without a host is now on loopback.
  if (node.isControllerConfined || hosts.some(isWildcard)) return ''
  return hosts.find(host => !isLoopback(host)) ?? '127.0.0.1'
}

function isSecured(config: BrokerConfig): boolean {
  const isPlain = config.node.listeners.every(({ securityProtocol }) => securityProtocol === 'PLAINTEXT')
  return !isPlain || Boolean(config.get('authorizer.class.name'))
}

/** Reads the URL for the OTLP export. Returns null if the export is off. */
export function readOtlpUrl(config: BrokerConfig): URL | null {
  const text = config.get('metrics.otlp.endpoint')
  if (!text) return null
  if (!/^https?:\/\//i.test(text) || !URL.canParse(text)) {
    throw new Error('metrics.otlp.endpoint: expected a URL such as http://localhost:4318')
  }
  const url = new URL(text)
  if (url.username !== '' || url.password !== '') {
    throw new Error(
      'metrics.otlp.endpoint: clients can read this config; put credentials into OTEL_EXPORTER_OTLP_HEADERS',
    )
  }
  if (url.pathname === '/') url.pathname = '/v1/metrics'
  return url
}

/** Returns a short hash that identifies the node, so that a health check can tell which node has answered. */
export function nodeTagOf({ node }: BrokerConfig): string {
  const addresses = node.listeners.map(({ host, port }) => `${host}:${port}`)
  return createHash('sha256').update(`${node.nodeId} ${addresses}`).digest('hex').slice(0, 8)
}
