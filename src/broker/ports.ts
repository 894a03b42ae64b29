import type { Disk } from '#storage/disk.js'
import type { BrokerConfig } from '../config/broker-config.js'
import type { SystemProperties } from '../config/system-properties.js'
import type { RebalanceListener } from '../coordinator/group/group-turn.js'
import type { BrokerLoggers } from '../handlers/support/broker-loggers.js'
import type { ObjectStore } from '../object-store/object-store.js'
import type { BatchThreads, Clock, Logger, Network, Random, Web } from '../runtime/ports.js'
import type { RequestTap } from '../server/request-tap.js'

/** Everything outside the broker that it uses. */
export interface BrokerPorts {
  readonly clock: Clock
  /** The time of groups, transactions and produced records, which tests can advance. By default `clock`. */
  readonly dataClock?: Clock
  readonly random: Random
  readonly network: Network
  readonly disk: Disk
  /**
   * An id that changes when the machine boots, and when one of these files is replaced by a copy. A process with the
   * id of its predecessor can read all that the predecessor wrote. Null if it is not known. Waits for the disk.
   */
  readonly pageCacheId?: (files: readonly string[]) => string | null
  /** Decompress and compress large batches. Without them, the event loop does that. */
  readonly batchThreads?: BatchThreads
  readonly logger: Logger
  /** Sees and changes the requests of clients. Only nodes with test controls have one. */
  readonly tap?: RequestTap
  /** For the traces of test controls. */
  readonly onRebalance?: RebalanceListener
  /** Requests to an OAuth provider. Only nodes with SASL need it. */
  readonly web?: Web
  /** Opens the store of tiered storage that the options name, without a request to it. */
  readonly openObjectStore?: (config: BrokerConfig) => Promise<ObjectStore>
  /** Java's system properties, from `KAFKA_OPTS` and similar variables. */
  readonly systemProperties?: SystemProperties
  /** The log levels that admin tools read and set. */
  readonly loggers: BrokerLoggers
  /** The name of this machine. Listeners without a host advertise it. */
  readonly hostname: string
  /** Memory for all requests and responses in flight, bytes. */
  readonly flightBytesMax: number
  /** The largest request that fits into memory; a larger `socket.request.max.bytes` is lowered to it, bytes. */
  readonly requestBytesMax: number
  /** Memory for the state of all groups and transactions, bytes. */
  readonly groupBytesMax: number
}
