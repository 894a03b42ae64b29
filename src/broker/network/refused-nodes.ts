import type { NodeLoginsReport } from '#protocol/ottla/node-logins-tag.js'
import type { Clock, Millis } from '../../runtime/ports.js'

/** Any client can claim to be a node, so only the latest claims are kept. */
const NODES_MAX = 100
const KEPT_MS: Millis = 3_600_000

interface Refusal {
  readonly listener: string
  readonly address: string
  readonly reason: string
}

/** Remembers which nodes have failed to log in here. Such a node serves no clients, so it cannot tell the doctor. */
export class RefusedNodes {
  readonly #clock: Clock
  readonly #byNode = new Map<number, Refusal & { readonly at: Millis }>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(nodeId: number, refusal: Refusal): void {
    this.#byNode.delete(nodeId)
    this.#byNode.set(nodeId, { ...refusal, at: this.#clock.now() })
    const [oldest] = this.#byNode.keys()
    if (this.#byNode.size > NODES_MAX) this.#byNode.delete(oldest!)
  }

  /** Forgets a node's refusal. If `listener` is given, a refusal on another listener stays. */
  forget(nodeId: number, listener?: string): void {
    if (listener === undefined || this.#byNode.get(nodeId)?.listener === listener) this.#byNode.delete(nodeId)
  }

  list(): NodeLoginsReport['refusals'] {
    const now = this.#clock.now()
    const all = [...this.#byNode].map(([nodeId, { at, ...rest }]) => ({
      nodeId,
      ...rest,
      principal: '',
      ageMs: Math.round(now - at),
    }))
    return all.filter(({ ageMs }) => ageMs < KEPT_MS)
  }
}
