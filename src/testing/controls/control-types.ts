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
