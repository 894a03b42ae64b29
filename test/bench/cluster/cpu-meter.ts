import { readdirSync, readFileSync } from 'node:fs'
import { type Cluster, NODES, type NodeId } from './nodes.js'

const TICKS_PER_SECOND = 100

/**
 * Measures the CPU time of nodes, without that of the JVM's compiler threads. Three JVMs on a small machine go on
 * compiling for longer than any affordable warm-up, whereas a broker in production has long finished.
 */
export class CpuMeter {
  readonly #cluster: Cluster
  /** CPU seconds by process and thread. Threads that have ended stay, because their process still counts their time. */
  readonly #compilerThreads = new Map<number, Map<string, number>>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  seconds(nodes: readonly NodeId[] = NODES): number {
    return nodes
      .map(node => this.#cluster.processes.get(node)!)
      .reduce((sum, node) => sum + node.cpuSeconds() - this.#compilerSeconds(node.pid), 0)
  }

  #compilerSeconds(pid: number): number {
    const threads = this.#compilerThreads.getOrInsert(pid, new Map<string, number>())
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      try {
        const stat = readFileSync(`/proc/${pid}/task/${thread}/stat`, 'utf8')
        const fields = /\(C[12] Compiler.*\) (.*)/.exec(stat)?.[1]?.split(' ')
        if (fields !== undefined) threads.set(thread, (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND)
      } catch {
        // The thread has just ended.
      }
    }
    return [...threads.values()].reduce((sum, seconds) => sum + seconds, 0)
  }
}
