import { ApiError, ErrorCode } from '#protocol/errors.js'
import type {
  AllocateProducerIdsRequest,
  AllocateProducerIdsResponse,
} from '#protocol/messages/allocate-producer-ids.js'
import { OWN_PRODUCER_ID_MIN, ownRangeStart } from '../../metadata/producer-id-range.js'
import type { Command } from '../command.js'
import { checkBrokerEpoch } from './register-broker.js'

/** How many ids a broker gets at a time. */
const PRODUCER_ID_BLOCK_SIZE = 1000

/** Gives a broker a block of producer ids that no other broker gets. */
export function allocateProducerIds(request: AllocateProducerIdsRequest): Command<AllocateProducerIdsResponse> {
  return context => {
    const { brokerId, brokerEpoch } = request
    checkBrokerEpoch(context, brokerId, brokerEpoch)
    const { producerIds, cluster } = context.image
    // The incarnation id is random for each process, whereas a wiped cluster often gets its cluster id back.
    const producerIdStart =
      producerIds.nextProducerId >= OWN_PRODUCER_ID_MIN
        ? producerIds.nextProducerId
        : ownRangeStart(cluster.broker(brokerId)!.incarnationId)
    const nextProducerId = producerIdStart + PRODUCER_ID_BLOCK_SIZE
    if (!Number.isSafeInteger(nextProducerId)) {
      throw new ApiError(ErrorCode.UNKNOWN_SERVER_ERROR, 'No producer ids are left')
    }
    return {
      records: [{ type: 'ProducerIdsRecord', version: 0, value: { brokerId, brokerEpoch, nextProducerId } }],
      response: {
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        producerIdStart,
        producerIdLen: PRODUCER_ID_BLOCK_SIZE,
      },
    }
  }
}
