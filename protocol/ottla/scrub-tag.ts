/**
 * A private tagged field of DescribeLogDirs. With it, an operator starts a scrub, reads the results of a scrub, or
 * allows a repair to drop damaged records ('give-up') or to apply guesses ('guess'). Kafka ignores the field in a
 * request, and does not send it in the response.
 */

import { array, bool, type DecodedFields, int32, int64, message, string, struct } from '../schema.js'
import { privateMessageTag, privateTag } from './private-tag.js'

/** The offsets from `fromOffset` (inclusive) to `toOffset` (exclusive). */
const range = struct({ fromOffset: int64, toOffset: int64 })

const ScrubRequestMessage = message({
  name: 'ScrubRequest',
  versions: '0',
  flexible: '0+',
  fields: {
    /** 'status' needs DESCRIBE on the cluster. The other actions need ALTER. All return the status. */
    action: string,
    /**
     * For 'scrub', the topic to check, or null for all topics. Otherwise the topic of `partition`.
     */
    topic: string.nullable().default(null),
    partition: int32.default(-1),
    /** With 'give-up': the offsets that may be dropped if no replica has them intact. */
    ranges: array(range),
    /** For 'give-up': the brokers whose answers the repair need not wait for before it drops the records. */
    unreachable: array(int32),
  },
})

const ScrubStatusMessage = message({
  name: 'ScrubStatus',
  versions: '0',
  flexible: '0+',
  fields: {
    /** The progress of the scrubs that operators have requested. The numbers remain until the next scrub starts. */
    requested: struct({ isRunning: bool, checkedBytes: int64, totalBytes: int64 }),
    /**
     * The checks that the requested scrubs could not complete, such as 'could not check its metadata log'. There are at
     * most ten phrases, each to be printed after a node's name.
     */
    doubts: array(string),
    /** The bytes that this process has checked, in the background or on request. */
    checkedBytes: int64,
    /** When the last scrub of all logs ended, in ms since 1970; -1 if this process has not completed one. */
    lastPassMs: int64,
    /** The number of replicas that are damaged now. `damaged` lists the first 1,000. */
    damagedCount: int32,
    damaged: array(
      struct({
        topic: string,
        partition: int32,
        /** What is wrong with the first damaged segment, as a sentence that names the file. */
        reason: string,
        ranges: array(range),
        /**
         * The part of `ranges` that no replica could supply in the last repair attempt. Empty until an attempt ends.
         */
        missing: array(range),
        /** The replicas that did not answer in the last attempt. They may have the missing records. */
        unreachable: array(int32),
        /** Why the repair waits although the records exist, for example for lack of space. Otherwise empty. */
        obstacle: string.tagged(0).default(''),
      }),
    ),
    /** The number of repairs that this process has finished. `repairs` lists the last 100, oldest first. */
    repairCount: int64,
    repairs: array(
      struct({
        topic: string,
        partition: int32,
        reason: string,
        /** The offsets that were damaged. Empty if only a derived file, such as an index, was rebuilt. */
        ranges: array(range),
        /** The nodes that supplied records. */
        sources: array(int32),
        /** The offsets that were lost, or that an operator has given up, because no replica could supply them. */
        givenUp: array(range),
        timeMs: int64,
      }),
    ),
    /** How far this node's clock is ahead of the other brokers' clocks, in ms; 0 if unknown. */
    clockSkewMs: int64,
    /**
     * True if time-based retention and expiry are paused, because no majority of brokers confirms this node's clock.
     */
    isExpirySuspended: bool,
  },
})

/** Bits whose flip would make damaged batches valid again. Each one may be wrong, so an operator must choose it. */
const GuessesMessage = message({
  name: 'Guesses',
  versions: '0',
  flexible: '0+',
  fields: {
    guesses: array(
      struct({
        /** Names the bit and the batch that would result, as in 'bit 3 of byte 90 of the batch at offset 5 (…)'. */
        id: string,
        /** What would change, as printable lines. Empty unless the client may read the topic. */
        changes: array(string),
      }),
    ),
  },
})

export type Guess = DecodedFields<typeof GuessesMessage.fields>['guesses'][number]
export type ScrubRequest = DecodedFields<typeof ScrubRequestMessage.fields>
export type ScrubStatus = DecodedFields<typeof ScrubStatusMessage.fields>
export type OffsetRange = ScrubRequest['ranges'][number]

/** The request's tag and the status's tag are top-level fields of their messages. The request should list no topics. */
export const SCRUB_REQUEST_TAG = privateMessageTag(30_020, ScrubRequestMessage)
export const SCRUB_STATUS_TAG = privateMessageTag(30_020, ScrubStatusMessage)
/** In a response, the guesses for the partition that the request names. With 'guess', those that may be applied. */
export const GUESSES_TAG = privateMessageTag(30_024, GuessesMessage)
/** Marks one of `repairs` if the broker has gone on without its `givenUp` offsets, although no operator has agreed. */
export const LOSS_TAG = privateTag<true>(30_023, { encode: () => Uint8Array.of(1), decode: () => true })
