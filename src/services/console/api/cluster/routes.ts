import { ErrorCode } from '#protocol/errors.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { RESOURCE_TYPES } from '../../../../kafka-client/admin/configs.js'
import { readCopyStates } from '../../../../kafka-client/admin/copy-states.js'
import { Survey } from '../../../../kafka-client/admin/survey.js'
import type { Client } from '../../../../kafka-client/client.js'
import { readIdentity } from '../../../../kafka-client/cluster-identity.js'
import { METADATA_VERSION, metadataVersionName } from '../../../../metadata/metadata-version.js'
import { readPackageVersion } from '../../../../runtime/node/package-version.js'
import { traitsOfNode } from '../../expected-cluster.js'
import { type ConsoleContext, type ConsoleRoute, route } from '../../route.js'
import type { ClusterInfo, MirroredTopics, TieringSupport } from './types.js'

const TIERING_CONFIG = 'remote.log.storage.system.enable'

export function clusterRoutes(name: string | null): ConsoleRoute[] {
  // Read the version at the start, because an upgrade may replace the package while the node keeps running.
  const ottlaVersion = readPackageVersion()
  return [
    route('GET', '/api/cluster', async (_request, { client, node }): Promise<ClusterInfo> => {
      if (node === null) return { name, ...(await describeRemoteCluster(client)) }
      const metadataVersion = nameOfLevel(node.parts?.image().features.metadataVersion)
      return { name, id: node.clusterId, traits: traitsOfNode(node), ottlaVersion, metadataVersion }
    }),
    route(
      'GET',
      '/api/cluster/tiering',
      async (_request, context): Promise<TieringSupport> => ({ hasObjectStore: await hasObjectStore(context) }),
    ),
    route('GET', '/api/cluster/mirrored-topics', (_request, { client }) => listMirroredTopics(client)),
  ]
}

async function listMirroredTopics(client: Client): Promise<MirroredTopics> {
  const states = await readCopyStates(client, await client.topics(null))
  return { topics: [...states].flatMap(([topic, { mirror }]) => (mirror === null ? [] : topic)) }
}

async function describeRemoteCluster(client: Client): Promise<Omit<ClusterInfo, 'name'>> {
  const { clusterId, traits = {} } = await readIdentity(client)
  const request = { clientSoftwareName: 'ottla', clientSoftwareVersion: '1' }
  const { finalizedFeatures } = await client.toAny(ApiVersions, request)
  const level = finalizedFeatures.find(({ name }) => name === METADATA_VERSION)?.maxVersionLevel
  return { id: clusterId, traits, ottlaVersion: null, metadataVersion: nameOfLevel(level) }
}

function nameOfLevel(level: number | undefined): string | null {
  return level === undefined ? null : (metadataVersionName(level) ?? `level ${level}`)
}

/** Asks only one broker, because tiered storage needs the same object store on all brokers. */
async function hasObjectStore({ client, node }: ConsoleContext): Promise<boolean | null> {
  if (node?.parts?.broker) return node.parts.broker.tier !== null
  const survey = new Survey(client)
  for (const { nodeId } of (await client.metadata([])).brokers) {
    const broker = { resourceType: RESOURCE_TYPES.broker, resourceName: String(nodeId) }
    const resources = [{ ...broker, configurationKeys: [TIERING_CONFIG] }]
    const result = (await survey.ask(nodeId, DescribeConfigs, { resources }))?.results[0]
    if (result === undefined) continue
    return result.errorCode === ErrorCode.NONE ? result.configs.some(({ value }) => value === 'true') : null
  }
  return null
}
