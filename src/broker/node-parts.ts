import type { BrokerConfig } from '../config/broker-config.js'
import type { DirectoryWatches } from '../health/directory-watches.js'
import type { MetadataImage } from '../metadata/image.js'
import type { MetadataPublisher } from '../metadata/publisher.js'
import type { RaftDriver } from '../raft/driver.js'
import type { SetAsideKeeper } from '../repair/set-aside/keeper.js'
import type { AuditLog } from '../request/audit/audit-log.js'
import type { BufferPool } from '../runtime/buffer-pool.js'
import type { MemoryBudget } from '../runtime/memory-budget.js'
import type { Network } from '../runtime/ports.js'
import type { Turn } from '../runtime/turn.js'
import type { Authorizer } from '../security/acl/authorizer.js'
import type { Dispatcher } from '../server/dispatcher.js'
import type { Server } from '../server/server.js'
import type { BrokerRole } from './broker-role.js'
import type { ControllerRole } from './controller/controller-role.js'
import type { NodeDirectories } from './directories/directories.js'
import type { NodeSecurity } from './network/security.js'
import type { NodeServices } from './network/serving.js'
import type { BrokerPorts } from './ports.js'

/** A node's components, exposed for metrics and test controls. Read them only; change state through requests. */
export interface NodeParts {
  /** The published metadata. */
  readonly image: () => MetadataImage
  /** The options in force, dynamic ones included. */
  readonly config: () => BrokerConfig
  readonly ports: BrokerPorts
  /** Connects to other brokers, with TLS and SASL. */
  readonly toBrokers: Network
  readonly security: Pick<NodeSecurity, 'ofListener' | 'tls' | 'toControllers'>
  readonly authorizer: Authorizer | null
  readonly audit: Pick<AuditLog, 'write'>
  readonly publisher: MetadataPublisher
  readonly directories: NodeDirectories
  readonly watches: DirectoryWatches
  readonly setAside: Pick<SetAsideKeeper, 'lossesGivenUp'>
  readonly quorum: RaftDriver
  /** The broker's parts. Null if the node does not have the role `broker`. */
  readonly broker: BrokerRole | null
  /** The controller's parts. Null if the node does not have the role `controller`. */
  readonly controller: Pick<ControllerRole, 'driver' | 'balancing'> | null
  readonly server: Server
  readonly dispatcher: Dispatcher<NodeServices>
  readonly budget: MemoryBudget
  readonly pool: BufferPool
  readonly turn: Turn
}
