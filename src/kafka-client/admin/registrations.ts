/** The nodes that are registered in a cluster, whether they run or not. */

import { ErrorCode } from '#protocol/errors.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { UnregisterBroker } from '#protocol/messages/unregister-broker.js'
import { UnregisterController } from '#protocol/messages/unregister-controller.js'
import { NODE_LOGINS_TAG } from '#protocol/ottla/node-logins-tag.js'
import type { Client } from '../client.js'
import { checked, fallback } from '../failure.js'
import { QUORUM_REQUEST } from './quorum.js'

/** A DescribeCluster request for a broker's report on the logins between nodes. Kafka answers without a report. */
export const BROKER_LOGINS_REQUEST = { includeClusterAuthorizedOperations: false, ...NODE_LOGINS_TAG.request }
/** A DescribeQuorum request for that report of the active controller. */
export const CONTROLLER_LOGINS_REQUEST = { ...QUORUM_REQUEST, ...NODE_LOGINS_TAG.request }

/** Lists the registered brokers. Kafka before 4.0 omits fenced brokers, and before 2.8 the list is empty. */
export async function registeredBrokers(client: Client) {
  const request = { includeClusterAuthorizedOperations: false, includeFencedBrokers: true }
  const read = async () => checked(await client.toAny(DescribeCluster, request), 'the cluster').brokers
  return client.retrying(read).catch(fallback([], ErrorCode.UNSUPPORTED_VERSION))
}

/** Unregisters a broker. Resolves with false if it was not registered, as in a retry after a lost response. */
export async function unregisterBroker(client: Client, brokerId: number): Promise<boolean> {
  const send = async () => checked(await client.toAny(UnregisterBroker, { brokerId }), `node ${brokerId}`)
  return client.retrying(send).then(() => true, fallback(false, ErrorCode.BROKER_ID_NOT_REGISTERED))
}

/** Unregisters a controller. The result is 'unsupported' if the cluster or its metadata.version predates 4.4. */
export async function unregisterController(client: Client, controllerId: number) {
  const send = async () => checked(await client.toAny(UnregisterController, { controllerId }), `node ${controllerId}`)
  return client
    .retrying(send)
    .then(() => 'done' as const, fallback('absent', ErrorCode.CONTROLLER_ID_NOT_REGISTERED))
    .catch(fallback('unsupported', ErrorCode.UNSUPPORTED_VERSION))
}
