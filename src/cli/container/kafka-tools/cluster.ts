/** The tools that ask about the cluster as a whole. */
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { apiOf } from '#protocol/messages/index.js'
import { poll } from '../../../base/retry.js'
import { describeQuorum } from '../../../kafka-client/admin/quorum.js'
import type { Client, ClusterMetadata } from '../../../kafka-client/client.js'
import { checked, Failure, usage } from '../../../kafka-client/failure.js'
import { addressText } from '../../../runtime/host-addresses.js'
import { now } from '../../../runtime/node/real-time.js'
import { printable } from '../../../runtime/text.js'
import { positiveNumber, type Tool, type ToolArguments } from './tool.js'

const ENDPOINT_TYPES = { broker: 1, controller: 2 } as const
const POLL_MS = 250
const WAIT_SECONDS_MAX = 86_400
const LABEL_WIDTH = 24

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
    const software = { clientSoftwareName: 'ottla', clientSoftwareVersion: '1' }
    const { apiKeys } = checked(await client.toBroker(broker.nodeId, ApiVersions, software), title)
    const lines = apiKeys.map(({ apiKey, minVersion, maxVersion }) => {
      const api = apiOf(apiKey)
      const range = minVersion === maxVersion ? minVersion : `${minVersion} to ${maxVersion}`
      const usable = api === undefined ? '' : ` [usable: ${Math.min(maxVersion, api.versions.to)}]`
      return `\t${api?.name ?? 'UNKNOWN'}(${apiKey}): ${range}${usable}`
    })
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

async function clusterIdOf(client: Client, args: ToolArguments): Promise<string> {
  const endpointType = ENDPOINT_TYPES[args.has('bootstrap-controller') ? 'controller' : 'broker']
  const response = await client.toAny(DescribeCluster, { includeClusterAuthorizedOperations: false, endpointType })
  return printable(checked(response, 'the cluster').clusterId)
}

export const kafkaCluster: Tool = {
  options: { 'bootstrap-controller': 'value' },
  shortNames: { b: 'bootstrap-server', C: 'bootstrap-controller', c: 'command-config', config: 'command-config' },
  supported: 'cluster-id',
  instead: 'ottla cluster',
  taskOf: args => {
    args.expectOperands('cluster-id')
    return { run: async client => [`Cluster ID: ${await clusterIdOf(client, args)}`] }
  },
}

export const kafkaMetadataQuorum: Tool = {
  options: { 'bootstrap-controller': 'value', status: 'flag' },
  supported: 'describe --status',
  instead: 'ottla cluster quorum',
  taskOf: args => {
    args.expectOperands('describe')
    if (!args.has('status')) throw usage('expected --status')
    const run = async (client: Client): Promise<string[]> => {
      const { leader, epoch, highWatermark, nodes } = await describeQuorum(client)
      const voters = nodes.filter(({ role }) => role !== 'observer')
      const listOf = (some: typeof nodes): string => `[${some.map(({ node }) => `{"id": ${node}}`).join(', ')}]`
      const status = {
        ClusterId: await clusterIdOf(client, args),
        LeaderId: leader,
        LeaderEpoch: epoch,
        HighWatermark: highWatermark,
        MaxFollowerLag: Math.max(...voters.map(({ lag }) => lag ?? highWatermark + 1)),
        CurrentVoters: listOf(voters),
        CurrentObservers: listOf(nodes.filter(node => !voters.includes(node))),
      }
      return Object.entries(status).map(([label, value]) => `${`${label}:`.padEnd(LABEL_WIDTH)}${value}`)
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
