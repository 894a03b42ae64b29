import { PeerError } from '#src/peers/peer.js'
import type { Millis } from '#src/runtime/ports.js'
import { Violation } from '../checkers/history.js'
import type { ClusterClient } from '../client/cluster-client.js'
import type { World } from '../world.js'
import type { Attempt } from './probes.js'

const RETRY_MS = 50
/** A pause is reported when it ends, so that its length is known, or else when it exceeds its limit by this much. */
const OVERTIME_MS = 20_000

export interface Probe {
  readonly client: ClusterClient
  readonly attempt: Attempt
  /** The mean time between a success and the next attempt. */
  readonly intervalMs: Millis
  /** The longest time from a first attempt to a success. */
  readonly limitMs: Millis
}

/** One sick node stops nothing: runs clients, and fails the run if one of them pauses for too long. */
export class ProgressChecker {
  readonly #world: World
  readonly #situation: string
  readonly #running: Promise<void>[] = []
  readonly #sleepers: (() => void)[] = []
  readonly #longestMs = new Map<Probe, Millis>()
  /** The probes that have succeeded since `stop` was called; null before that. */
  #finished: Set<Probe> | null = null

  constructor(world: World, situation: string) {
    this.#world = world
    this.#situation = situation
  }

  start(probe: Probe): void {
    this.#running.push(this.#world.spawn(probe.client.process, () => this.#run(probe)))
  }

  /** Whether each probe has succeeded once. */
  get isWarm(): boolean {
    return this.#longestMs.size === this.#running.length
  }

  longestPauseOf(probes: readonly Probe[]): Millis {
    return Math.max(...probes.map(probe => this.#longestMs.get(probe) ?? 0))
  }

  /** Lets each probe succeed once more, so that no pause goes unmeasured. */
  async stop(): Promise<void> {
    this.#finished = new Set()
    this.#nudge()
    await Promise.all(this.#running)
  }

  get #isOver(): boolean {
    return this.#finished?.size === this.#running.length
  }

  #nudge(): void {
    for (const wake of this.#sleepers.splice(0)) wake()
  }

  #nudged(): Promise<void> {
    return new Promise(resolve => this.#sleepers.push(resolve))
  }

  async #run(probe: Probe): Promise<void> {
    const { scheduler } = this.#world
    const { client, attempt, intervalMs, limitMs } = probe
    while (!this.#isOver) {
      const startedAt = scheduler.now
      const fail = (verb: string): void => {
        const pause = `${Math.round(scheduler.now - startedAt)} ms from ${Math.round(startedAt)} on`
        const text = `${client.clientId} ${verb} ${pause}, but the limit is ${limitMs} ms (${this.#situation})`
        this.#world.fail(new Violation(`one sick node stops nothing: ${text}`))
      }
      const overtime = scheduler.after(limitMs + OVERTIME_MS, null, 'limit', () => fail('still waits after'))
      while (!this.#isOver && !(await attempt().catch(asFailedAttempt))) await client.pause(RETRY_MS)
      scheduler.cancel(overtime)

      const pauseMs = scheduler.now - startedAt
      if (pauseMs > limitMs) fail('has waited for')
      this.#longestMs.set(probe, Math.max(pauseMs, this.#longestMs.get(probe) ?? 0))
      this.#finished?.add(probe)
      if (this.#isOver) return this.#nudge()
      // Most of a run is the wait for the readmission, so fewer requests save much CPU time there.
      const isRelaxed = this.#world.isHealed && this.#finished === null
      await Promise.race([client.pause(isRelaxed ? 3 * intervalMs : intervalMs), this.#nudged()])
    }
  }
}

export function asFailedAttempt(error: unknown): false {
  if (error instanceof PeerError) return false
  throw error
}
