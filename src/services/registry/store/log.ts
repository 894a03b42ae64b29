/** The interface through which the operations of the registry read and write the schemas topic. */
import type { RegistryRecord } from '../../../serde/registry/stored/records.js'
import type { ReplayedState } from '../../../serde/registry/stored/replayed-log.js'

export interface WritePlan<T> {
  /** The records to append as one batch. The list may be empty. */
  readonly records: readonly RegistryRecord[]
  readonly result: T
}

export type Decide<S, T> = (state: S) => WritePlan<T> | Promise<WritePlan<T>>

export interface RegistryLog<S extends ReplayedState> {
  /** The replayed state. It is replaced by a new object if the topic is deleted or truncated. */
  readonly content: S
  /**
   * Waits until `content` includes every write that any node acknowledged before the call. If no leader is reachable,
   * it resolves anyway, and `content` may be stale. Rejects with StoreError if the topic was never loaded.
   */
  catchUp(): Promise<void>
  /**
   * Catches up, calls `decide`, and appends its records if nothing else was appended in the meantime. Otherwise calls
   * `decide` again. The state does not change while `decide` runs, so `decide` must not wait for this log. Resolves
   * when the records are committed and replayed. Rejects with the error of `decide`, or with StoreError.
   */
  write<T>(decide: Decide<S, T>): Promise<T>
}

/** Why the schemas topic could not be used. A failed write can still take effect only in the case of 'timeout'. */
export type StoreProblem = 'timeout' | 'unavailable' | 'too-large' | 'full'

export class StoreError extends Error {
  override readonly name = 'StoreError'
  readonly problem: StoreProblem

  constructor(problem: StoreProblem, message: string) {
    super(message)
    this.problem = problem
  }
}
