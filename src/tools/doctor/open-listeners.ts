/** Finds the listeners that let anyone in from the network, in a cluster in which others need authentication. */

import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { groupBy, unique } from '../../base/lists.js'
import { isOpen, needsAuthentication, whyAnonymousIsAllowed } from '../../config/binding/open-listeners.js'
import type { ConfigMap } from '../../config/layers.js'
import { type Endpoint, readEndpoints, readSecurityProtocolMap, usesSasl, usesTls } from '../../config/listeners.js'
import { commaSeparated } from '../../config/values.js'
import { findAcls } from '../../kafka-client/admin/acls.js'
import { Client } from '../../kafka-client/client.js'
import { nullIfFailure } from '../../kafka-client/failure.js'
import { PermissionType } from '../../metadata/acl/acl-codes.js'
import { type Address, addressText, isLoopback } from '../../runtime/host-addresses.js'
import type { Millis } from '../../runtime/ports.js'
import { nodesText } from '../../runtime/text.js'
import { CLIENT_ID, type Visit } from './client.js'
import { resourcesOfNode, valuesOf } from './configs.js'
import { type Finding, newWarning } from './finding.js'

/** A firewall often drops a client's packets to a controller, so the doctor does not wait long for one. */
const CONTROLLER_WAIT_MS: Millis = 1000
/** The ACLs of these principals apply to a client that has not authenticated. */
const ANYONE = ['User:ANONYMOUS', 'User:*']

/** The configs of each node, by its id. */
type Nodes = ReadonlyMap<number, ConfigMap>

interface OpenPort {
  readonly nodeId: number
  readonly options: ConfigMap
  /** What listens there, such as 'Listener INSIDE'. */
  readonly subject: string
  readonly port: number
  readonly fix: string
}

function protocolsOf(options: ConfigMap) {
  const controllerListenerNames = commaSeparated(options.get('controller.listener.names'))
  const map = options.get('listener.security.protocol.map') ?? ''
  // DescribeConfigs does not show the protocol that a controller listener has by default.
  const withDefaults = [...controllerListenerNames.map(name => `${name}:PLAINTEXT`), map].join(',')
  const read = readSecurityProtocolMap({ map: withDefaults, mapIsSet: true, listeners: [], controllerListenerNames })
  return read.ok ? read.value : new Map<string, never>()
}

function listenersOf(options: ConfigMap): readonly Endpoint[] {
  const read = readEndpoints(commaSeparated(options.get('listeners')), protocolsOf(options), false)
  return read.ok ? read.value : []
}

export function hasAuthentication(nodes: Nodes): boolean {
  return [...nodes.values()].some(options => listenersOf(options).some(one => needsAuthentication(options, one)))
}

/**
 * Reads the configs of a controller that is no broker. If it does not tell them, a PLAINTEXT listener is judged by the
 * address at which brokers reach it, and by their configs. Returns null if nothing is known.
 */
export async function controllerOptions(
  { nodeId, ...address }: Address & { readonly nodeId: number },
  broker: ConfigMap,
  { security: own, network, clientId = CLIENT_ID, stepMs }: Visit,
): Promise<ConfigMap | null> {
  const [name = ''] = commaSeparated(broker.get('controller.listener.names'))
  const protocol = protocolsOf(broker).get(name.toUpperCase())
  if (protocol === undefined || (usesTls(protocol) && own.tls === null)) return null

  const security = { tls: usesTls(protocol) ? own.tls : null, mechanism: usesSasl(protocol) ? own.mechanism : null }
  const timeoutMs = Math.min(stepMs, CONTROLLER_WAIT_MS)
  const client = new Client(
    { bootstrap: [address], security, clientId, timeoutMs, ...(network && { network }) },
    () => {},
  )
  const asked = client.toAddress(address, DescribeConfigs, { resources: resourcesOfNode(nodeId) })
  const [result] = (await asked.catch(nullIfFailure).finally(() => client.close()))?.results ?? []
  if (result?.configs.length) return valuesOf(result)
  if (protocol !== 'PLAINTEXT') return null
  return new Map([...broker, ['listeners', `${name}://${addressText(address)}`], ['registry.listener', '']])
}

/** Whether an ACL allows something to clients that have not authenticated. True if the ACLs cannot be read. */
export async function mayAllowAnyone(client: Client): Promise<boolean> {
  const allowing = (principal: string) => findAcls(client, { principal, permissionType: PermissionType.ALLOW })
  const found = await Promise.all(ANYONE.map(principal => allowing(principal).catch(nullIfFailure)))
  return found.some(acls => acls?.length !== 0)
}

function* openPortsOf(nodeId: number, options: ConfigMap): Generator<OpenPort> {
  const listeners = listenersOf(options)
  for (const { name, port, securityProtocol } of listeners.filter(one => isOpen(options, one))) {
    const secure =
      securityProtocol === 'SSL'
        ? `Set listener.name.${name.toLowerCase()}.ssl.client.auth=required`
        : 'Give it SASL_SSL in listener.security.protocol.map'
    const fix = `${secure}, or bind it to localhost in listeners. Until then, let only trusted machines reach the port.`
    yield { nodeId, options, subject: `Listener ${name}`, port, fix }
  }

  // The registry authenticates as the named listener does, or else as the most secure listener for clients.
  const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(options.get('registry.listener') ?? '') ?? []
  const controllers = commaSeparated(options.get('controller.listener.names'))
  const named = options.get('http.login.listener.name')?.toUpperCase()
  const candidates = listeners.filter(({ name }) => (named ? name === named : !controllers.includes(name)))
  if (host === undefined || isLoopback(host) || candidates.length === 0) return
  if (candidates.some(one => needsAuthentication(options, one))) return
  const fix = 'Name a listener with authentication in http.login.listener.name, or bind registry.listener to localhost.'
  yield { nodeId, options, subject: 'The schema registry', port: Number(port), fix }
}

/** Reports each open listener, unless the authorizer denies everything to its clients. */
export async function openListenerFindings(nodes: Nodes, aclsMayAllow: () => Promise<boolean>): Promise<Finding[]> {
  const open = [...nodes].flatMap(([nodeId, options]) => [...openPortsOf(nodeId, options)])
  // Kafka hides super.users, so there the lack of ACLs proves nothing.
  const isUpToAcls = ({ options }: OpenPort) => whyAnonymousIsAllowed(options) === null && options.has('super.users')
  const isDenied = open.some(isUpToAcls) && !(await aclsMayAllow())
  const reported = open.filter(one => !(isDenied && isUpToAcls(one)))
  const groups = groupBy(reported, ({ subject, options }) => `${subject} ${whyAnonymousIsAllowed(options)}`)
  return [...groups.values()].map(same => {
    const { subject, options, fix } = same[0]!
    const where = `${nodesText(same.map(({ nodeId }) => nodeId))} (port ${unique(same.map(({ port }) => port)).join(', ')})`
    const reason = whyAnonymousIsAllowed(options)
    const effect =
      reason === null
        ? `They have the permissions of ${ANYONE.join(' and ')}.`
        : `They can read and delete data, because ${reason}.`
    return newWarning('open-listener', {
      problem: `${subject} of ${where} lets in clients from the network without authentication, although other listeners need it. ${effect}`,
      fix,
    })
  })
}
