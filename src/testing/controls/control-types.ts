import type { TraceControls } from '../../services/trace/trace-types.js'
import type { DataControls } from './data/data-types.js'
import type { FaultControls, PartitionControls } from './faults/fault-types.js'
import type { LifecycleControls, NodeSwitch } from './lifecycle/lifecycle-types.js'

/** What a test can do with a broker or a cluster. The functions also work without their object. */
export interface TestControls<Content = string>
  extends DataControls<Content>,
    FaultControls,
    TraceControls,
    LifecycleControls {}

/** What the routes under /test offer. */
export interface HttpControls extends TestControls, Partial<PartitionControls> {
  /** The node with this id; null stands for the only one. */
  node(nodeId: number | null): NodeSwitch
}

/** An operation in an ACL. */
export type AclOperationName =
  | 'all'
  | 'read'
  | 'write'
  | 'create'
  | 'delete'
  | 'alter'
  | 'describe'
  | 'clusterAction'
  | 'describeConfigs'
  | 'alterConfigs'
  | 'idempotentWrite'

/**
 * Allows or denies operations on each resource that the rule names. A name that ends with `*` is a prefix.
 *
 *     { user: 'alice', allow: ['read', 'write'], topic: 'orders-*', group: 'billing' }
 */
export interface AclRule {
  /** `*` for everybody, `ANONYMOUS` for clients without login and certificate. */
  readonly user: string
  readonly allow?: AclOperationName | readonly AclOperationName[]
  readonly deny?: AclOperationName | readonly AclOperationName[]
  readonly topic?: string
  readonly group?: string
  readonly transactionalId?: string
  readonly cluster?: boolean
  /** The client's address, or a range such as 127.0.0.0/8. By default any. */
  readonly host?: string
}
