import { responds } from '../../harness/wire.js'

/** Three nodes that can be killed and restarted one by one (0, 1, 2). */
export interface StartedCluster {
  readonly name: string
  /** host:port of each node. */
  readonly addresses: readonly string[]
  /** The path of its log, if this process started it. */
  readonly logFile: string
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
  /** Kills what still runs and deletes the data. */
  remove(): Promise<void>
}

/** Groups start without a delay, and the offsets topic has few partitions. */
export const OVERRIDES = ['group.initial.rebalance.delay.ms=0', 'offsets.topic.num.partitions=5']
export const NODES = [0, 1, 2]
const START_TIMEOUT_MS = 60_000

export function pause(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms))
}

/** Resolves when a node responds at the address. Throws the result of `problem`, or when time is up. */
export async function untilNodeResponds(address: string, problem: () => string | null = () => null): Promise<void> {
  const deadline = Date.now() + START_TIMEOUT_MS
  while (!(await responds(address))) {
    const why = problem()
    if (why !== null) throw new Error(why)
    if (Date.now() > deadline) throw new Error(`no response from ${address}`)
    await pause(50)
  }
}

/** Kills a process that is not a child of this one, and waits until it is gone. */
export async function killAndWait(pid: number): Promise<void> {
  try {
    for (process.kill(pid, 'SIGKILL'); ; await pause(20)) process.kill(pid, 0)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch {
    return false
  }
}
