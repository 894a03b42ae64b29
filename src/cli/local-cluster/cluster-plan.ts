/** Decides how `ottla cluster` supervises its processes: takes events, returns effects. */

export type ClusterEvent =
  /** A node is ready. `address` is its host:port for clients, or null if it is only a controller. */
  | { readonly type: 'ready'; readonly node: number; readonly address: string | null }
  /** A process exited with a status, or a signal killed it. */
  | {
      readonly type: 'ended'
      readonly node: number
      readonly code: number | null
      readonly signal: string | null
    }
  /** The command received a signal. */
  | { readonly type: 'interrupt'; readonly signal: string }
  /** Nodes take longer than usual to stop. */
  | { readonly type: 'late' }
  /** The timeout for stopping has expired. */
  | { readonly type: 'overdue' }

export type ClusterEffect =
  | { readonly type: 'say'; readonly line: string }
  | { readonly type: 'signal'; readonly node: number; readonly signal: 'SIGTERM' | 'SIGKILL' }
  /** All processes have ended. Exit with this status. */
  | { readonly type: 'exit'; readonly status: number }

type NodeState = 'starting' | 'ready' | 'ended'

interface PlannedNode {
  readonly name: string
  /** The command that starts only this node. */
  readonly startCommand: string
  readonly state: NodeState
  readonly address: string | null
}

/**
 * The state machine that supervises the node processes:
 *
 * - If a node cannot start, all nodes stop, because the user must fix the cause first.
 * - If a node ends later, the others continue.
 * - The first signal stops all nodes. The second one kills them.
 * - The exit status is 0 if the stopped nodes exited with status 0.
 */
export class ClusterPlan {
  #nodes: readonly PlannedNode[]
  readonly #adviceFor: (servers: string) => readonly string[]
  #isStopping = false
  #hasFailed = false

  /** `adviceFor` returns the lines that say how to connect to the bootstrap servers, and who can. */
  constructor(
    nodes: readonly { readonly name: string; readonly startCommand: string }[],
    adviceFor: (servers: string) => readonly string[],
  ) {
    this.#adviceFor = adviceFor
    this.#nodes = nodes.map(node => ({ ...node, state: 'starting', address: null }))
  }

  get isStopping(): boolean {
    return this.#isStopping
  }

  /** Handles one event. Returns the effects in the order in which they must be performed. */
  step(event: ClusterEvent): readonly ClusterEffect[] {
    switch (event.type) {
      case 'ready':
        return this.#ready(event.node, event.address)
      case 'ended':
        return this.#ended(event.node, event.code, event.signal)
      case 'interrupt':
        if (this.#isStopping) return [say(`${event.signal} again: killing the nodes`), ...this.#signalAll('SIGKILL')]
        return [say(`${event.signal}: stopping ${this.#running().length} nodes`), ...this.#stop()]
      case 'late': {
        const names = this.#running().map(node => this.#nodes[node]!.name)
        if (names.length === 0) return []
        return [say(`waiting for ${names.join(' and ')} to stop; a second signal kills them`)]
      }
      case 'overdue':
        return [say('timeout: killing the remaining nodes'), ...this.#signalAll('SIGKILL')]
    }
  }

  #ready(index: number, address: string | null): readonly ClusterEffect[] {
    this.#update(index, { state: 'ready', address })
    if (this.#isStopping || this.#nodes.some(({ state }) => state !== 'ready')) return []
    const servers = this.#nodes.flatMap(node => node.address ?? []).join(',')
    const ready = `all ${this.#nodes.length} nodes are ready`
    return servers === ''
      ? [say(ready)]
      : [say(`${ready}: bootstrap servers ${servers}`), ...this.#adviceFor(servers).map(say)]
  }

  #ended(index: number, code: number | null, signal: string | null): readonly ClusterEffect[] {
    const { name, state, startCommand } = this.#nodes[index]!
    this.#update(index, { state: 'ended', address: null })
    const how = signal === null ? `exited with status ${code}` : `was killed by ${signal}`
    const effects: ClusterEffect[] = []
    if (this.#isStopping) {
      if (code !== 0) {
        this.#hasFailed = true
        effects.push(say(`${name} ${how}`))
      }
    } else if (state === 'starting' && signal === null) {
      this.#hasFailed = true
      effects.push(say(`${name} could not start (it ${how}): stopping the other nodes`), ...this.#stop())
    } else if (this.#running().length > 0) {
      effects.push(say(`${name} ${how}; the other nodes continue. To restart it: ${startCommand}`))
    } else {
      this.#hasFailed = true
      effects.push(say(`${name} ${how}; no node is running`))
    }
    if (this.#running().length === 0) effects.push({ type: 'exit', status: this.#hasFailed ? 1 : 0 })
    return effects
  }

  #stop(): readonly ClusterEffect[] {
    this.#isStopping = true
    return this.#signalAll('SIGTERM')
  }

  #signalAll(signal: 'SIGTERM' | 'SIGKILL'): readonly ClusterEffect[] {
    return this.#running().map(node => ({ type: 'signal', node, signal }))
  }

  #running(): readonly number[] {
    return this.#nodes.flatMap(({ state }, index) => (state === 'ended' ? [] : [index]))
  }

  #update(index: number, change: Pick<PlannedNode, 'state' | 'address'>): void {
    this.#nodes = this.#nodes.map((node, at) => (at === index ? { ...node, ...change } : node))
  }
}

function say(line: string): ClusterEffect {
  return { type: 'say', line }
}
