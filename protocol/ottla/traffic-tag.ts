/**
 * A private tagged field of DescribeCluster, with which a console reads the traffic counters of a broker. The broker
 * updates those counters anyway, so it does no work and keeps no state for consoles between their requests.
 */

import { array, bool, type DecodedFields, float64, message, struct, uuid } from '../schema.js'
import { privateMessageTag } from './private-tag.js'

// The counters are doubles, as in the broker, because a count of bytes can outgrow the safe integers.
const COUNTERS = {
  bytesIn: float64,
  bytesOut: float64,
  replicationBytesIn: float64,
  failedProduces: float64,
  failedFetches: float64,
}
const RESPONSES = struct({ count: float64, totalMs: float64 })

const TrafficMessage = message({
  name: 'TrafficCounters',
  versions: '0',
  flexible: '0+',
  fields: {
    /** Changes when the broker restarts, which resets all counters. */
    incarnationId: uuid,
    /** Null unless the client may describe the cluster. */
    total: struct({
      ...COUNTERS,
      replicationBytesOut: float64,
      failedRequests: float64,
      produce: RESPONSES,
      fetch: RESPONSES,
    }).nullable('0+'),
    /** Topics that have never had traffic on this broker are left out. */
    topics: array(struct({ topicId: uuid, ...COUNTERS })),
    /** The client gets only the topics that it may describe. */
    isFiltered: bool,
    /** More topics have had traffic than fit into the response. */
    isTruncated: bool,
  },
})

export type TrafficCounters = DecodedFields<typeof TrafficMessage.fields>

export const TRAFFIC_TAG = privateMessageTag(30_040, TrafficMessage)
