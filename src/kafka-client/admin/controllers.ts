/**
 * Requests to single nodes and to controller listeners. A client often cannot reach a controller listener or log in
 * there, so these functions return null on failure, and each caller has a fallback.
 */

import { ErrorCode } from '#protocol/errors.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import type { RaftEndpoint } from '../../metadata/voters.js'
import { addressText } from '../../runtime/host-addresses.js'
import { type Client, CONTROLLERS_REQUEST } from '../client.js'
import { nullIfFailure } from '../failure.js'
import { RESOURCE_TYPES } from './configs.js'
import { votersOf, type WatchedQuorum } from './quorum.js'

const ALL_INTERFACES = ['', '0.0.0.0', '::']

export interface VoterOptions {
  readonly isController: boolean
  /** Whether controller.quorum.auto.join.enable is set. */
  readonly joinsByItself: boolean
  /** The node's controller listeners that have a concrete host and port. */
  readonly endpoints: readonly RaftEndpoint[]
}

/** Reads a node's controller settings. Returns null if it does not respond or the user may not read them. */
export async function readVoterOptions(
  client: Client,
  quorum: WatchedQuorum,
  node: number,
): Promise<VoterOptions | null> {
  const broker = (await client.metadata([])).brokers.find(({ nodeId }) => nodeId === node)
  const address = broker ?? votersOf(quorum).find(one => one.node === node && one.isRunning)?.endpoints[0]
  const resources = [{ resourceType: RESOURCE_TYPES.broker, resourceName: String(node), configurationKeys: null }]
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

/** Sends a request once to the active controller's own listener. Returns null if there is no response. */
export async function toActiveController<Q extends Fields, R extends Fields>(
  client: Client,
  quorum: WatchedQuorum,
  api: Api<Q, R>,
  request: Encodable<Q>,
): Promise<DecodedFields<R> | null> {
  const address = leaderEndpointOf(quorum)
  return address === undefined ? null : client.toAddress(address, api, request).catch(nullIfFailure)
}

/** Reads the endpoints of all registered controllers, by node id. Returns null if the request fails. */
export async function registeredControllers(client: Client, quorum: WatchedQuorum) {
  const response = await toActiveController(client, quorum, DescribeCluster, CONTROLLERS_REQUEST)
  if (response === null || response.errorCode !== ErrorCode.NONE) return null
  const { name } = leaderEndpointOf(quorum)!
  return new Map(response.brokers.map(({ brokerId, host, port }) => [brokerId, { name, host, port }]))
}

function leaderEndpointOf(quorum: WatchedQuorum): RaftEndpoint | undefined {
  return votersOf(quorum).find(({ node }) => node === quorum.leader)?.endpoints[0]
}

/** Parses an entry of `listeners`. Returns null if it is malformed. */
export function parseEndpoint(text: string): RaftEndpoint | null {
  const [, name, inBrackets, host, port] = /^([\w-]+):\/\/(?:\[([\w:.%]+)\]|([\w.-]*)):(\d{1,5})$/.exec(text) ?? []
  if (name === undefined || Number(port) > 65_535) return null
  return { name: name.toUpperCase(), host: inBrackets ?? host!, port: Number(port) }
}

export function endpointText(endpoint: RaftEndpoint): string {
  return `${endpoint.name}://${addressText(endpoint)}`
}
