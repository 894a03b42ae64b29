/** Three nodes that can be killed and restarted by index (0, 1, 2). They are removed when the suite's part ends. */
export interface StartedCluster {
  readonly name: string
  /** host:port of each node. */
  readonly addresses: readonly string[]
  /** Kills a node with SIGKILL. */
  kill(node: number): Promise<void>
  /** Deletes the data of a killed node, like the loss of its disk. */
  erase(node: number): Promise<void>
  /** Restarts a node with its data. Resolves when it responds. */
  start(node: number): Promise<void>
  /** Stops all running nodes. Throws if one does not shut down in a controlled way. */
  stop(): Promise<void>
  /** Starts all nodes again after `stop`. */
  startAll(): Promise<void>
}

export const NODES = [0, 1, 2]
