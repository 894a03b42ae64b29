import type { TraceControls } from '../../services/trace/trace-types.js'
import type { DataControls } from './data/data-types.js'
import type { FaultControls, PartitionControls } from './faults/fault-types.js'
import type { LifecycleControls, NodeSwitch } from './lifecycle/lifecycle-types.js'

/** The methods with which a test controls a broker or cluster. They also work when they are destructured. */
export interface TestControls<Content = string>
  extends DataControls<Content>,
    FaultControls,
    TraceControls,
    LifecycleControls {}

/** The controls that the HTTP routes under /test expose. */
export interface HttpControls extends TestControls, Partial<PartitionControls> {
  /** Returns the node with this id. Pass null if there is only one node. */
  node(nodeId: number | null): NodeSwitch
}
