import { ErrorCode } from '#protocol/errors.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { TRAFFIC_TAG, type TrafficCounters } from '#protocol/ottla/traffic-tag.js'
import { allFinished } from '../../../base/concurrency.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, hasCode, Status } from '../../../kafka-client/failure.js'
import { withTimeout } from '../../../runtime/node/real-time.js'
import type { Millis } from '../../../runtime/ports.js'

const WAIT_MS: Millis = 2000

export interface TimedCounters extends TrafficCounters {
  /** When the response arrived, on the console's monotonic clock. Rates never depend on the clock of another broker. */
  readonly at: Millis
}

/** A broker's counters, or why there are none. Apache Kafka is 'unsupported'. */
export type Reading = TimedCounters | 'silent' | 'unsupported'

/** Asks brokers for their counters in parallel, and returns the readings by broker id. */
export async function readTraffic(
  transport: Pick<Client, 'toBroker'>,
  brokers: readonly number[],
  now: () => Millis,
  waitMs = WAIT_MS,
): Promise<Map<number, Reading>> {
  const request = { includeClusterAuthorizedOperations: false, includeFencedBrokers: false, ...TRAFFIC_TAG.request }
  const read = async (broker: number): Promise<Reading> => {
    try {
      const late = () => new Failure(`broker ${broker} has not responded`, Status.UNREACHABLE)
      const response = await withTimeout(waitMs, transport.toBroker(broker, DescribeCluster, request), late)
      if (response.errorCode !== ErrorCode.NONE) return 'silent'
      const counters = TRAFFIC_TAG.read(response)
      return counters === null ? 'unsupported' : { ...counters, at: now() }
    } catch (error) {
      if (!(error instanceof Failure)) throw error
      return hasCode(error, ErrorCode.UNSUPPORTED_VERSION) ? 'unsupported' : 'silent'
    }
  }
  return new Map(await allFinished(brokers.map(async broker => [broker, await read(broker)] as const)))
}
