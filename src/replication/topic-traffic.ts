/** The traffic counters of one topic on this broker. They are plain numbers, because the data path updates them. */
export class TopicTraffic {
  recordsIn = 0
  bytesIn = 0
  bytesOut = 0
  replicationBytesIn = 0
  replicationBytesOut = 0
  /** Request counters. A request counts once for each of its partitions. */
  produces = 0
  failedProduces = 0
  fetches = 0
  failedFetches = 0
  /** The size of the batches that were not appended. */
  bytesRejected = 0
}

export function addTraffic(sum: TopicTraffic, more: TopicTraffic): void {
  for (const key of Object.keys(more) as (keyof TopicTraffic)[]) sum[key] += more[key]
}
