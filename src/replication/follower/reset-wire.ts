import { ErrorCode } from '#protocol/errors.js'
import { decodeResponse, encodeRequest } from '#protocol/frame.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { OffsetForLeaderEpoch } from '#protocol/messages/offset-for-leader-epoch.js'
import type { Millis } from '../../runtime/ports.js'
import type { FoundEnd } from './fetcher-machine.js'
import { type OffsetLookup, offsetKinds } from './reset.js'

/** The version of OffsetForLeaderEpoch that followers send. Every KRaft broker supports it. */
const EPOCH_VERSION = 4
const noAnswer: FoundEnd = { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR, offset: -1, epoch: -1 }

export interface LookupParameters {
  readonly listOffsetsVersion: number
  readonly correlationId: number
  readonly clientId: string
  readonly replicaId: number
  readonly timeoutMs: Millis
  readonly topic: string
  readonly partition: number
  readonly currentLeaderEpoch: number
}

export interface EncodedLookup {
  readonly request: readonly Uint8Array[]
  /** Decodes the leader's response. Throws ProtocolError if it is malformed. */
  decode(frame: Buffer): FoundEnd
}

export function encodeLookup(question: OffsetLookup, terms: LookupParameters): EncodedLookup {
  const { listOffsetsVersion: version, correlationId, clientId, replicaId, timeoutMs } = terms
  const { topic, partition, currentLeaderEpoch } = terms
  if (typeof question === 'string') {
    const partitions = [{ partitionIndex: partition, currentLeaderEpoch, timestamp: offsetKinds[question] }]
    const request = { replicaId, isolationLevel: 0, topics: [{ name: topic, partitions }], timeoutMs }
    return {
      request: encodeRequest(ListOffsets, { version, correlationId, clientId }, request),
      decode(frame) {
        const found = decodeResponse(ListOffsets, version, frame).response.topics[0]?.partitions[0]
        return found ? { errorCode: found.errorCode, offset: found.offset, epoch: found.leaderEpoch } : noAnswer
      },
    }
  }
  const topics = [{ topic, partitions: [{ partition, currentLeaderEpoch, leaderEpoch: question.endOfEpoch }] }]
  const header = { version: EPOCH_VERSION, correlationId, clientId }
  return {
    request: encodeRequest(OffsetForLeaderEpoch, header, { replicaId, topics }),
    decode(frame) {
      const found = decodeResponse(OffsetForLeaderEpoch, EPOCH_VERSION, frame).response.topics[0]?.partitions[0]
      return found ? { errorCode: found.errorCode, offset: found.endOffset, epoch: found.leaderEpoch } : noAnswer
    },
  }
}
