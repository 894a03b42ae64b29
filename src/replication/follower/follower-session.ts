import type { FollowerFetchState } from './follower-replica.js'

/** The contents of the next fetch: all partitions, or only changes. */
export interface SessionRequest {
  readonly sessionId: number
  readonly sessionEpoch: number
  readonly named: readonly FollowerFetchState[]
  readonly forgotten: readonly FollowedPartitionId[]
}

export interface FollowedPartitionId {
  readonly topicId: string
  readonly index: number
}

const NO_SESSION = 0
/** The epoch of a fetch that contains all partitions and creates a session. */
const INITIAL_EPOCH = 0
const EPOCH_MAX = 0x7fffffff

/**
 * The follower's side of a fetch session (KIP-227). The leader remembers the partitions, so a request lists only new,
 * changed and removed ones. Its cost is proportional to the number of changes.
 */
export class FollowerSession {
  #sessionId = NO_SESSION
  #epoch = INITIAL_EPOCH
  /** The states of all replicas, by topic id and partition index. */
  readonly #topics = new Map<string, Map<number, FollowerFetchState>>()
  /** The partitions in the leader's session. */
  readonly #members = new Set<FollowerFetchState>()
  /** The states that the next request must name, and those that have lost `isChanged` since they were added. */
  #changed: FollowerFetchState[] = []
  /** Partitions to remove from the session. */
  readonly #forgotten = new Map<string, FollowedPartitionId>()

  /** Whether the next request contains all partitions. */
  get isFull(): boolean {
    return this.#epoch === INITIAL_EPOCH
  }

  add(state: FollowerFetchState): void {
    const { topicId, index } = state.replica
    let topic = this.#topics.get(topicId)
    if (topic === undefined) this.#topics.set(topicId, (topic = new Map()))
    topic.set(index, state)
  }

  remove(state: FollowerFetchState): void {
    const { topicId, index } = state.replica
    const topic = this.#topics.get(topicId)
    if (topic?.get(index) === state) topic.delete(index)
    if (topic?.size === 0) this.#topics.delete(topicId)
    this.#drop(state)
  }

  #drop(state: FollowerFetchState): void {
    state.isChanged = false
    if (!this.#members.delete(state)) return
    state.isInSession = false
    const { topicId, index } = state.replica
    this.#forgotten.set(sessionKey(state), { topicId, index })
  }

  find(topicId: string, index: number): FollowerFetchState | undefined {
    return this.#topics.get(topicId)?.get(index)
  }

  /** If `isWanted`, queues the replica's changes for the next request. Otherwise removes it from the session. */
  update(state: FollowerFetchState, isWanted: boolean): void {
    if (!isWanted) this.#drop(state)
    else if (state.differs) this.#markChanged(state)
  }

  #markChanged(state: FollowerFetchState): void {
    if (!state.isChanged) this.#changed.push(state)
    state.isChanged = true
  }

  /** Handles the session id of a response. The id 0 means that the leader's session cache is full. */
  onResponse(sessionId: number): void {
    this.#sessionId = sessionId
    if (sessionId === NO_SESSION) this.#epoch = INITIAL_EPOCH
    else this.#epoch = this.#epoch === EPOCH_MAX ? 1 : this.#epoch + 1
  }

  /** Makes the next request a full fetch, which replaces the session. */
  reset(): void {
    this.#epoch = INITIAL_EPOCH
  }

  /** Returns the next request and marks its contents as sent. Returns null if there is nothing to fetch. */
  next(): SessionRequest | null {
    if (this.isFull) {
      for (const state of this.#members) this.#markChanged(state)
      this.#forgotten.clear()
    }
    const named: FollowerFetchState[] = []
    for (const state of this.#changed) {
      if (!state.isChanged) continue
      state.isChanged = false
      named.push(state)
      // Cancel any pending removal from the session, because this request adds the partition again.
      if (this.#forgotten.size > 0) this.#forgotten.delete(sessionKey(state))
      if (!state.isInSession) this.#members.add(state)
      state.markSent()
    }
    this.#changed = []
    if (this.#members.size === 0) return null
    const forgotten = this.#forgotten.size === 0 ? [] : [...this.#forgotten.values()]
    if (forgotten.length > 0) this.#forgotten.clear()
    return { sessionId: this.#sessionId, sessionEpoch: this.#epoch, named, forgotten }
  }
}

function sessionKey({ replica }: FollowerFetchState): string {
  return `${replica.index}:${replica.topicId}`
}
