/** Checks the addresses that brokers advertise, which clients use for all requests after the first. */

import { X509Certificate } from 'node:crypto'
import type { MetadataResponse } from '#protocol/messages/metadata.js'
import type { ConfigMap } from '../../config/layers.js'
import { isLocal } from '../../kafka-client/address.js'
import { identityOf, isOtherCluster, nameOtherCluster } from '../../kafka-client/cluster-identity.js'
import { addressText } from '../../runtime/host-addresses.js'
import { datesFinding } from './certificate.js'
import type { Visit } from './client.js'
import { brokerOptions } from './configs.js'
import { type BrokerLink, connect } from './connect.js'
import { type Finding, newWarning } from './finding.js'

type Advertised = MetadataResponse['brokers'][number]

export interface VisitedBroker {
  readonly nodeId: number
  /** The connection to the broker, or null if no address leads to it. */
  readonly link: BrokerLink | null
  /** The broker's options, or null if they could not be read. */
  readonly options: ConfigMap | null
  readonly findings: readonly Finding[]
  /** True if nothing answers at the broker's address, so that the broker may be down. */
  readonly isSilent?: boolean
}

/** Maps a connection finding to its advertised-address counterpart. Other findings are reported unchanged. */
const ADDRESS_FAILURES: Partial<Record<Finding['id'], Finding['id']>> = {
  'unknown-host': 'advertised-unknown-host',
  'connection-refused': 'advertised-unreachable',
  unreachable: 'advertised-unreachable',
  'no-response': 'advertised-unreachable',
  'not-kafka': 'advertised-elsewhere',
  'controller-listener': 'advertised-elsewhere',
  'wrong-protocol': 'advertised-elsewhere',
}

export async function visitBroker(broker: Advertised, bootstrap: BrokerLink, visit: Visit): Promise<VisitedBroker> {
  const { nodeId } = broker
  const isBootstrap = addressText(broker) === addressText(bootstrap)
  const link = isBootstrap ? bootstrap : await connect(broker, visit)
  if ('problem' in link) {
    const id = ADDRESS_FAILURES[link.id]
    if (id !== undefined) return misdirected(broker, bootstrap, id, link.problem)
    return { nodeId, link: null, options: null, findings: [{ ...link, problem: `${says(broker)} ${link.problem}` }] }
  }
  const { brokers } = bootstrap.metadata
  const [known, reached] = [identityOf(bootstrap.metadata), identityOf(link.metadata)]
  if (isOtherCluster(known, reached)) {
    const why = `That address leads to another cluster, ${nameOtherCluster(known, reached)}.`
    return misdirected(broker, bootstrap, 'advertised-elsewhere', why)
  }
  const read = await brokerOptions(link, nodeId)
  const twin = brokers.find(other => other.nodeId !== nodeId && addressText(other) === addressText(broker))
  if (read === 'other broker' || (read === 'hidden' && twin !== undefined)) {
    const why = twin === undefined ? 'That address leads to another broker.' : `So does node ${twin.nodeId}.`
    return misdirected(broker, bootstrap, 'advertised-elsewhere', why)
  }
  const options = read === 'hidden' ? null : read
  const certificate = link.certificate && new X509Certificate(link.certificate)
  const dates = certificate && datesFinding(broker, certificate, visit.wallTime(), nodeId)
  const findings = dates === null ? [] : [dates]
  if (isLoopbackOnly(broker, bootstrap)) {
    findings.push(
      newWarning('advertised-loopback', {
        problem: `${says(broker)} That works here, but clients on other machines and in containers reach themselves.`,
        ...remedy(broker, options, addressText({ host: bootstrap.host, port: broker.port })),
      }),
    )
  }
  return { nodeId, link, options, findings }
}

function says(broker: Advertised): string {
  return `Node ${broker.nodeId} sends clients to ${addressText(broker)}.`
}

function isLoopbackOnly(broker: Advertised, bootstrap: BrokerLink): boolean {
  return isLocal(broker) && !isLocal({ host: withoutWildcard(bootstrap.ip) })
}

/** Replaces a wildcard address such as 0.0.0.0 with localhost, which is where a client would connect. */
function withoutWildcard(host: string): string {
  return host === '0.0.0.0' || host === '::' ? 'localhost' : host
}

/** Reports a wrong advertised address, and suggests the bootstrap address if it reaches this broker. */
async function misdirected(
  broker: Advertised,
  bootstrap: BrokerLink,
  id: Finding['id'],
  why: string,
): Promise<VisitedBroker> {
  const { nodeId } = broker
  const read = await brokerOptions(bootstrap, nodeId)
  const options = typeof read === 'string' ? null : read
  const isBootstrap = options !== null || (read === 'hidden' && bootstrap.metadata.brokers.length === 1)
  const working = addressText({ host: withoutWildcard(bootstrap.host), port: bootstrap.port })
  const address = isBootstrap ? working : `<host and port at which clients reach node ${nodeId}>`
  const { fix, settings } = remedy(broker, options, address)
  const isLoopback = isLoopbackOnly(broker, bootstrap)
  const mayBeDown = id === 'advertised-unreachable' && !isBootstrap && !isLoopback
  // The name of a stopped container or pod does not resolve.
  const isSilent = (id === 'advertised-unreachable' || id === 'advertised-unknown-host') && !isBootstrap
  const finding: Finding = {
    id: isLoopback ? 'advertised-loopback' : id,
    severity: 'error',
    problem: `${says(broker)} ${isLoopback ? "That is the client's own machine or container. " : ''}${why}`,
    fix: mayBeDown ? `Check that the broker runs and that its port is open. If so, the address is wrong. ${fix}` : fix,
    settings,
    ...(isSilent && { dependsOn: [`address of ${nodeId}`], asConsequence: why }),
  }
  return { nodeId, link: isBootstrap ? bootstrap : null, options, findings: [finding], isSilent }
}

/** Suggests a new advertised.listeners value, in which the client's listener has `address`. */
function remedy(broker: Advertised, options: ConfigMap | null, address: string) {
  const entriesOf = (name: string): string[] | null => options?.get(name)?.match(/[^\s,]+/g) ?? null
  const nameOf = (entry: string) => entry.split('://')[0]!
  const controllers = entriesOf('controller.listener.names') ?? []
  const isForClients = (entry: string) => !controllers.includes(nameOf(entry))
  const entries = entriesOf('advertised.listeners') ?? entriesOf('listeners')?.filter(isForClients) ?? []
  const candidates = entries.filter(isForClients)
  const own =
    candidates.find(entry => entry.endsWith(`://${addressText(broker)}`)) ??
    candidates.find(entry => candidates.length === 1 || entry.endsWith(`:${broker.port}`))
  const changed = entries.map(entry => (entry === own ? `${nameOf(own)}://${address}` : entry)).join(',')
  const between = options?.get('inter.broker.listener.name') ?? options?.get('security.inter.broker.protocol')
  const caution =
    own !== undefined && nameOf(own) === between
      ? ' Brokers use this listener too: if they cannot reach the new address, add a second listener for it instead.'
      : ''
  return {
    fix: `Set this on node ${broker.nodeId} (in a container: KAFKA_ADVERTISED_LISTENERS), and restart it.${caution}`,
    settings: { 'advertised.listeners': own === undefined ? `<listener>://${address},<other listeners>` : changed },
  }
}
