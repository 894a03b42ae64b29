import { ColdRead } from '../directory-io.js'
import type { Segment } from '../segment/segment.js'
import type { LogState } from './log-state.js'

/**
 * Loads a log's epochs, producer state and active segment in advance, off the event loop. Otherwise they are loaded on
 * first use, which blocks if that is in the middle of an append or a truncation. Each method returns null if the data
 * is loaded already, and otherwise a promise that may reject with LogError.
 */
export class Preparer {
  readonly #state: LogState
  /** The active segment and the log's truncation count at the time of the last successful `prepare`. */
  #prepared: Segment | null = null
  #truncations = 0
  #running: Promise<void> | null = null
  /** The offset for which `prepareTruncation` has just loaded data; -1 if there is none. */
  #truncationOffset = -1

  constructor(state: LogState) {
    this.#state = state
  }

  prepare(): Promise<void> | null {
    const state = this.#state
    if (this.#prepared === state.active && this.#truncations === state.truncations && state.areProducersLoaded)
      return null
    this.#running ??=
      this.#load(() => {
        void [state.epochs, state.producers]
        state.active.loadEnds()
        this.#prepared = state.active
        this.#truncations = state.truncations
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
    // The caller is retrying after we loaded this data. Let it proceed even if some data has left the cache again, or
    // it could retry forever.
    if (this.#truncationOffset === offset) {
      this.#truncationOffset = -1
      return null
    }
    const loading = this.#load(() => {
      void state.epochs
      const segment = offset < state.logEndOffset ? state.segments[state.segmentIndexOf(offset)] : undefined
      if (segment?.damage.length === 0) segment.loadForTruncation(offset)
    })
    if (loading === null) return null
    return loading.then(() => {
      this.#truncationOffset = offset
    })
  }

  #load(read: () => void): Promise<void> | null {
    const state = this.#state
    const { environment } = state
    const { io } = environment
    // Ignore a closed log or an offline directory here. The following append or read reports the error.
    if (io.mode === 'inline' || state.isClosed || environment.failure !== null) return null
    try {
      io.withoutWaiting(read)
      return null
    } catch (error) {
      if (!(error instanceof ColdRead)) return Promise.reject(environment.failRead(state.place.path, error))
    }
    const readIfOpen = (): void => {
      if (!state.isClosed) read()
    }
    return io.read(readIfOpen).catch(error => {
      if (state.isClosed) throw state.closedError()
      throw environment.failRead(state.place.path, error)
    })
  }
}
