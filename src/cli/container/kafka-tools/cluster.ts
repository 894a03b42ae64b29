/** The tools that ask about the cluster as a whole. */
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { APIS, apiOf } from '#protocol/messages/index.js'
import { sortedBy } from '../../../base/lists.js'
import { poll } from '../../../base/retry.js'
import { moving } from '../../../kafka-client/admin/reassignments.js'
import { type Client, type ClusterMetadata, VERSIONS_REQUEST } from '../../../kafka-client/client.js'
import { checked, Failure, usage } from '../../../kafka-client/failure.js'
import { METADATA_VERSION, metadataVersionName } from '../../../metadata/metadata-version.js'
import { addressText } from '../../../runtime/host-addresses.js'
import { now } from '../../../runtime/node/real-time.js'
import { printable } from '../../../runtime/text.js'
import { aligned, positiveNumber, type Tool, type ToolArguments } from './tool.js'

const ENDPOINT_TYPES = { broker: 1, controller: 2 } as const
const POLL_MS = 250
const WAIT_SECONDS_MAX = 86_400

export const kafkaBrokerApiVersions: Tool = {
  options: {},
  supported: '--bootstrap-server and --command-config',
  instead: 'ottla cluster describe',
  taskOf: args => {
    args.expectOperands()
    const run = async (client: Client): Promise<string[]> => {
      const brokers = await untilBrokers(client, 1, now() + client.timeoutMs)
      return Promise.all(brokers.map(broker => versionsOf(client, broker)))
    }
    // Do not wait for a broker to start: Kafka's tool also fails at once if no broker listens.
    return { waitMs: 0, run }
  },
}

/** Formats a broker's API versions. As in Kafka, an unreachable broker gives an ERROR line instead of a failure. */
async function versionsOf(client: Client, broker: ClusterMetadata['brokers'][number]): Promise<string> {
  const title = printable(`${addressText(broker)} (id: ${broker.nodeId} rack: ${broker.rack} isFenced: false)`)
  try {
    const { apiKeys } = checked(await client.toBroker(broker.nodeId, ApiVersions, VERSIONS_REQUEST), title)
    const served = apiKeys.map(({ apiKey, minVersion, maxVersion }) => {
      const api = apiOf(apiKey)
      const range = minVersion === maxVersion ? minVersion : `${minVersion} to ${maxVersion}`
      const usable = api === undefined ? '' : ` [usable: ${Math.min(maxVersion, api.versions.to)}]`
      return [apiKey, `${range}${usable}`] as const
    })
    const expected = APIS.filter(({ listeners }) => listeners.includes('broker'))
    const texts = new Map([...expected.map(({ key }) => [key, 'UNSUPPORTED'] as const), ...served])
    const lines = sortedBy([...texts], ([key]) => key).map(
      ([key, text]) => `\t${apiOf(key)?.name ?? 'UNKNOWN'}(${key}): ${text}`,
    )
    return `${title} -> (\n${lines.join(',\n')}\n)`
  } catch (error) {
    return `${title} -> ERROR: ${printable((error as Error).message)}`
  }
}

async function untilBrokers(client: Client, count: number, deadline: number): Promise<ClusterMetadata['brokers']> {
  let brokers: ClusterMetadata['brokers'] = []
  const areEnough = async () => {
    brokers = (await client.metadata([])).brokers
    return brokers.length >= count
  }
  if (await poll(deadline - now(), POLL_MS, areEnough)) return brokers
  throw new Failure(`expected ${count} brokers, but the cluster has ${brokers.length}`)
}

/** Describes the brokers, or with --bootstrap-controller the controllers. */
export async function describeCluster(client: Client, args: ToolArguments) {
  const request = {
    includeClusterAuthorizedOperations: false,
    endpointType: ENDPOINT_TYPES[args.has('bootstrap-controller') ? 'controller' : 'broker'],
    includeFencedBrokers: args.has('include-fenced-brokers'),
  }
  return client.retrying(async () => checked(await client.toAny(DescribeCluster, request), 'the cluster'))
}

export const kafkaCluster: Tool = {
  options: { flags: ['include-fenced-brokers'], values: ['bootstrap-controller'] },
  shortNames: { b: 'bootstrap-server', C: 'bootstrap-controller', c: 'command-config', config: 'command-config' },
  supported: 'cluster-id and list-endpoints',
  instead: 'ottla cluster',
  taskOf: args => {
    const lists = args.operands[0] === 'list-endpoints'
    args.expectOperands(lists ? 'list-endpoints' : 'cluster-id')
    const isController = args.has('bootstrap-controller')
    if (args.has('include-fenced-brokers') && (isController || !lists)) {
      throw usage('--include-fenced-brokers needs list-endpoints and --bootstrap-server')
    }
    const run = async (client: Client): Promise<string[]> => {
      const { clusterId, brokers } = await describeCluster(client, args)
      if (!lists) return [`Cluster ID: ${printable(clusterId)}`]
      const titles = ['ID', 'HOST', 'PORT', 'RACK', ...(isController ? [] : ['STATE']), 'ENDPOINT_TYPE']
      const rows = sortedBy(brokers, ({ brokerId }) => brokerId).map(({ brokerId, host, port, rack, isFenced }) => {
        const kind = isController ? ['controller'] : [isFenced ? 'fenced' : 'unfenced', 'broker']
        return [brokerId, host, port, String(rack), ...kind]
      })
      const rackWidth = brokers.some(({ rack }) => rack !== null) ? 0 : 10
      return aligned([titles, ...rows], [10, 0, 10, rackWidth, ...(isController ? [] : [10]), 15])
    }
    return { run }
  },
}

export const kafkaFeatures: Tool = {
  options: { values: ['bootstrap-controller'] },
  supported: 'describe',
  instead: 'ottla features',
  taskOf: args => {
    args.expectOperands('describe')
    const run = async (client: Client): Promise<string[]> => {
      const response = checked(await client.toAny(ApiVersions, VERSIONS_REQUEST), 'features')
      const levels = new Map(response.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]))
      const epoch = response.finalizedFeaturesEpoch < 0 ? '-' : response.finalizedFeaturesEpoch
      return sortedBy(response.supportedFeatures, ({ name }) => name).map(({ name, minVersion, maxVersion }) => {
        const [min, max, finalized] = [minVersion, maxVersion, levels.get(name) ?? 0].map(level =>
          (name === METADATA_VERSION ? (metadataVersionName(level) ?? `UNKNOWN ${level}`) : `${level}`).padEnd(15),
        )
        const supported = `SupportedMinVersion: ${min}  SupportedMaxVersion: ${max}`
        return printable(
          `Feature: ${name.padEnd(40)}  ${supported}  FinalizedVersionLevel: ${finalized}  Epoch: ${epoch}`,
        )
      })
    }
    return { run }
  },
}

export const kafkaReassignPartitions: Tool = {
  options: { flags: ['list'], values: ['bootstrap-controller'] },
  supported: '--list',
  instead: 'ottla cluster',
  taskOf: args => {
    args.expectOperands()
    args.action('list')
    const run = async (client: Client): Promise<string[]> => {
      const lines = (await moving(client)).map(({ topic, partition, replicas, adding, removing }) => {
        const lists = Object.entries({ replicas, adding, removing }).filter(([, ids]) => ids.length > 0)
        return printable(`${topic}-${partition}: ${lists.map(([label, ids]) => `${label}: ${ids}.`).join(' ')}`)
      })
      return lines.length === 0 ? ['No partition reassignments found.'] : ['Current partition reassignments:', ...lines]
    }
    return { run }
  },
}

/** A script of Confluent's images. `cub kafka-ready BROKERS SECONDS` waits until the cluster has that many brokers. */
export const cub: Tool = {
  options: {},
  shortNames: {
    b: 'bootstrap-server',
    bootstrap_broker_list: 'bootstrap-server',
    c: 'command-config',
    config: 'command-config',
  },
  supported: 'kafka-ready -b HOST:PORT BROKERS SECONDS',
  instead: 'ottla health',
  taskOf: args => {
    const [, brokers = '', seconds = ''] = args.operands
    args.expectOperands('kafka-ready', brokers, seconds)
    const count = positiveNumber('the number of brokers', brokers)
    return {
      waitMs: positiveNumber('the timeout', seconds, WAIT_SECONDS_MAX) * 1000,
      run: (client, deadline) => untilBrokers(client, count, deadline).then(() => []),
    }
  },
}
