/** Connects as a client does, step by step, and explains the step that fails. */

import { Metadata } from '#protocol/messages/metadata.js'
import { FOUNDING_TAG } from '#protocol/ottla/founding-tag.js'
import type { ClusterMetadata } from '../../kafka-client/client.js'
import { SaslConnection } from '../../peers/sasl-connection.js'
import { UnsupportedVersionError, VersionedPeer } from '../../peers/versioned-peer.js'
import { type Address, addressText } from '../../runtime/host-addresses.js'
import { createNodeClock } from '../../runtime/node/clock.js'
import { createNodeNetwork } from '../../runtime/node/network.js'
import { withTimeout } from '../../runtime/node/real-time.js'
import type { Connection, Network } from '../../runtime/ports.js'
import { abridged } from '../../runtime/text.js'
import { CLIENT_ID, type Visit } from './client.js'
import { type Finding, newError } from './finding.js'
import { codeOf, explainFailure, type FailedStep } from './handshake.js'
import type { Resolved } from './probe.js'

export interface BrokerLink extends Resolved {
  readonly peer: VersionedPeer
  /** The broker's Metadata response, without topics. */
  readonly metadata: ClusterMetadata
  /** The broker's certificate in DER, or null without TLS. */
  readonly certificate: Buffer | null
}

/** The first Metadata version that can disable automatic topic creation. */
export const METADATA_VERSION_MIN = 4
const IPS_MAX = 8

export async function connect(address: Address, visit: Visit): Promise<BrokerLink | Finding> {
  const { host, port } = address
  let ips: readonly string[]
  try {
    ips = (await withTimeout(visit.stepMs, visit.resolve(host))).slice(0, IPS_MAX)
  } catch (error) {
    return unknownHost(address, error as Error)
  }
  visit.signal.throwIfAborted()
  const network = visit.network ?? createNodeNetwork()
  // Try all IP addresses, as clients do: a name often has an IPv6 address at which nothing listens.
  const attempts = ips.map(async ip => ({
    ip,
    connection: closedAtEnd(await network.connect({ host: ip, port, timeoutMs: visit.stepMs }), visit),
  }))
  return Promise.any(attempts).then(
    ({ ip, connection }) => logIn({ host, port, ip }, connection, network, visit),
    ({ errors }: AggregateError) => notConnected(address, ips, errors.map(codeOf)),
  )
}

/** A handler for `catch` that turns the lack of an API, or of its version, into null. */
export function nullIfUnsupported(error: unknown): null {
  if (error instanceof UnsupportedVersionError) return null
  throw error
}

function closedAtEnd(connection: Connection, { signal }: Visit): Connection {
  if (signal.aborted) connection.destroy()
  else signal.addEventListener('abort', () => connection.destroy())
  return connection
}

async function logIn(
  target: Resolved,
  plain: Connection,
  network: Network,
  visit: Visit,
): Promise<BrokerLink | Finding> {
  const { tls, mechanism } = visit.security
  const timeoutMs = visit.stepMs
  const clock = createNodeClock()
  let connection = plain
  let stage: FailedStep['stage'] = 'tls'
  try {
    if (tls !== null) connection = closedAtEnd(await tls.connect(plain, target.host, timeoutMs), visit)
    const certificate = connection.peerCertificate?.() ?? null
    stage = 'login'
    if (mechanism !== null)
      connection = await SaslConnection.open(connection, { mechanism, host: target.host, clock, timeoutMs })
    stage = 'versions'
    const { clientId = CLIENT_ID } = visit
    const options = { ...target, clientId, connectTimeoutMs: timeoutMs, requestTimeoutMs: timeoutMs }
    const peer = await VersionedPeer.connect({ ...network, connect: async () => connection }, clock, options)
    stage = 'metadata'
    const request = { topics: [], allowAutoTopicCreation: false, ...FOUNDING_TAG.request }
    const metadata = await peer.send(Metadata, METADATA_VERSION_MIN, request)
    return { ...target, peer, metadata, certificate }
  } catch (error) {
    connection.destroy()
    visit.signal.throwIfAborted()
    if (error instanceof UnsupportedVersionError) return controllerListener(target)
    return explainFailure(target, visit, { stage, error: error as Error })
  }
}

function unknownHost({ host, port }: Address, error: Error): Finding {
  return newError('unknown-host', {
    problem: `The name ${host} does not resolve on this machine (${codeOf(error) || error.message}).`,
    fix: 'Check its spelling and DNS. The name of a container works only inside its network. Set in the client:',
    settings: { 'bootstrap.servers': `<name or IP address of the broker's machine>:${port}` },
  })
}

function notConnected(address: Address, ips: readonly string[], codes: readonly string[]): Finding {
  const { host, port } = address
  const at = `${addressText(address)}${ips.includes(host) ? '' : ` (${abridged(ips)})`}`
  if (codes.includes('ECONNREFUSED')) {
    return newError('connection-refused', {
      problem: `Nothing listens at ${at}.`,
      fix:
        `Start the broker. A container must publish the port (-p 127.0.0.1:${port}:${port} for clients on its ` +
        'host), and inside a container, localhost is that container. Without --host, Ottla listens only on the ' +
        'loopback of its own machine. If the broker listens on another port or interface, use that, or set on the broker:',
      settings: { listeners: `<listener>://${addressText(address)},<other listeners>` },
    })
  }
  return newError('unreachable', {
    problem: `${at} cannot be reached (${codes.find(code => code !== '') ?? 'timeout'}).`,
    fix: `Allow TCP port ${port} in the firewalls. If the address belongs to another network, set in the client:`,
    settings: { 'bootstrap.servers': `<address that this machine reaches>:${port}` },
  })
}

function controllerListener(address: Address): Finding {
  const at = addressText(address)
  return newError('controller-listener', {
    problem: `${at} is the listener of a controller, which does not serve clients.`,
    fix: 'Take the port of a listener that is not in controller.listener.names, and set in the client:',
    settings: { 'bootstrap.servers': at.replace(/\d+$/, '<port>') },
  })
}
