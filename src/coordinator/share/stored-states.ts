import type { StateAccount } from '../state-budget.js'
import type { ShareRecord, ShareSnapshot, ShareUpdate } from './records.js'
import { coordinatorKeyOf, type ShareKey } from './share-state.js'
import { mergeBatches } from './state-batches.js'

export interface StoredState {
  readonly key: ShareKey
  /** The latest snapshot, with all later updates applied. */
  readonly state: ShareSnapshot
  /** The offset in `__share_group_state` of the oldest record that is needed to restore `state`. */
  readonly offset: number
  /** The highest leader epoch so far. Unlike `state.leaderEpoch`, InitializeShareGroupState does not reset it. */
  readonly leaderEpochMax: number
  /** Counts the update records. When it reaches the configured limit, the next change is written as a snapshot. */
  readonly updates: number
}

const ENTRY_BYTES = 500
const STATE_BATCH_BYTES = 96

export function memoryBytes({ groupId }: ShareKey, stateBatches: number): number {
  return ENTRY_BYTES + 4 * groupId.length + STATE_BATCH_BYTES * stateBatches
}

export function updated(state: ShareSnapshot, update: ShareUpdate): ShareSnapshot {
  const startOffset = update.startOffset === -1 ? state.startOffset : update.startOffset
  return {
    snapshotEpoch: state.snapshotEpoch,
    stateEpoch: state.stateEpoch,
    leaderEpoch: update.leaderEpoch === -1 ? state.leaderEpoch : update.leaderEpoch,
    startOffset,
    deliveryCompleteCount: update.deliveryCompleteCount,
    createTimestamp: state.createTimestamp,
    writeTimestamp: state.writeTimestamp,
    stateBatches: mergeBatches(state.stateBatches, update.stateBatches, startOffset),
  }
}

/** The share partitions of one shard: the result of replaying its log. */
export class StoredStates {
  readonly #account: StateAccount
  readonly #updatesPerSnapshot: number
  /** The state of each share partition, ordered by `StoredState.offset`. */
  readonly #byKey = new Map<string, StoredState>()
  #lastOffset = 0

  constructor(account: StateAccount, updatesPerSnapshot: number) {
    this.#account = account
    this.#updatesPerSnapshot = updatesPerSnapshot
  }

  get size(): number {
    return this.#byKey.size
  }

  /** The offset of the oldest record that is still needed. The log may be pruned before it. */
  get neededOffset(): number {
    return this.#byKey.values().next().value?.offset ?? this.#lastOffset
  }

  get(key: ShareKey): StoredState | undefined {
    return this.#byKey.get(coordinatorKeyOf(key))
  }

  all(): StoredState[] {
    return [...this.#byKey.values()]
  }

  replay(record: ShareRecord, offset: number): void {
    this.#lastOffset = offset
    const key = record.shareKey
    const id = coordinatorKeyOf(key)
    const before = this.#byKey.get(id)
    if (before !== undefined) this.#account.give(memoryBytes(key, before.state.stateBatches.length))
    let updates = before?.updates ?? 0
    let state: ShareSnapshot
    if (record.type === 'snapshot') {
      this.#byKey.delete(id)
      if (record.snapshot === null) return
      state = record.snapshot
      if (updates >= this.#updatesPerSnapshot) updates = 0
    } else {
      // A pruned log may begin with updates whose snapshot is gone. Use a dummy state until a later record replaces it.
      const { update } = record
      state = updated(before?.state ?? { ...update, stateEpoch: 0, createTimestamp: 0, writeTimestamp: 0 }, update)
      offset = before?.offset ?? offset
      updates++
    }
    const leaderEpochMax = Math.max(state.leaderEpoch, before?.leaderEpochMax ?? -1)
    this.#byKey.set(id, { key, state, offset, leaderEpochMax, updates })
    this.#account.take(memoryBytes(key, state.stateBatches.length))
  }
}
