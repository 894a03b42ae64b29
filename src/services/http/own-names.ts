/** The host names by which a node and its machine are known. */
import { X509Certificate } from 'node:crypto'
import type { Broker } from '../../broker/create-broker.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { usesTls } from '../../config/listeners.js'
import { MachineNames } from '../../runtime/node/machine-names.js'
import { type AllowedHosts, hostNameOf, parseAllowedHosts } from './allowed-hosts.js'

/** Returns the names that the HTTP servers of a node answer to. Throws if `http.allowed.hosts` is invalid. */
export function allowedHostsOf(config: BrokerConfig, broker: () => Broker | null): AllowedHosts {
  const machine = new MachineNames()
  return {
    patterns: parseAllowedHosts(config.get('http.allowed.hosts'), 'http.allowed.hosts'),
    setting: 'the broker config http.allowed.hosts (KAFKA_HTTP_ALLOWED_HOSTS in the image)',
    isOwn: name => hostsOfNode(config, broker()).includes(name) || isCertified(name, broker()) || machine.has(name),
  }
}

function hostsOfNode(config: BrokerConfig, broker: Broker | null): string[] {
  const { node } = broker?.parts?.config() ?? config
  const addresses = [
    ...node.listeners,
    ...node.advertisedListeners,
    ...node.advertisedControllerListeners,
    ...node.quorumVoters,
    ...node.quorumBootstrapServers,
    ...(broker?.listeners ?? []),
  ]
  const hosts = addresses.map(({ host }) => hostNameOf(host ?? ''))
  // Within its namespace, a Kubernetes pod is also reached as POD.SERVICE.
  return [...hosts, ...hosts.flatMap(host => /^[^.]+\.[^.]+(?=\.[^.]+\.svc(\.|$))/.exec(host)?.[0] ?? [])]
}

function isCertified(name: string, broker: Broker | null): boolean {
  const tls = broker?.isServing ? broker.parts!.security.tls : null
  if (tls === null || !/^\w[\w.-]*$/.test(name)) return false
  const { listeners } = broker!.parts!.config().node
  return listeners
    .filter(({ securityProtocol }) => usesTls(securityProtocol))
    .flatMap(listener => tls.settings(listener.name, 'server').identities)
    .some(({ chain }) => new X509Certificate(chain).checkHost(name) !== undefined)
}
