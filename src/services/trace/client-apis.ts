import type { Api } from '#protocol/schema.js'
import { brokerHandlers } from '../../handlers/broker.js'
import { OWN_CLIENT_ID } from '../../peers/broker-clients.js'

const ONLY_FOR_NODES = /^WriteTxnMarkers$|ShareGroupState/

/** The APIs that clients send to brokers, by name. */
export const CLIENT_APIS: ReadonlyMap<string, Api> = new Map(
  brokerHandlers.filter(({ api }) => !ONLY_FOR_NODES.test(api.name)).map(({ api }) => [api.name, api]),
)

/** The APIs used during connection setup. */
export const OPENING_APIS: ReadonlySet<string> = new Set(['ApiVersions', 'SaslHandshake', 'SaslAuthenticate'])

const FOLLOWER = /^broker-\d+-fetcher-\d+$/
const TRANSACTION_SENDER = /^(markers|verification)-\d+$/
const NODE_LOGIN = 'ottla'
/** From this version on, AddPartitionsToTxn is sent only by brokers. */
const VERIFICATION_FROM = 4

/** Whether another node sent the request. Nodes share the listener with clients, and may run in other processes. */
export function isFromNode({ name }: Api, version: number, clientId: string): boolean {
  if (clientId === OWN_CLIENT_ID || FOLLOWER.test(clientId)) return true
  if (name === 'AddPartitionsToTxn') return version >= VERIFICATION_FROM
  if (name === 'ApiVersions') return TRANSACTION_SENDER.test(clientId)
  return clientId === NODE_LOGIN && OPENING_APIS.has(name)
}
