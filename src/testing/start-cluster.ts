import { toStartError } from '../base/errors.js'
import type { Logger } from '../runtime/logger.js'
import { whileAlive } from '../runtime/node/real-next-tick.js'
import type { CheckControls } from './check/check-types.js'
import { Cluster } from './cluster.js'
import { CONTROL_ARGUMENTS, type ControlOptions, type SeedPath, type ServerUrls } from './control-options.js'
import type { TestControls } from './controls/control-types.js'
import type { PartitionControls } from './controls/faults/fault-types.js'
import type { ContentWith, SchemaDefinitions } from './controls/schemas/schema-types.js'
import type { ConsoleLogger } from './logger.js'
import type { BrokerOptions, Roles } from './option-texts.js'
import { readSeed } from './read-seed.js'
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
   * Stores the data in this directory, with a folder for each node, and keeps it after `close`. A later cluster in the
   * same directory continues with the same nodes; their controller ports must then be free. Default: a temporary
   * directory that `close` deletes.
   */
  readonly dataDirectory?: string
  /** Broker configs for all nodes, for example `{ 'num.partitions': 3 }`. */
  readonly options?: BrokerOptions
  /** Returns additional broker configs for the node with this id. They override `options`. */
  readonly nodeOptions?: (nodeId: number) => BrokerOptions
  /** Where the nodes log: `console`, or a logger with pino's methods. By default nothing is logged. */
  readonly logger?: Logger | ConsoleLogger
  /**
   * Whether the cluster keeps the process running until it is closed. True by default, except in a test runner,
   * where a forgotten `close` would keep the run from ending.
   */
  readonly keepAlive?: boolean
}

export interface AddNodeOptions {
  /** The node's `process.roles`. Default: 'broker'. */
  readonly roles?: Roles
  /** Broker configs for this node. They override the cluster's, and are not saved in `dataDirectory`. */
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
  /** The node's 'host:port' for clients, which survives restarts; '' for a node that is only a controller. */
  readonly bootstrapServers: string
  /** 'host:port' of the controller listener; '' for a node that is only a broker. */
  readonly bootstrapControllers: string
  /** The path of the node's data directory. */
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

/** A Kafka cluster in this process, as returned by `startCluster`. */
export interface EmbeddedCluster<Content = string>
  extends AsyncDisposable,
    CheckControls,
    EmbeddedTls,
    TestControls<Content>,
    PartitionControls {
  /** The value for a client's `bootstrap.servers`: 'host:port' of each broker, separated by commas. */
  readonly bootstrapServers: string
  /** 'host:port' of each broker, for `new Kafka({ brokers })` of kafkajs. */
  readonly brokers: string[]
  /** 'host:port' of each controller, separated by commas, for admin tools. */
  readonly bootstrapControllers: string
  /** The URL of the first node's HTTP server, whose test controls act on the whole cluster; null if it is off. */
  readonly httpUrl: string | null
  /** The URL of the first broker's schema registry; null if it is off. All brokers serve the same schemas. */
  readonly registryUrl: string | null
  /** The URL of the first broker's web console; null if it is off. */
  readonly consoleUrl: string | null
  readonly clusterId: string
  /** All nodes in the order of their ids, including stopped ones. `nodes[0]` is node 1. */
  readonly nodes: readonly ClusterNode[]
  /** The id of the active controller; -1 if the running nodes know none. */
  readonly activeControllerId: number
  /** Resolves with the error if a node fails while it runs. Otherwise it stays pending. */
  readonly failed: Promise<Error>
  /**
   * Adds a node with the next free id, and resolves when it has started. A new controller becomes a voter only after an
   * AddRaftVoter request, or by itself with `controller.quorum.auto.join.enable`.
   */
  addNode(options?: AddNodeOptions): Promise<ClusterNode>
  /** Stops all nodes and deletes the temporary directory. Calling it again is harmless. */
  close(): Promise<void>
}

/**
 * Starts a cluster on the loopback interface. Resolves when all nodes serve clients. After `close`, no handle, timer,
 * file or signal handler remains. Fake timers do not affect the cluster.
 *
 *     await using kafka = await startCluster({ brokers: 3 })
 *     const client = new Kafka({ brokers: kafka.brokers })
 */
export async function startCluster<Schemas extends SchemaDefinitions = never, Seed extends SeedPath = never>(
  options: StartClusterOptions & { readonly schemas?: Schemas; readonly seed?: Seed | NoInfer<SeedPath> } = {},
): Promise<EmbeddedCluster<ContentWith<Schemas | Seed>>> {
  warnOfUnknownArguments('startCluster', options, CLUSTER_ARGUMENTS)
  return whileAlive(async () => {
    let cluster: Cluster | undefined
    try {
      cluster = new Cluster(options, await readSeed(options))
      return (await cluster.start()) as EmbeddedCluster<ContentWith<Schemas | Seed>>
    } catch (error) {
      // Report why the start failed, not errors of closing.
      await cluster?.close().catch(() => {})
      throw toStartError(error)
    }
  })
}
