import type { Disk } from '#storage/disk.js'
import type { BrokerConfig } from '../config/broker-config.js'
import type { SystemProperties } from '../config/system-properties.js'
import type { FormerTopics } from '../controller/command.js'
import type { RebalanceListener } from '../coordinator/group/group-turn.js'
import type { BrokerLoggers } from '../handlers/support/broker-loggers.js'
import type { ObjectStore } from '../object-store/object-store.js'
import type { BatchThreads, Clock, Logger, Network, Random, ValidationPool, Web } from '../runtime/ports.js'
import type { RequestTap } from '../server/dispatcher.js'

/** The broker's access to the outside world: time, randomness, network, disk and memory limits. */
export interface BrokerPorts {
  readonly clock: Clock
  /** The clock for groups, transactions and record timestamps. Tests can advance it. Defaults to `clock`. */
  readonly dataClock?: Clock
  readonly random: Random
  readonly network: Network
  readonly disk: Disk
  /** True if the data is deleted when the process ends. Then no write waits for a sync, whatever its topic says. */
  readonly isDataTemporary?: boolean
  /**
   * Returns an id that changes when the machine reboots or one of `files` is replaced by a copy; null if unknown. If a
   * process gets the same id as its predecessor, no unsynced write was lost. This call blocks on the disk.
   */
  readonly pageCacheId?: (files: readonly string[]) => string | null
  /**
   * The number of bytes by which a log grows between two resume points (see ResumePoint). The simulator lowers it,
   * because its logs are tiny.
   */
  readonly resumeStepBytes?: number
  /** The size of a part of the journal, a multiple of 16 KiB. The simulator lowers it for the same reason. */
  readonly journalPartBytes?: number
  /** Worker threads that compress and decompress large batches. If omitted, the event loop does the work. */
  readonly batchThreads?: BatchThreads
  /** Threads that validate batches while the event loop is busy. If omitted, the loop does the work. */
  readonly validationPool?: ValidationPool
  readonly logger: Logger
  /** A hook that can inspect and modify client requests. Only nodes with test controls have one. */
  readonly tap?: RequestTap
  /** True until the node has applied its seed. Until then, no client gets a topic created automatically. */
  readonly isSeeding?: () => boolean
  /** Called for group rebalances, so that the test controls can trace them. */
  readonly onRebalance?: RebalanceListener
  /** Lets the test controls keep the ids of topics across a reset. */
  readonly formerTopics?: FormerTopics
  /** The HTTP client for requests to an OAuth provider. Only nodes with SASL need it. */
  readonly web?: Web
  /** Opens the configured object store for tiered storage. Sends no request to the store. */
  readonly openObjectStore?: (config: BrokerConfig) => Promise<ObjectStore>
  /** Java's system properties, from `KAFKA_OPTS` and similar variables. */
  readonly systemProperties?: SystemProperties
  /** The log levels that admin tools read and set. */
  readonly loggers: BrokerLoggers
  /** The name of this machine. Listeners without a host advertise it. */
  readonly hostname: string
  /** The memory limit for all requests and responses in flight. */
  readonly flightBytesMax: number
  /** The largest request size that fits into memory. It caps `socket.request.max.bytes`. */
  readonly requestBytesMax: number
  /** The memory limit for all group and transaction state. */
  readonly groupBytesMax: number
  /** How many producers all logs together remember. */
  readonly producersMax: number
}
