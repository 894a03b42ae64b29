export interface ClockOptions {
  /** 'virtual' allows `clock.advance`. A virtual clock also runs by itself, at the speed of real time. */
  readonly clock?: 'real' | 'virtual'
}

export interface BrokerClock {
  /** The broker's time in milliseconds since 1970: real time plus all advances. */
  now(): number
  /**
   * Skips time: milliseconds, or text such as '8d'. Resolves when retention, compaction, the expiry of offsets, and
   * session and transaction timeouts have happened. Needs `clock: 'virtual'`. Timers of clients stay in real time.
   */
  advance(duration: number | string): Promise<void>
}

/** The data of a broker or cluster at one moment. It stays in memory as long as this object is referenced. */
export interface Snapshot {
  /** The size of the data. */
  readonly bytes: number
}

/** Calls that overlap run one after the other, in the order in which they were made. */
export interface LifecycleControls {
  readonly clock: BrokerClock
  /**
   * Returns to the state right after the start, with the topics, records and users of the arguments. Removes faults and
   * empties the trace. Addresses stay the same. Running consumers join their group again: wait with `groupStable`.
   */
  reset(): Promise<void>
  /** Saves topics, records, offsets, configs, users, ACLs and the clock. Clients notice nothing. */
  snapshot(): Promise<Snapshot>
  /** Like `reset`, but returns to a snapshot of this broker or cluster. A snapshot can be restored many times. */
  restore(snapshot: Snapshot): Promise<void>
}

/** Takes a broker down and brings it back. Both calls do nothing if it is in that state already. */
export interface NodeSwitch {
  /** Shuts the broker down, so that clients lose their connections and new ones are refused. Its data stays. */
  stop(): Promise<void>
  /** Starts the stopped broker with the same addresses and data. Resolves when it serves clients. */
  start(): Promise<void>
}
