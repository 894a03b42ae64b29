import { ErrorCode } from '#protocol/errors.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { Metadata } from '#protocol/messages/metadata.js'
import type { NodeConfig } from '../../config/broker-config.js'
import { type Endpoint, usesSasl } from '../../config/listeners.js'
import { PORT_MAX } from '../../kafka-client/address.js'
import { accessOfNode, readCommandConfig } from '../../kafka-client/dial-security.js'
import { Failure, usage } from '../../kafka-client/failure.js'
import { createDialer, type DialSecurity } from '../../peers/dialer.js'
import { Peer } from '../../peers/peer.js'
import { addressText } from '../../runtime/host-addresses.js'
import { createNodeClock } from '../../runtime/node/clock.js'
import { createNodeNetwork } from '../../runtime/node/network.js'
import { printable } from '../../runtime/text.js'
import type { TargetFlags } from '../connection/target.js'
import { loadRunningConfig } from '../container/image-config.js'
import { errorLine } from '../json-errors.js'
import { complain, say } from '../output.js'

/** The default timeout for connecting and for each request. */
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

export interface HealthFlags extends TargetFlags {
  /** The timeout for connecting and for each request, in ms. */
  readonly timeout?: number
  readonly json?: boolean
}

/**
 * Checks that each node responds and that, as a broker, it is in the Metadata response that clients get. Resolves with
 * the exit status: 0 if all are healthy.
 */
export async function health(address: string | undefined, flags: HealthFlags): Promise<number> {
  let targets: readonly Target[]
  try {
    targets = await chooseTargets(address, flags)
  } catch (error) {
    const { message } = error as Error
    const status = error instanceof Failure ? error.status : 1
    complain([message])
    if (flags.json) process.stdout.write(errorLine(message, status))
    return status
  }

  const nodes = await Promise.all(
    targets.map(async target => ({
      address: addressText(target),
      problem: await probeNode(target, flags.timeout ?? TIMEOUT_MS).catch((error: Error) => error.message),
    })),
  )
  const problems = nodes.flatMap(({ problem }) => problem ?? [])
  if (flags.json) say(printable(JSON.stringify({ ok: problems.length === 0, nodes })))
  return problems.length === 0 ? 0 : complain(problems)
}

/**
 * Returns the nodes that the command line names, or else the node of this container. Variables alone name no node,
 * because a container that has them for other commands must still check itself.
 */
async function chooseTargets(address: string | undefined, flags: HealthFlags): Promise<readonly Target[]> {
  const { bootstrapServer, profile, mskIam } = flags
  if ((address ?? bootstrapServer ?? profile ?? flags.commandConfig ?? mskIam) === undefined)
    return [await targetOfImage()]
  const { resolveServers } = await import('../connection/target.js')
  const { servers, commandConfig } = await resolveServers(address, flags, process.env)
  const targets = servers.split(',').map(parseTarget)
  if (commandConfig === undefined && mskIam === undefined) return targets
  const { security } = await readCommandConfig(commandConfig, mskIam)
  return targets.map(target => ({ ...target, security }))
}

function parseTarget(address: string): Target {
  const match = /^(?:\w+:\/\/)?\[?([^\]]+?)\]?:(\d{1,5})$/.exec(address.trim())
  const port = Number(match?.[2])
  if (match === null || port < 1 || port > PORT_MAX)
    throw usage(`${address}: allowed is host:port, with a port from 1 to ${PORT_MAX}`)
  return { host: match[1]!, port, brokerId: null }
}

/** Returns the address at which this container's node is checked. Rejects if the node has none, or is not ready. */
async function targetOfImage(): Promise<Target> {
  const read = loadRunningConfig(process.env)
  if (!read.ok) throw new Error(read.lines.join('; '))
  const { config } = read.config.loaded
  const { readinessProblems } = await import('./health-readiness.js')
  const problems = await readinessProblems(config)
  if (problems.length > 0) throw new Error(problems.join('; '))

  const { node } = config
  const endpoint = endpointOf(node)
  if (endpoint === undefined || endpoint.port === 0) throw new Error('no listener has a fixed port')
  const host = endpoint.host === null ? '127.0.0.1' : (LOOPBACK[endpoint.host] ?? endpoint.host)
  const security = await accessOfNode(config, endpoint)
  const lacksLogin = usesSasl(endpoint.securityProtocol) && security.mechanism === null
  return { host, port: endpoint.port, brokerId: node.roles.broker ? node.nodeId : null, security, lacksLogin }
}

/** Chooses the listener to probe: a plaintext one if possible, else one for which the node has its own login. */
function endpointOf(node: NodeConfig): Endpoint | undefined {
  const { brokerListeners, controllerListeners, interBrokerListenerName } = node
  return (
    brokerListeners.find(({ securityProtocol }) => securityProtocol === 'PLAINTEXT') ??
    brokerListeners.find(({ name }) => name === interBrokerListenerName) ??
    controllerListeners[0]
  )
}

/** Probes the node, and returns its problem or null if it is healthy. Rejects with PeerError if it does not respond. */
async function probeNode(
  { host, port, brokerId, security, lacksLogin }: Target,
  timeoutMs: number,
): Promise<string | null> {
  const options = { host, port, clientId: 'ottla-health', connectTimeoutMs: timeoutMs, requestTimeoutMs: timeoutMs }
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
