import { toStartError } from '../base/errors.js'
import type { Logger } from '../runtime/logger.js'
import { whileAlive } from '../runtime/node/real-next-tick.js'
import { Cluster } from './cluster.js'
import { CONTROL_ARGUMENTS, type ControlOptions, type ServerUrls } from './control-options.js'
import type { TestControls } from './controls/control-types.js'
import type { PartitionControls } from './controls/faults/fault-types.js'
import type { ContentWith, SchemaDefinitions } from './controls/schemas/schema-types.js'
import { seedOfArguments } from './controls/seed/seed.js'
import type { ConsoleLogger } from './logger-of.js'
import type { BrokerOptions } from './option-texts.js'
import type { Roles } from './roles.js'
import { type EmbeddedTls, SECURITY_ARGUMENTS, type SecurityOptions } from './security-options.js'
import { warnOfUnknownArguments } from './warnings.js'

export interface StartClusterOptions extends SecurityOptions, ControlOptions {
  /**
   * The number of nodes, each a broker and a controller, with the ids 1, 2, 3 … By default 3, or the number of nodes in
   * `dataDirectory`.
   */
  readonly brokers?: number
  /** Whether the voters are configured in `controller.quorum.voters` and cannot change. By default they are dynamic. */
  readonly hasStaticVoters?: boolean
  /**
   * The directory of the data, with a folder for each node. `close` keeps it, and a later cluster continues with all of
   * its nodes. The controllers need their previous ports for that. By default a temporary directory, which `close`
   * deletes.
   */
  readonly dataDirectory?: string
  /** Options of server.properties for all nodes, for example `{ 'num.partitions': 3 }`. */
  readonly options?: BrokerOptions
  /** Options of single nodes. They override `options`. */
  readonly nodeOptions?: (nodeId: number) => BrokerOptions
  /** `console`, or a logger with pino's methods. By default nothing is logged. */
  readonly logger?: Logger | ConsoleLogger
  /**
   * Whether the cluster keeps the process running until it is closed. True by default, except in a test runner,
   * where a forgotten `close` would keep the run from ending.
   */
  readonly keepAlive?: boolean
}

export interface AddNodeOptions {
  /** `process.roles`; 'broker' by default. */
  readonly roles?: Roles
  /** Options of server.properties. They override those of the cluster, and are not stored in its `dataDirectory`. */
  readonly options?: BrokerOptions
}

const CLUSTER_ARGUMENTS: Readonly<Record<keyof StartClusterOptions, true>> = {
  ...SECURITY_ARGUMENTS,
  ...CONTROL_ARGUMENTS,
  brokers: true,
  hasStaticVoters: true,
  dataDirectory: true,
  options: true,
  nodeOptions: true,
  logger: true,
  keepAlive: true,
}

/** A node of a cluster in this process. */
export interface ClusterNode extends ServerUrls {
  readonly nodeId: number
  /** 'host:port' of the listener for clients, also after a restart; '' for a node that is only a controller. */
  readonly bootstrapServers: string
  /** 'host:port' of the controller listener; '' for a node that is only a broker. */
  readonly bootstrapControllers: string
  readonly directory: string
  readonly isRunning: boolean
  /** Stops the node with a controlled shutdown, which moves leadership to other nodes. */
  stop(): Promise<void>
  /** Ends the node without a shutdown, like `kill -9`. */
  kill(): void
  /** Starts the node again with its data. Resolves when it serves clients. */
  start(): Promise<void>
  /** Deletes the data of the stopped node, as if its disk had been replaced. */
  replaceDisk(): void
}

/** A cluster in this process. */
export interface EmbeddedCluster<Content = string>
  extends AsyncDisposable,
    EmbeddedTls,
    TestControls<Content>,
    PartitionControls {
  /** 'host:port' of each broker, separated by commas: the `bootstrap.servers` of clients. */
  readonly bootstrapServers: string
  /** 'host:port' of each broker, for `new Kafka({ brokers })` of kafkajs. */
  readonly brokers: string[]
  /** 'host:port' of each controller, separated by commas, for admin tools. */
  readonly bootstrapControllers: string
  /** The `httpUrl` of the first node. Its test controls work on the whole cluster. */
  readonly httpUrl: string | null
  /** The `registryUrl` of the first broker. All brokers serve the same schemas. */
  readonly registryUrl: string | null
  /** The `consoleUrl` of the first broker. */
  readonly consoleUrl: string | null
  readonly clusterId: string
  readonly nodes: readonly ClusterNode[]
  /** The id of the active controller; -1 if the running nodes know none. */
  readonly activeControllerId: number
  /** Resolves with the error if a node fails. */
  readonly failed: Promise<Error>
  /**
   * Adds a node. A new controller becomes a voter by an AddRaftVoter request, or by itself with
   * `controller.quorum.auto.join.enable`.
   */
  addNode(options?: AddNodeOptions): Promise<ClusterNode>
  /** Stops all nodes and deletes the temporary directory. May be called again. */
  close(): Promise<void>
}

/**
 * Starts a cluster on the loopback interface. Resolves when all nodes serve clients. After `close`, no handle, timer,
 * file or signal handler remains. Fake timers do not affect the cluster.
 *
 *     await using kafka = await startCluster({ brokers: 3 })
 *     const client = new Kafka({ brokers: kafka.brokers })
 */
export async function startCluster<Schemas extends SchemaDefinitions = never>(
  options: StartClusterOptions & { readonly schemas?: Schemas } = {},
): Promise<EmbeddedCluster<ContentWith<Schemas>>> {
  warnOfUnknownArguments('startCluster', options, CLUSTER_ARGUMENTS)
  return whileAlive(async () => {
    let cluster: Cluster | undefined
    try {
      cluster = new Cluster(options, await seedOfArguments(options))
      return (await cluster.start()) as EmbeddedCluster<ContentWith<Schemas>>
    } catch (error) {
      // Report why the start failed, not errors of closing.
      await cluster?.close().catch(() => {})
      throw toStartError(error)
    }
  })
}
