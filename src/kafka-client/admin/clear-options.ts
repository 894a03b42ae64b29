/** Deletes the dynamic options of a node that leaves, so that a later node with its id is not cordoned. */
import { ErrorCode } from '#protocol/errors.js'
import { AlterConfigs } from '#protocol/messages/alter-configs.js'
import type { Address } from '../address.js'
import type { Client } from '../client.js'
import { checked, hasCode } from '../failure.js'
import { toActiveController } from './controllers.js'
import { currentQuorum } from './quorum.js'

const BROKER = 4

/** AlterConfigs deletes what it does not name. Only a running node could list its options. */
function clearing(node: number, validateOnly: boolean) {
  return { resources: [{ resourceType: BROKER, resourceName: String(node), configs: [] }], validateOnly }
}

/**
 * Resolves with whether another broker accepts the deletion. Only Ottla does, if the node has options and is cordoned,
 * fenced or unregistered.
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

/** `address`: that of the node, if it runs. Resolves with false if nobody who can be reached accepts the deletion. */
export async function clearOptions(client: Client, node: number, address: Address | undefined): Promise<boolean> {
  if (await clearThroughOther(client, node, false)) return true
  const request = clearing(node, false)
  const own = address && (await client.toAddress(address, AlterConfigs, request).catch(() => null))
  if (own?.responses[0]?.errorCode === ErrorCode.NONE) return true
  const response = await toActiveController(client, await currentQuorum(client), AlterConfigs, request)
  return response?.responses[0]?.errorCode === ErrorCode.NONE
}
