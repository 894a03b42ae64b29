/** Deletes a removed node's dynamic options, so that a new node with the same id does not inherit a cordon. */
import { ErrorCode } from '#protocol/errors.js'
import { AlterConfigs } from '#protocol/messages/alter-configs.js'
import type { Address } from '../../runtime/host-addresses.js'
import type { Client } from '../client.js'
import { checked, hasCode } from '../failure.js'
import { RESOURCE_TYPES } from './configs.js'
import { toActiveController } from './controllers.js'
import { currentQuorum } from './quorum.js'

/** Builds a request that deletes all options of a node: AlterConfigs deletes every option that it omits. */
function clearing(node: number, validateOnly: boolean) {
  return { resources: [{ resourceType: RESOURCE_TYPES.broker, resourceName: String(node), configs: [] }], validateOnly }
}

/**
 * Asks another broker to delete the node's options, and returns whether it did. Apache Kafka always refuses. Ottla
 * accepts if the node has options and is cordoned, fenced or unregistered.
 */
export function clearThroughOther(client: Client, node: number, validateOnly: boolean): Promise<boolean> {
  return client.retrying(async () => {
    const others = (await client.metadata([])).brokers.filter(({ nodeId }) => nodeId !== node)
    let failure: unknown
    for (const { nodeId } of others) {
      try {
        const [outcome] = (await client.toBroker(nodeId, AlterConfigs, clearing(node, validateOnly))).responses
        return outcome!.errorCode !== ErrorCode.INVALID_REQUEST && Boolean(checked(outcome!, `node ${node}`))
      } catch (error) {
        if (!hasCode(error, ErrorCode.NETWORK_EXCEPTION)) throw error
        failure = error
      }
    }
    if (failure !== undefined) throw failure
    return false
  })
}

/**
 * Deletes the node's options through another broker, the node itself (at `address`) or the active controller. Resolves
 * with false if none of them accepts the request.
 */
export async function clearOptions(client: Client, node: number, address: Address | undefined): Promise<boolean> {
  if (await clearThroughOther(client, node, false)) return true
  const request = clearing(node, false)
  const own = address && (await client.toAddress(address, AlterConfigs, request).catch(() => null))
  if (own?.responses[0]?.errorCode === ErrorCode.NONE) return true
  const response = await toActiveController(client, await currentQuorum(client), AlterConfigs, request)
  return response?.responses[0]?.errorCode === ErrorCode.NONE
}
