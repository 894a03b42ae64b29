/** The traffic of one broker between two measurements. All values are per second, except `time` and the latencies. */
export interface TrafficRates {
  /** Bytes from producers. */
  readonly bytesIn: number
  /** Bytes to consumers. */
  readonly bytesOut: number
  /** Bytes that this broker has fetched as a follower. */
  readonly replicationBytesIn: number
  /** A Produce or Fetch request counts once for each of its partitions that has failed. */
  readonly failedProduces: number
  readonly failedFetches: number
}

export interface BrokerRates extends TrafficRates {
  /** Bytes that followers have fetched from this broker. */
  readonly replicationBytesOut: number
  readonly produceRequests: number
  readonly fetchRequests: number
  /** Requests of any type that have failed as a whole. */
  readonly failedRequests: number
  /** The mean time from a request to its response. Null if there was no such request. */
  readonly produceMs: number | null
  readonly fetchMs: number | null
}

export type ClientRates = Omit<TrafficRates, 'replicationBytesIn'>

export interface MissingBroker {
  readonly broker: number
  /**
   * 'silent': the broker is stopped or fenced, or did not respond in time. 'unsupported': it runs Apache Kafka.
   * 'pending': a rate needs a second reading, as after a restart. 'truncated': it has too many topics to report.
   */
  readonly reason: 'silent' | 'unsupported' | 'pending' | 'truncated'
}

export interface TrafficInterval<Rates> {
  /** The end of the interval, in Unix milliseconds on the console's clock. */
  readonly time: number
  /** Null if nothing was measured. If brokers are missing, the rates are lower bounds. */
  readonly rates: Rates | null
  readonly missing: readonly MissingBroker[]
}

export interface BrokerTraffic {
  readonly intervals: readonly TrafficInterval<BrokerRates>[]
}

export interface TopicTraffic {
  /** The sums over all brokers. */
  readonly intervals: readonly TrafficInterval<ClientRates>[]
}
