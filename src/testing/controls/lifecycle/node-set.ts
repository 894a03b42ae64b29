import type { Broker } from '../../../broker/create-broker.js'
import type { NodeSwitch } from './lifecycle-types.js'

/** The nodes that the controls work on: one, or those of an embedded cluster. */
export interface NodeSet {
  /** The nodes that run or are starting. */
  running(): readonly Broker[]
  /** Returns the node with this id, or the only node for null. Throws TypeError if there is no such node. */
  node(nodeId: number | null): NodeSwitch
  /** The log directories of all nodes, including stopped nodes. */
  directories(): readonly string[]
  /** Ends all nodes without a shutdown. Resolves when nothing changes their files any more. */
  kill(): Promise<void>
  /** Remembers the current set of nodes. The returned function starts that set again; call it after `kill`. */
  save(): () => Promise<void>
}
