/**
 * What only a node itself or a controller listener knows. Controller listeners are often out of a client's reach, or
 * need other credentials, so each caller has a way to do without them.
 */
import { ErrorCode } from '#protocol/errors.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import type { Api, Decoded, Encodable, Fields } from '#protocol/schema.js'
import type { RaftEndpoint } from '../../metadata/voters.js'
import { addressText } from '../address.js'
import type { Client } from '../client.js'
import { Failure } from '../failure.js'
import { votersOf, type WatchedQuorum } from './quorum.js'

const BROKER = 4
const CONTROLLER_ENDPOINTS = 2
const ALL_INTERFACES = ['', '0.0.0.0', '::']

export interface ControllerRole {
  readonly isController: boolean
  /** controller.quorum.auto.join.enable */
  readonly joinsByItself: boolean
  /** The controller listeners that other nodes can be told. */
  readonly endpoints: readonly RaftEndpoint[]
}

/** Null unless the node is a broker or voter that responds, and this user may read its options. */
export async function readControllerRole(
  client: Client,
  quorum: WatchedQuorum,
  node: number,
): Promise<ControllerRole | null> {
  const broker = (await client.metadata([])).brokers.find(({ nodeId }) => nodeId === node)
  const address = broker ?? votersOf(quorum).find(one => one.node === node && one.isRunning)?.endpoints[0]
  const resources = [{ resourceType: BROKER, resourceName: String(node), configurationKeys: null }]
  const response = address && (await client.toAddress(address, DescribeConfigs, { resources }).catch(nullIfFailure))
  if (response?.results[0]?.errorCode !== ErrorCode.NONE) return null
  const entries = response.results[0].configs
  const listOf = (option: string) =>
    (entries.find(({ name }) => name === option)?.value ?? '').split(',').map(text => text.trim())
  const listeners = [...listOf('advertised.listeners'), ...listOf('listeners')].flatMap(
    text => parseEndpoint(text) ?? [],
  )
  const endpoints = listOf('controller.listener.names').flatMap(wanted => {
    const endpoint = listeners.find(({ name }) => name === wanted.toUpperCase())
    return endpoint === undefined || ALL_INTERFACES.includes(endpoint.host) || endpoint.port === 0 ? [] : [endpoint]
  })
  const isController = listOf('process.roles').includes('controller')
  return { isController, joinsByItself: listOf('controller.quorum.auto.join.enable')[0] === 'true', endpoints }
}

/** One attempt at the controller listener of the leader. Null if the request fails on its way. */
export async function toActiveController<Q extends Fields, R extends Fields>(
  client: Client,
  quorum: WatchedQuorum,
  api: Api<Q, R>,
  request: Encodable<Q>,
): Promise<Decoded<R> | null> {
  const address = leaderEndpointOf(quorum)
  return address === undefined ? null : client.toAddress(address, api, request).catch(nullIfFailure)
}

/** The registered controllers, each with its endpoint of the leader's listener. Null if the leader does not tell. */
export async function registeredControllers(client: Client, quorum: WatchedQuorum) {
  const request = { includeClusterAuthorizedOperations: false, endpointType: CONTROLLER_ENDPOINTS }
  const response = await toActiveController(client, quorum, DescribeCluster, {
    ...request,
    includeFencedBrokers: false,
  })
  if (response === null || response.errorCode !== ErrorCode.NONE) return null
  const { name } = leaderEndpointOf(quorum)!
  return new Map(response.brokers.map(({ brokerId, host, port }) => [brokerId, { name, host, port }]))
}

function leaderEndpointOf(quorum: WatchedQuorum): RaftEndpoint | undefined {
  return votersOf(quorum).find(({ node }) => node === quorum.leader)?.endpoints[0]
}

/** Parses an entry of `listeners`; null if it is none. */
export function parseEndpoint(text: string): RaftEndpoint | null {
  const [, name, inBrackets, host, port] = /^([\w-]+):\/\/(?:\[([\w:.%]+)\]|([\w.-]*)):(\d{1,5})$/.exec(text) ?? []
  if (name === undefined || Number(port) > 65535) return null
  return { name: name.toUpperCase(), host: inBrackets ?? host!, port: Number(port) }
}

export function endpointText(endpoint: RaftEndpoint): string {
  return `${endpoint.name}://${addressText(endpoint)}`
}

function nullIfFailure(error: unknown): null {
  if (error instanceof Failure) return null
  throw error
}
