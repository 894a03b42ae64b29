import type { RegistryAccess } from '../../serde/registry/registry-calls.js'
import { RegistryState } from '../../serde/registry/state/registry-state.js'
import { qualify } from '../../serde/registry/state/subject-name.js'
import type { JobClock } from '../transfer/clock.js'
import { replayRecords } from '../transfer/schema-merge.js'
import { readRegistry } from '../transfer/source/registry.js'

const PAUSE_MS_MIN = 5000
/** Hosted registries limit the rate of requests. This pause keeps the average below 20 per second. */
const PAUSE_MS_PER_REQUEST = 50

/** Reads a registry through its REST API again and again, with a pause that grows with its size. */
export class RegistryPoller {
  /** The result of the last successful read. */
  state: RegistryState | null = null
  /** Why the last read has failed, or null. */
  failure: string | null = null
  /** The monotonic time at which the last completed read began. */
  readAtMs = -Infinity
  readonly #registry: RegistryAccess
  readonly #clock: JobClock
  #dueMs = -Infinity
  /** The earliest time at which the limit of the request rate allows another read. */
  #allowedMs = -Infinity

  constructor(registry: RegistryAccess, clock: JobClock) {
    this.#clock = clock
    this.#registry = registry
  }

  /** Starts a read if one is due. It waits only for the first read, so that a slow registry does not delay records. */
  async poll(): Promise<void> {
    if (this.#clock.now() < this.#dueMs) return
    const isFirst = this.#dueMs === -Infinity
    this.#dueMs = this.#allowedMs = Infinity
    const reading = this.#read()
    if (isFirst) await reading
  }

  /** Makes the next read due as soon as the limit of the request rate allows. */
  hurry(): void {
    this.#dueMs = this.#allowedMs
  }

  async #read(): Promise<void> {
    const startMs = this.#clock.now()
    let requests = 0
    const request: RegistryAccess['request'] = (method, path) => {
      requests++
      return this.#registry.request(method, path)
    }
    try {
      const state = replayRecords(await readRegistry({ request }))
      // The API does not show the ids of permanently deleted schemas, so keep those of earlier reads.
      const earlier = this.state ?? new RegistryState()
      for (const context of earlier.contexts()) {
        state.replay({ type: 'USED_ID', subject: qualify('', context), id: earlier.idMax(context) })
      }
      this.state = state
      this.failure = null
    } catch (error) {
      this.failure = (error as Error).message
    }
    this.readAtMs = startMs
    this.#allowedMs = this.#clock.now() + requests * PAUSE_MS_PER_REQUEST
    this.#dueMs = Math.max(this.#allowedMs, this.#clock.now() + PAUSE_MS_MIN)
  }
}
