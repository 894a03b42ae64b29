import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { ascending } from '../../base/lists.js'
import { RESOURCE_TYPES } from '../../kafka-client/admin/configs.js'
import { Survey } from '../../kafka-client/admin/survey.js'
import type { Client } from '../../kafka-client/client.js'
import { usage } from '../../kafka-client/failure.js'

export const CLUSTER_NAME_LENGTH_MAX = 64
const NAME_CONFIG = 'console.cluster.name'
/** Line breaks and invisible characters, with which two different names could look alike. */
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u

/** Trims a cluster name from the config or flag `source`. Returns null if it is empty, and throws if it is invalid. */
export function parseClusterName(text: string | null | undefined, source: string): string | null {
  const name = text?.trim() ?? ''
  if ([...name].length > CLUSTER_NAME_LENGTH_MAX) {
    throw usage(`${source}: the name may have at most ${CLUSTER_NAME_LENGTH_MAX} characters`)
  }
  if (INVISIBLE.test(name)) throw usage(`${source}: the name must not contain line breaks or invisible characters`)
  return name || null
}

/** Reads `console.cluster.name` from the lowest broker id that shows a valid one to the user, or returns null. */
export async function readClusterName(client: Client, brokers: readonly number[]): Promise<string | null> {
  const survey = new Survey(client)
  const read = async (broker: number) => {
    const resource = { resourceType: RESOURCE_TYPES.broker, resourceName: String(broker) }
    const resources = [{ ...resource, configurationKeys: [NAME_CONFIG] }]
    const configs = (await survey.ask(broker, DescribeConfigs, { resources }))?.results[0]?.configs
    return parseClusterName(configs?.find(({ name }) => name === NAME_CONFIG)?.value, NAME_CONFIG)
  }
  const names = await Promise.all(ascending(brokers).map(broker => read(broker).catch(() => null)))
  return names.find(name => name !== null) ?? null
}
