import type { Millis } from '../../runtime/ports.js'
import type { Fault } from '../controls/faults/fault-types.js'
import type { CheckTarget } from './check-target.js'

export interface SinkFaultOptions {
  /** If set, a request is held for this long. Otherwise it fails. */
  readonly holdMs?: Millis
  /** The number of requests that pass first. */
  readonly skip?: number
  /** If true, the fault hits every request instead of one. */
  readonly isOutage?: boolean
  /** If true, a relay answers HTTP requests with status 503 instead of cutting them. Other requests pass. */
  readonly isStatus?: boolean
  /** Called if the consumer stops waiting for a held request. */
  readonly onAbandoned?: () => void
}

export type SinkFault = Pick<Fault, 'hits' | 'remove'>

/** A place where the check can make the consumer's work fail or lag: a dependency, or the output topic. */
export interface Sink {
  readonly name: string
  /** The number of requests that the work on one record takes. */
  readonly steps: number
  fault(options: SinkFaultOptions): SinkFault
}

/**
 * Clients do not retry this error, so it reaches the consumer's code. It does not blame the record either, as
 * MESSAGE_TOO_LARGE would, so a correct consumer has no reason to drop the record.
 * TOPIC_AUTHORIZATION_FAILED would make librdkafka avoid the whole topic for many seconds.
 */
const REFUSAL = 'UNKNOWN_SERVER_ERROR'

export function outputSink(topic: string, { kafka }: CheckTarget): Sink {
  return {
    name: `the topic ${topic}`,
    steps: 1,
    fault: ({ holdMs: delay, skip, isOutage }) =>
      kafka.fault({
        api: 'Produce',
        topic,
        skip,
        times: isOutage ? undefined : 1,
        ...(delay ? { delay } : { error: REFUSAL }),
      }),
  }
}
