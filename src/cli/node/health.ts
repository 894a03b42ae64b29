import { ErrorCode } from '#protocol/errors.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { Metadata } from '#protocol/messages/metadata.js'
import type { NodeConfig } from '../../config/broker-config.js'
import { type Endpoint, usesSasl } from '../../config/listeners.js'
import { PORT_MAX } from '../../kafka-client/address.js'
import { accessOfFile, accessOfNode } from '../../kafka-client/dial-security.js'
import { createDialer, type DialSecurity } from '../../peers/dialer.js'
import { Peer } from '../../peers/peer.js'
import { createNodeClock } from '../../runtime/node/clock.js'
import { createNodeNetwork } from '../../runtime/node/network.js'
import { loadRunningConfig } from '../container/image-config.js'
import { complain, complainOfUsage } from '../output.js'

/** The timeout for connecting and for each request. */
const TIMEOUT_MS = 4000
/** All brokers since 4.0 support this version, in which an empty list requests no topics. */
const METADATA_VERSION = 4
/** Maps each wildcard address to the loopback address at which its listener can be reached. */
const LOOPBACK: Readonly<Record<string, string>> = { '0.0.0.0': '127.0.0.1', '::': '::1' }

interface Target {
  readonly host: string
  readonly port: number
  /** The broker id that the Metadata response must list; null if any response counts as healthy. */
  readonly brokerId: number | null
  /** The TLS and SASL settings. Missing for a plaintext connection. */
  readonly security?: DialSecurity
  /** True if the listener requires a login but we have no credentials. It then answers only ApiVersions. */
  readonly lacksLogin?: boolean
}

/**
 * Checks that a node responds and that, as a broker, it is in the Metadata response that clients get. Resolves with the
 * exit status: 0 if the node is healthy.
 *
 * address: host:port; without it, the node of this container
 * commandConfig: the path of a file with the settings of a Java client
 */
export async function health(address: string | undefined, commandConfig?: string): Promise<number> {
  if (address === undefined && commandConfig !== undefined)
    return complainOfUsage(['--command-config needs an address'])
  try {
    const target = address === undefined ? await targetOfImage() : parseTarget(address)
    if (typeof target === 'string') return address === undefined ? complain([target]) : complainOfUsage([target])
    const problem = await probeNode(
      commandConfig === undefined ? target : { ...target, security: await accessOfFile(commandConfig) },
    )
    return problem === null ? 0 : complain([problem])
  } catch (error) {
    return complain([(error as Error).message])
  }
}

function parseTarget(address: string): Target | string {
  const match = /^\[?([^\]]+?)\]?:(\d{1,5})$/.exec(address)
  const port = Number(match?.[2])
  if (match === null || port < 1 || port > PORT_MAX)
    return `${address}: allowed is host:port, with a port from 1 to ${PORT_MAX}`
  return { host: match[1]!, port, brokerId: null }
}

async function targetOfImage(): Promise<Target | string> {
  const read = loadRunningConfig(process.env)
  if (!read.ok) return read.lines.join('; ')
  const { config } = read.config.loaded
  const { readinessProblems } = await import('./health-readiness.js')
  const problems = await readinessProblems(config)
  if (problems.length > 0) return problems.join('; ')
  const target = targetOfNode(config.node)
  if (typeof target === 'string') return target
  const endpoint = endpointOf(config.node)!
  const security = await accessOfNode(config, endpoint)
  return { ...target, security, lacksLogin: usesSasl(endpoint.securityProtocol) && security.mechanism === null }
}

/** Chooses the listener to probe: a plaintext one if possible, else one for which the node has its own login. */
function endpointOf({
  brokerListeners,
  controllerListeners,
  interBrokerListenerName,
}: NodeConfig): Endpoint | undefined {
  return (
    brokerListeners.find(({ securityProtocol }) => securityProtocol === 'PLAINTEXT') ??
    brokerListeners.find(({ name }) => name === interBrokerListenerName) ??
    controllerListeners[0]
  )
}

/** The address at which a node is checked from its own machine. */
function targetOfNode(node: NodeConfig): Target | string {
  const endpoint = endpointOf(node)
  if (endpoint === undefined || endpoint.port === 0) return 'no listener has a fixed port'
  const { host, port } = endpoint
  const reachable = host === null ? '127.0.0.1' : (LOOPBACK[host] ?? host)
  return { host: reachable, port, brokerId: node.roles.broker ? node.nodeId : null }
}

/** Probes the node, and returns its problem or null if it is healthy. Rejects with PeerError if it does not respond. */
async function probeNode({ host, port, brokerId, security, lacksLogin }: Target): Promise<string | null> {
  const options = { host, port, clientId: 'ottla-health', connectTimeoutMs: TIMEOUT_MS, requestTimeoutMs: TIMEOUT_MS }
  const clock = createNodeClock()
  const dialer = createDialer({
    network: createNodeNetwork(),
    clock,
    security: () => security ?? { tls: null, mechanism: null },
  })
  const peer = await Peer.connect(dialer, clock, options)
  try {
    const versions = await peer.send(ApiVersions, 0, {})
    if (versions.errorCode !== ErrorCode.NONE) return `${peer.address} responds with error ${versions.errorCode}`
    if (lacksLogin || !versions.apiKeys.some(({ apiKey }) => apiKey === Metadata.key)) return null
    const { brokers } = await peer.send(Metadata, METADATA_VERSION, { topics: [], allowAutoTopicCreation: false })
    if (brokerId === null ? brokers.length > 0 : brokers.some(({ nodeId }) => nodeId === brokerId)) return null
    return `${peer.address} responds, but broker ${brokerId ?? ''} is not in the cluster or is fenced`
  } catch (error) {
    if (security !== undefined) throw error
    return `${(error as Error).message}. If the listener uses TLS or SASL, add --command-config FILE`
  } finally {
    peer.close()
  }
}
