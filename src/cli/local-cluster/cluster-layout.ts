/** Computes the node ids, ports and options for `ottla cluster --nodes`. Its errors are worded for the user. */

import { isIPv6 } from 'node:net'
import { isWildcard } from '../../config/binding/entries.js'
import { closestName } from '../../config/closest-name.js'
import { isLocal, PORT_MAX } from '../../kafka-client/address.js'
import { usage } from '../../kafka-client/failure.js'
import { parseAddress } from '../../services/http/address.js'
import type { KeepingFlags } from '../node/kept-configs.js'
import { advertisedForWildcard } from '../node/load-config.js'
import type { PlannedPort } from './cluster-ports.js'

/** The flags, as the user wrote them. */
export interface NodesFlags extends ServiceFlags, KeepingFlags {
  readonly nodes?: string
  readonly data?: string
  readonly port?: string
  readonly host?: string
  readonly machines?: string
  readonly http?: string
  readonly clusterId?: string
}

export interface NodesLayout {
  readonly nodes: number
  /** The host on which the nodes listen for clients. An IPv6 address is in brackets. */
  readonly host: string
  /** The first node's port for clients. */
  readonly port: number
  /** The first node's HTTP address. `prefix` is either empty or 'host:'. */
  readonly http: { readonly prefix: string; readonly port: number } | null
  /** The voters and replication factor for a new cluster. An existing cluster keeps those in its nodes.json. */
  readonly shape: ClusterShape
}

/** The cluster's topology, which is fixed at its first start. Only removing nodes can lower `replicas` later. */
export interface ClusterShape {
  /** This machine's position in --machines, counted from 1; 0 for a single-machine cluster. */
  readonly machine: number
  /** The machines whose first nodes are the voters; empty for a cluster on one machine. */
  readonly voterHosts: readonly string[]
  /** The replication factor of new topics. */
  readonly replicas: number
  /**
   * The controller count of a single-machine cluster. It normally follows from `replicas`, so it is stored only after
   * removing nodes has lowered `replicas`.
   */
  readonly controllers?: number
}

/** The number of node ids reserved per machine. A node's controller port is also its client port plus this. */
const BLOCK = 100
export const NODES_MAX = BLOCK - 1
export const VOTERS = 3
/** The HTTP servers of a node listen here, unless their flag names a host. */
const HTTP_HOST = '127.0.0.1'

/** Maps each option that --override must not change to the flag that sets it. */
export const RESERVED = new Map([
  ['node.id', '--nodes'],
  ['broker.id', '--nodes'],
  ['process.roles', '--nodes'],
  ['controller.listener.names', '--nodes'],
  ['controller.quorum.voters', '--machines'],
  ['controller.quorum.bootstrap.servers', '--machines'],
  ['listeners', '--host and --port'],
  ['advertised.listeners', '--host and --port'],
  ['log.dir', '--data'],
  ['log.dirs', '--data'],
  ['metadata.log.dir', '--data'],
])

export function parseLayout(flags: NodesFlags): NodesLayout {
  for (const [name, flag] of RESERVED) {
    if (name in flags.override) throw usage(`--override ${name}: use ${flag}, or properties files without --nodes`)
  }
  if (flags.clusterId !== undefined && !/^[\w.-]+$/.test(flags.clusterId)) {
    throw usage(`--cluster-id '${flags.clusterId}': allowed are letters, digits, dots, dashes and underscores`)
  }
  const nodes = parseNumber('--nodes', flags.nodes ?? '', NODES_MAX)
  const port = parseNumber(
    '--port',
    flags.port ?? '9092',
    PORT_MAX - BLOCK - VOTERS + 1,
    `, because the controllers' ports begin ${BLOCK} higher`,
  )
  const isEverywhere = flags.machines === undefined && Boolean(flags.host) && isWildcard(flags.host!)
  const host = isEverywhere ? flags.host!.replace(/^[0:]+$/, '[::]') : parseHost('--host', flags.host ?? 'localhost')
  const shape =
    flags.machines === undefined
      ? { machine: 0, voterHosts: [], replicas: Math.min(nodes, VOTERS) }
      : shapeOfMachines(flags.machines, flags.host === undefined ? null : host)
  return { nodes, host, port, shape, http: flags.http === undefined ? null : parseHttp(flags.http) }
}

function parseNumber(flag: string, text: string, max: number, reason = ''): number {
  if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= max) return Number(text)
  throw usage(`${flag} '${text}': allowed is a number from 1 to ${max}${reason}`)
}

function parseHost(flag: string, text: string): string {
  const host = text
    .trim()
    .toLowerCase()
    .replace(/^\[(.*)\]$/, '$1')
  if (/^[0.:]*$/.test(host) || !(isIPv6(host) || /^[\w.-]+$/.test(host))) {
    throw usage(`${flag} '${text}': allowed is a name or an address at which others reach a machine, without a port`)
  }
  return isIPv6(host) ? `[${host}]` : host
}

function shapeOfMachines(text: string, host: string | null): ClusterShape {
  const machines = text.split(',').map(machine => parseHost('--machines', machine))
  if (new Set(machines).size < machines.length) throw usage('--machines names a machine twice')
  if (machines.length < VOTERS) {
    throw usage(`--machines: allowed are ${VOTERS} or more, because fewer cannot continue when one fails`)
  }
  if (new Set(machines.map(machine => isLocal({ host: machine.replace(/[[\]]/g, '') }))).size > 1) {
    throw usage('--machines: other machines cannot reach a loopback address')
  }
  if (host === null) throw usage('--machines needs --host, to say which of them this machine is')
  if (!machines.includes(host)) {
    const closest = closestName(host, machines)
    throw usage(`--host ${host} is not in --machines${closest === null ? '' : `; did you mean ${closest}?`}`)
  }
  return { machine: machines.indexOf(host) + 1, voterHosts: machines.slice(0, VOTERS), replicas: VOTERS }
}

function parseHttp(text: string): NodesLayout['http'] {
  const prefix = text.slice(0, text.lastIndexOf(':') + 1)
  return { prefix, port: parseNumber('the port of --http', text.slice(prefix.length), PORT_MAX) }
}

/** Returns the id of the node at position `index` on its machine, counted from 0. */
export function nodeIdOf({ machine }: ClusterShape, index: number): number {
  return machine * BLOCK + index + 1
}

/** Returns the controller count of a single-machine cluster: 3 or 1. Two tolerate no more failures than one. */
export function controllersOf({ replicas, controllers }: ClusterShape): number {
  return controllers ?? (replicas === VOTERS ? VOTERS : 1)
}

/**
 * Returns the addresses of the initial voters by node id. On a single machine, they are on localhost. If the voters
 * change later, nodes use this list only to find the quorum.
 */
function votersOf(shape: ClusterShape, port: number): Map<number, string> {
  const first = port + BLOCK
  if (shape.machine > 0) return new Map(shape.voterHosts.map((host, at) => [(at + 1) * BLOCK + 1, `${host}:${first}`]))
  return new Map(Array.from({ length: controllersOf(shape) }, (_, index) => [index + 1, `localhost:${first + index}`]))
}

/** The options of a node, except its directory. */
export function nodeOptionsOf({ host, port, shape }: NodesLayout, index: number): Record<string, string> {
  const nodeId = nodeIdOf(shape, index)
  const voters = votersOf(shape, port)
  const controller = voters.get(nodeId)
  const client = `CLIENT://${host}:${port + index}`
  const replicas = String(shape.replicas)
  const minIsr = String(Math.max(1, shape.replicas - 1))
  return {
    'node.id': String(nodeId),
    'process.roles': controller === undefined ? 'broker' : 'broker,controller',
    'broker.rack': host,
    'controller.quorum.voters': [...voters].map(([id, address]) => `${id}@${address}`).join(','),
    listeners: controller === undefined ? client : `${client},CONTROLLER://${controller}`,
    'advertised.listeners': `CLIENT://${isWildcard(host) ? advertisedForWildcard(host) : host}:${port + index}`,
    'inter.broker.listener.name': 'CLIENT',
    'controller.listener.names': 'CONTROLLER',
    'listener.security.protocol.map': 'CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'default.replication.factor': replicas,
    'min.insync.replicas': minIsr,
    'offsets.topic.replication.factor': replicas,
    'transaction.state.log.replication.factor': replicas,
    'transaction.state.log.min.isr': minIsr,
  }
}

/** Returns all ports on which the nodes of this machine listen, with the flags that they come from. */
export function portsOfLayout({ nodes, host, port, shape, http }: NodesLayout, flags: NodesFlags): PlannedPort[] {
  const voters = votersOf(shape, port)
  const first = flags.port === undefined ? `the default --port ${port}` : `--port ${port}`
  return Array.from({ length: nodes }, (_, index) => {
    const nodeId = nodeIdOf(shape, index)
    const name = `node-${nodeId}`
    const step = index === 0 ? '' : ', plus 1 for each further node'
    const forClients = { use: `the clients of ${name}`, origin: first + step, setting: '--port' }
    const ports: PlannedPort[] = [{ host: host.replace(/[[\]]/g, ''), port: port + index, ...forClients }]

    const controller = parseAddress(voters.get(nodeId) ?? '', '')
    if (controller !== null) {
      const origin = `${first}, plus ${controller.port - port}`
      ports.push({ ...controller, use: `the controller of ${name}`, origin, setting: '--port' })
    }
    const address = http && parseAddress(`${http.prefix}${http.port}`, HTTP_HOST)
    if (address !== null) {
      const forMetrics = { use: `the metrics of ${name}`, origin: `--http ${flags.http}${step}`, setting: '--http' }
      ports.push({ host: address.host, port: address.port + index, ...forMetrics })
    }
    return [...ports, ...servicePorts(flags, index, name)]
  }).flat()
}

/** The addresses of the first node's schema registry and console. */
export interface ServiceFlags {
  readonly registry?: string
  readonly console?: string
}

/** The registry and console ports rise by this much per node. A step of 1 would make 8080 and 8081 collide. */
const PORT_STEP = 10
const SERVICES = ['registry', 'console'] as const

/** Returns the ports of the registry and the console of the node at `index`, which is called `name`. */
export function servicePorts(flags: ServiceFlags, index: number, name: string): PlannedPort[] {
  return SERVICES.flatMap(flag => {
    const first = parseAddress(flags[flag] ?? '', HTTP_HOST)
    if (first === null || first.port === 0) return []
    const origin = `--${flag} ${flags[flag]}${index === 0 ? '' : `, plus ${PORT_STEP} for each further node`}`
    const port = first.port + index * PORT_STEP
    return { host: first.host, port, use: `the ${flag} of ${name}`, origin, setting: `--${flag}` }
  })
}

/** Returns the --registry and --console arguments for the node at `index`. The node itself validates them. */
export function serviceArguments(flags: ServiceFlags, index: number): string[] {
  const shifted = (port: string): string => (Number(port) === 0 ? port : String(Number(port) + index * PORT_STEP))
  return SERVICES.flatMap(flag => {
    const address = flags[flag]?.replace(/(?<=^|:)\d+$/, shifted)
    return address === undefined ? [] : `--${flag}=${address}`
  })
}
