import { ColdRead } from '../cold-read.js'
import type { Segment } from '../segment/segment.js'
import { LogError } from './log-error.js'
import type { LogState } from './log-state.js'

/**
 * A log reads its epochs, its producer state and the end of its active segment when it first needs them. In the middle
 * of an append or a truncation, such a read cannot give way. So this class reads them in advance, off the event loop.
 * Each method returns null if nothing has to be waited for, and otherwise a promise that may reject with LogError.
 */
export class Preparer {
  readonly #state: LogState
  /** The active segment and the number of truncations when everything was loaded. */
  #prepared: Segment | null = null
  #cuts = 0
  #running: Promise<void> | null = null
  /** The truncation whose reads were loaded last. */
  #cutOffset = -1

  constructor(state: LogState) {
    this.#state = state
  }

  prepare(): Promise<void> | null {
    const state = this.#state
    if (this.#prepared === state.active && this.#cuts === state.cuts && state.areProducersLoaded) return null
    this.#running ??=
      this.#load(() => {
        void [state.epochs, state.producers]
        state.active.loadEnds()
        this.#prepared = state.active
        this.#cuts = state.cuts
      })?.finally(() => {
        this.#running = null
      }) ?? null
    return this.#running
  }

  prepareEpochs(): Promise<void> | null {
    return this.#load(() => void this.#state.epochs)
  }

  prepareTruncation(offset: number): Promise<void> | null {
    const state = this.#state
    // The truncation goes ahead after one round of loading, even if some of that has left the cache again.
    if (this.#cutOffset === offset) {
      this.#cutOffset = -1
      return null
    }
    const loading = this.#load(() => {
      void state.epochs
      if (offset < state.logEndOffset) state.segments[state.segmentIndexOf(offset)]?.loadCut(offset)
    })
    if (loading === null) return null
    return loading.then(() => {
      this.#cutOffset = offset
    })
  }

  #load(read: () => void): Promise<void> | null {
    const state = this.#state
    const { environment } = state
    const { io } = environment
    // The operation itself reports that the log is closed or the directory is offline.
    if (io.mode === 'inline' || state.isClosed || environment.failure !== null) return null
    const action = `reading ${state.place.path}`
    try {
      io.withoutWaiting(read)
      return null
    } catch (error) {
      if (!(error instanceof ColdRead)) return Promise.reject(environment.fail(action, error))
    }
    const readIfOpen = (): void => {
      if (!state.isClosed) read()
    }
    return io.read(readIfOpen).catch(error => {
      if (state.isClosed) throw new LogError('UNKNOWN_TOPIC_OR_PARTITION', `The log of ${state.name} was closed`)
      throw environment.fail(action, error)
    })
  }
}
