/**
 * Emulates Kafka's scripts in the container image. It supports only what the health checks, init containers and entry
 * points of Compose files use (docs/operate/docker.md). As with the real scripts, any failure exits with status 1.
 */
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { steadily } from '../../../base/back-off.js'
import { Deadline, Retry } from '../../../base/retry.js'
import { type Client, VERSIONS_REQUEST } from '../../../kafka-client/client.js'
import { Failure, Status, usage } from '../../../kafka-client/failure.js'
import { METADATA_VERSION_MAX, metadataVersionName } from '../../../metadata/metadata-version.js'
import { now } from '../../../runtime/node/real-time.js'
import { runSession, type SessionOptions } from '../../admin/session.js'
import { type Stdio, Terminal } from '../../admin/terminal.js'
import { kafkaAcls } from './acls.js'
import { cub, kafkaBrokerApiVersions, kafkaCluster, kafkaFeatures, kafkaReassignPartitions } from './cluster.js'
import { kafkaConfigs } from './configs.js'
import { kafkaConsumerGroups } from './groups.js'
import { kafkaServerStart, kafkaStorage } from './node.js'
import { kafkaGetOffsets } from './offsets.js'
import { kafkaMetadataQuorum } from './quorum.js'
import { type LocalTask, printing, type Tool, ToolArguments, type ToolTask } from './tool.js'
import { kafkaTopics } from './topics.js'

/** `default.api.timeout.ms` of Kafka's admin client. */
const TIMEOUT_MS = 60_000
const RETRY_MS = 250

/**
 * Maps each Kafka script name to our emulation of it or, if there is none, to the Ottla command to suggest instead.
 * docker/add-programs creates a link for each name.
 */
const SCRIPTS = new Map<string, Tool | string>([
  ['cub', cub],
  ['kafka-acls', kafkaAcls],
  ['kafka-broker-api-versions', kafkaBrokerApiVersions],
  ['kafka-cluster', kafkaCluster],
  ['kafka-configs', kafkaConfigs],
  ['kafka-console-consumer', 'ottla consume'],
  ['kafka-console-producer', 'ottla produce'],
  ['kafka-consumer-groups', kafkaConsumerGroups],
  ['kafka-features', kafkaFeatures],
  ['kafka-get-offsets', kafkaGetOffsets],
  ['kafka-leader-election', 'ottla cluster'],
  ['kafka-metadata-quorum', kafkaMetadataQuorum],
  ['kafka-reassign-partitions', kafkaReassignPartitions],
  ['kafka-server-start', kafkaServerStart],
  ['kafka-storage', kafkaStorage],
  ['kafka-topics', kafkaTopics],
])

/** Runs the script with this name. Resolves with the exit status. */
export async function runTool(name: string, words: readonly string[], stdio: Stdio): Promise<number> {
  const refuse = (text: string): number => {
    new Terminal(stdio).note(`${name}: ${text}`)
    return Status.FAILED
  }
  const tool = SCRIPTS.get(name) ?? 'ottla'
  if (typeof tool === 'string') return refuse(`this image does not have Kafka's tool. See \`${tool} --help\`.`)
  let request: ReturnType<typeof requestOf>
  try {
    request = requestOf(tool, words)
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    const help = `In this image it supports only ${tool.supported}. For more, see \`${tool.instead} --help\`.`
    return refuse(`${error.message}. ${help}`)
  }
  if (typeof request === 'function') return request(new Terminal(stdio))
  const { task, options, isToControllers } = request
  const status = await runSession(stdio, {}, options, async ({ client, terminal }) => {
    const deadline = now() + (task.waitMs ?? TIMEOUT_MS)
    await untilReachable(client, deadline)
    const lines = await task.run(isToControllers ? client.ofControllers() : client, deadline, terminal)
    await terminal.write(lines.map(line => `${line}\n`).join(''))
  })
  return status === Status.OK ? Status.OK : Status.FAILED
}

interface ClusterRequest {
  readonly task: ToolTask
  readonly options: SessionOptions
  readonly isToControllers: boolean
}

function requestOf(tool: Tool, words: readonly string[]): ClusterRequest | LocalTask {
  const flags = ['version', ...(tool.options.flags ?? [])]
  const values = ['bootstrap-server', 'command-config', ...(tool.options.values ?? [])]
  const args = new ToolArguments(words, { ...tool.options, flags, values }, tool.shortNames ?? {})
  // Print the version of Kafka whose tools these are.
  if (args.has('version')) return printing(metadataVersionName(METADATA_VERSION_MAX)!.replace(/-.*/, '.0'))
  const task = tool.taskOf(args)
  if (typeof task === 'function') return task
  const [bootstrapServer, second] = [...args.all('bootstrap-server'), ...args.all('bootstrap-controller')]
  if (second !== undefined) throw usage('expected only one list of bootstrap servers')
  const commandConfig = args.one('command-config')
  if (bootstrapServer === undefined && commandConfig === undefined) throw usage('--bootstrap-server is missing')
  const options = { bootstrapServer, commandConfig, timeout: task.waitMs || TIMEOUT_MS }
  return { task, options, isToControllers: args.has('bootstrap-controller') }
}

/** Waits until a broker responds. Kafka's tools do the same, and init containers rely on that. */
async function untilReachable(client: Client, deadline: number): Promise<void> {
  const isTemporary = (error: unknown) => error instanceof Failure && error.status === Status.UNREACHABLE
  const retry = new Retry(new Deadline(deadline - now()), { backOff: steadily(RETRY_MS), isTemporary })
  await retry.run(() => client.toAny(ApiVersions, VERSIONS_REQUEST))
}
