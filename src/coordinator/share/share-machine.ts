import { ErrorCode } from '#protocol/errors.js'
import type { Millis } from '../../runtime/ports.js'
import type { RecordOrigin, ShardEffect, ShardEvent, ShardLimits, ShardMachine } from '../shard-machine.js'
import type { StateAccount } from '../state-budget.js'
import { type ShareRecord, type ShareUpdate, snapshotRecord, storedBytes, updateRecord } from './records.js'
import { DONE, failure, type ShareKey, type StateOperation, type StateOutcome, type StateWrite } from './share-state.js'
import { furthest, mergeBatches } from './state-batches.js'
import { checkOperation } from './state-checks.js'
import { memoryBytes, type StoredState, StoredStates, updated } from './stored-states.js'

export type ShareCommand =
  | StateOperation
  | { readonly type: 'topics-deleted'; readonly topicIds: ReadonlySet<string> }
  /** Asks for the oldest offset still needed. The response waits until the snapshots written so far are committed. */
  | { readonly type: 'needed-offset' }

/** The response is a number for 'needed-offset', and a `StateOutcome` otherwise. */
export type ShareShardResponse = StateOutcome | number

export interface ShareMachineConfig {
  readonly updatesPerSnapshot: number
  readonly coldSnapshotIntervalMs: Millis
  readonly hasPartition: (key: ShareKey) => boolean
}

/** Collects the records that one step of the machine writes, with the timestamp for them. */
interface Draft {
  readonly records: ShareRecord[]
  readonly wallTimeMs: Millis
}

/**
 * One shard of the share coordinator. An operation writes at most one record, so every prefix of the log is a valid
 * state.
 */
export class ShareMachine implements ShardMachine<ShareCommand, ShareShardResponse, ShareRecord> {
  readonly #config: ShareMachineConfig
  readonly #limits: ShardLimits
  readonly #account: StateAccount
  readonly #states: StoredStates
  #coldSnapshotsAt: Millis = Infinity

  constructor(config: ShareMachineConfig, limits: ShardLimits, account: StateAccount) {
    this.#config = config
    this.#limits = limits
    this.#account = account
    this.#states = new StoredStates(account, config.updatesPerSnapshot)
  }

  get deadline(): Millis {
    return this.#states.size === 0 ? Infinity : this.#coldSnapshotsAt
  }

  step(event: ShardEvent<ShareCommand>, now: Millis): readonly ShardEffect<ShareShardResponse, ShareRecord>[] {
    const draft: Draft = { records: [], wallTimeMs: event.wallTimeMs }
    const append = { type: 'append', records: draft.records, atomic: false } as const
    if (event.type === 'command') {
      return [append, { type: 'response', ticket: event.ticket, response: this.#run(event.command, draft) }]
    }
    this.#coldSnapshotsAt = now + this.#config.coldSnapshotIntervalMs
    if (event.type === 'tick') this.#snapshotCold(draft)
    return [append]
  }

  replay(record: ShareRecord, { offset }: RecordOrigin): void {
    this.#states.replay(record, offset)
  }

  /** Does nothing, because `__share_group_state` has no transactional records. */
  replayMarker(): void {}

  close(): void {
    this.#account.close()
  }

  #run(command: ShareCommand, draft: Draft): ShareShardResponse {
    if (command.type === 'needed-offset') return this.#states.neededOffset
    if (command.type === 'topics-deleted') {
      for (const { key } of this.#states.all()) {
        if (command.topicIds.has(key.topicId)) draft.records.push(snapshotRecord(key, null))
      }
      return DONE
    }
    const stored = this.#states.get(command.key)
    const refusal = checkOperation(command, stored, this.#config.hasPartition(command.key))
    if (refusal !== null) return refusal
    switch (command.type) {
      case 'initialize':
        return this.#initialize(command, stored, draft)
      case 'read':
        return this.#read(stored!, command.leaderEpoch, draft)
      case 'write':
        return this.#write(stored!, command.change, draft)
      case 'summary':
        return stored === undefined ? { ...DONE, startOffset: -1 } : outcomeOf(stored)
      case 'delete':
        if (stored !== undefined) draft.records.push(snapshotRecord(stored.key, null))
        return DONE
    }
  }

  #initialize(
    { key, stateEpoch, startOffset }: Extract<StateOperation, { type: 'initialize' }>,
    stored: StoredState | undefined,
    { records, wallTimeMs }: Draft,
  ): StateOutcome {
    const refusal = this.#sizeRefusal(key, stored, 0)
    if (refusal !== null) return refusal
    const snapshot = {
      snapshotEpoch: stored === undefined ? 0 : nextSnapshotEpoch(stored),
      stateEpoch,
      leaderEpoch: 0,
      startOffset,
      deliveryCompleteCount: startOffset === -1 ? -1 : 0,
      createTimestamp: wallTimeMs,
      writeTimestamp: wallTimeMs,
      stateBatches: [],
    }
    records.push(snapshotRecord({ groupId: key.groupId, topicId: key.topicId, partition: key.partition }, snapshot))
    return DONE
  }

  #read(stored: StoredState, leaderEpoch: number, draft: Draft): StateOutcome {
    const isNewLeader = leaderEpoch > stored.leaderEpochMax
    const refusal = isNewLeader ? this.#store(stored, { ...stored.state, leaderEpoch, stateBatches: [] }, draft) : null
    return refusal ?? outcomeOf(stored)
  }

  /** Stores a change of a share partition. The stored leader epoch and state epoch stay as they are. */
  #write(stored: StoredState, change: StateWrite, draft: Draft): StateOutcome {
    const { snapshotEpoch, leaderEpoch } = stored.state
    const { startOffset, deliveryCompleteCount } = furthest(stored.state, change)
    const stateBatches = mergeBatches([], change.stateBatches, startOffset)
    const update = { snapshotEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches }
    return this.#store(stored, update, draft) ?? DONE
  }

  /** Writes an update record, or a full snapshot if one is due. Returns an error if the state would be too large. */
  #store(stored: StoredState, update: ShareUpdate, { records, wallTimeMs }: Draft): StateOutcome | null {
    const { key, state } = stored
    const countMax = 2 * (state.stateBatches.length + update.stateBatches.length)
    if (stored.updates < this.#config.updatesPerSnapshot && this.#fits(key, update.stateBatches.length)) {
      // Merging the state batches to count them is costly, so do it only if the cheap upper bound exceeds a limit.
      const refusal =
        this.#sizeRefusal(key, stored, countMax) &&
        this.#sizeRefusal(key, stored, updated(state, update).stateBatches.length)
      if (refusal === null) records.push(updateRecord(key, update))
      return refusal
    }
    const times = { createTimestamp: wallTimeMs, writeTimestamp: wallTimeMs }
    const snapshot = { ...updated(state, update), snapshotEpoch: nextSnapshotEpoch(stored), ...times }
    const refusal = this.#sizeRefusal(key, stored, snapshot.stateBatches.length)
    if (refusal === null) records.push(snapshotRecord(key, snapshot))
    return refusal
  }

  #fits(key: ShareKey, stateBatches: number): boolean {
    return storedBytes(key, stateBatches) <= this.#limits.batchBytesMax
  }

  /**
   * Returns an error if a state with this many state batches exceeds the memory budget or the record size limit. A
   * state must fit into one snapshot record, because only a new snapshot allows its older records to be deleted.
   */
  #sizeRefusal(key: ShareKey, stored: StoredState | undefined, stateBatches: number): StateOutcome | null {
    if (!this.#fits(key, stateBatches)) {
      const message = 'The state of the share partition exceeds max.message.bytes of __share_group_state.'
      return failure(ErrorCode.UNKNOWN_SERVER_ERROR, message)
    }
    const held = stored === undefined ? 0 : memoryBytes(key, stored.state.stateBatches.length)
    const growth = memoryBytes(key, stateBatches) - held
    if (growth <= 0 || this.#account.hasRoomFor(growth)) return null
    return failure(ErrorCode.COORDINATOR_NOT_AVAILABLE, this.#account.fullMessage)
  }

  /**
   * Rewrites old snapshots at the end of the log, because the log can be pruned only up to the oldest snapshot in use.
   * If every snapshot is already such a copy, the shard is idle and nothing is rewritten. For a deleted topic, it
   * writes a tombstone instead.
   */
  #snapshotCold({ records, wallTimeMs }: Draft): void {
    const all = this.#states.all()
    const isIdle = all.every(({ state }) => state.createTimestamp !== state.writeTimestamp)
    for (const stored of all) {
      const { key, state } = stored
      if (wallTimeMs - state.writeTimestamp < this.#config.coldSnapshotIntervalMs) continue
      if (!this.#config.hasPartition(key)) records.push(snapshotRecord(key, null))
      else if (!isIdle && this.#fits(key, state.stateBatches.length)) {
        const snapshotEpoch = nextSnapshotEpoch(stored)
        records.push(snapshotRecord(key, { ...state, snapshotEpoch, writeTimestamp: wallTimeMs }))
      }
    }
  }
}

function nextSnapshotEpoch({ state }: StoredState): number {
  return (state.snapshotEpoch + 1) | 0
}

function outcomeOf({ state }: StoredState): StateOutcome {
  const { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches } = state
  return { ...DONE, stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches }
}
