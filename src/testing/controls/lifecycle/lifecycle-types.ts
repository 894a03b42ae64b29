export interface ClockOptions {
  /** Pass 'virtual' to allow `clock.advance`. Between advances, the clock runs at real speed. Default: 'real'. */
  readonly clock?: 'real' | 'virtual'
}

/** The clock that the broker uses for retention, groups and transactions. */
export interface BrokerClock {
  /** The broker's time in milliseconds since 1970: real time plus all advances. */
  now(): number
  /**
   * Moves the broker's time forward by milliseconds, or by text such as '8d'. Resolves after retention, compaction,
   * offset expiry, and session and transaction timeouts have run. Needs `clock: 'virtual'`. Clients stay in real time.
   */
  advance(duration: number | string): Promise<void>
}

/** The data of a broker or cluster at one moment. It stays in memory as long as this object is referenced. */
export interface Snapshot {
  /** The size of the saved data, in bytes. */
  readonly bytes: number
}

/** Controls time, resets and snapshots. Concurrent calls run one after the other, in the order of the calls. */
export interface LifecycleControls {
  readonly clock: BrokerClock
  /**
   * Returns to the state right after the start, with the initial topics, records and users. Removes all faults and
   * clears the trace. Addresses stay the same. Running consumers rejoin their group; `groupStable` waits for that.
   *
   * @example beforeEach(() => kafka.reset())
   */
  reset(): Promise<void>
  /** Saves topics, records, offsets, configs, users, ACLs and the clock for `restore`. Clients are not disturbed. */
  snapshot(): Promise<Snapshot>
  /** Like `reset`, but returns to a snapshot of this broker or cluster. A snapshot can be restored many times. */
  restore(snapshot: Snapshot): Promise<void>
}

/** Stops and restarts a broker. Stopping a stopped broker, or starting a running one, does nothing. */
export interface NodeSwitch {
  /** Shuts the broker down, so that clients lose their connections and new ones are refused. Its data stays. */
  stop(): Promise<void>
  /**
   * Stops the broker abruptly, like `kill -9`. Unlike with `stop`, there is no clean shutdown, and requests in progress
   * get no response.
   */
  kill(): Promise<void>
  /** Starts the stopped broker with the same addresses and data. Resolves when it serves clients. */
  start(): Promise<void>
}
