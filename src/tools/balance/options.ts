/** Reads and changes selected options of topics, of a node, or of the cluster. */

import { ErrorCode } from '#protocol/errors.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { batches } from '../../base/lists.js'
import type { ConfigOperation } from '../../config/alter.js'
import { CONFIG_SOURCES } from '../../config/describe.js'
import type { ConfigMap } from '../../config/layers.js'
import { describeConfigs, RESOURCES_PER_REQUEST } from '../../kafka-client/admin/configs.js'
import type { Client } from '../../kafka-client/client.js'
import { checked, refusal } from '../../kafka-client/failure.js'

/** Kafka's resource type for each scope, and the config source of values that are set directly on it. */
const SCOPES = {
  topic: { resourceType: 2, source: 1 },
  node: { resourceType: 4, source: 2 },
  cluster: { resourceType: 4, source: 3 },
} as const
type Scope = keyof typeof SCOPES

const HIDDEN: readonly number[] = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.TOPIC_AUTHORIZATION_FAILED]

export interface ResourceOptions {
  /** The values in force, wherever they come from. */
  readonly effective: ConfigMap
  /** The dynamic options of the resource itself. */
  readonly own: ConfigMap
  /** The options that nobody has set. */
  readonly defaults: ConfigMap
}

/**
 * Reads the options `keys`. `names` has topic names, one node id, or '' for the cluster. Topics that are gone or
 * forbidden are left out. A request to a node is not retried.
 */
export async function readOptions(client: Client, scope: Scope, names: readonly string[], keys: readonly string[]) {
  const { resourceType, source } = SCOPES[scope]
  const found = new Map<string, ResourceOptions>()
  for await (const result of describeConfigs({ toAny: senderFor(client, scope, names) }, resourceType, names, keys)) {
    if (HIDDEN.includes(result.errorCode)) continue
    const { configs } = checked(result, subjectOf(scope, result.resourceName))
    const mapOf = (some: typeof configs) => new Map(some.map(({ name, value }) => [name, value ?? '']))
    const own = mapOf(configs.filter(({ configSource }) => configSource === source))
    const defaults = mapOf(configs.filter(({ configSource }) => configSource === CONFIG_SOURCES.default))
    found.set(result.resourceName, { effective: mapOf(configs), own, defaults })
  }
  return found
}

/**
 * Reads options and applies `changesOf` to them, until it returns no more changes. Reading again makes a lost response
 * harmless, and waits for Kafka's brokers, which apply a change only after the controller has responded.
 */
export async function settleOptions(
  client: Client,
  scope: Scope,
  names: readonly string[],
  keys: readonly string[],
  changesOf: (own: ConfigMap, name: string) => readonly ConfigOperation[],
): Promise<void> {
  const { resourceType } = SCOPES[scope]
  for (let open of batches(names, RESOURCES_PER_REQUEST)) {
    const retry = client.retry()
    for (let attempts = 0; open.length > 0; attempts++) {
      const resources = [...(await readOptions(client, scope, open, keys))]
        .map(([resourceName, { own }]) => ({ resourceType, resourceName, configs: changesOf(own, resourceName) }))
        .filter(({ configs }) => configs.length > 0)
      open = resources.map(({ resourceName }) => resourceName)
      if (open.length === 0) break
      const send = senderFor(client, scope, open)
      const { responses } = await send(IncrementalAlterConfigs, { resources, validateOnly: false })
      const failed = responses.find(({ errorCode }) => errorCode !== ErrorCode.NONE)
      if (failed === undefined && attempts < 2) continue
      const late = { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage: 'The change has not taken effect' }
      await retry.backOff(refusal(failed ?? late, subjectOf(scope, failed?.resourceName ?? open[0]!)))
    }
  }
}

/** Routes requests about a node to that node, which alone knows its options, and all others to any broker. */
function senderFor(client: Client, scope: Scope, [name]: readonly string[]): Client['toAny'] {
  return (api, request) => (scope === 'node' ? client.toBroker(Number(name), api, request) : client.toAny(api, request))
}

function subjectOf(scope: Scope, name: string): string {
  return `the configs of ${{ topic: `topic '${name}'`, node: `node ${name}`, cluster: 'the cluster' }[scope]}`
}
