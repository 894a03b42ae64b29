import { ApiError, ErrorCode } from '#protocol/errors.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { fencedErrorFor } from '../coordinator/coordinator-error.js'
import type { IdentityResult, TransactionCoordinator } from '../coordinator/transaction/transaction-coordinator.js'
import type { ProducerIdBlocks } from '../metadata/producer-id-blocks.js'
import { handler } from '../request/handler.js'

export interface InitProducerIdServices {
  readonly producerIds: Pick<ProducerIdBlocks, 'next'>
  readonly transactions: Pick<TransactionCoordinator, 'initProducerId'>
  readonly config?: () => BrokerConfig
}

/** The first version whose clients know PRODUCER_FENCED. */
const PRODUCER_FENCED_FROM = 4

/**
 * InitProducerId 0-5, and 6 with `unstable.api.versions.enable`.
 * Behaviour: an idempotent producer always receives a new id with epoch 0. A transactional one receives the producer id
 *            stored for its transactional id, with a higher epoch that fences earlier producers.
 * Needs:     WRITE on the transactional id, and TWO_PHASE_COMMIT for two-phase commit. Without a transactional id:
 *            IDEMPOTENT_WRITE on the cluster, or WRITE on any topic.
 * Versions:  2 flexible, 3 current id and epoch of the producer (KIP-360), 4 PRODUCER_FENCED, 5 TRANSACTION_ABORTABLE,
 *            6 two-phase commit (KIP-939).
 */
export const initProducerId = handler(
  InitProducerId,
  async ({ producerIds, transactions, config }: InitProducerIdServices, request, { apiVersion }, permissions) => {
    const { transactionalId, producerId, producerEpoch } = request
    if (transactionalId !== null) {
      permissions.require('WRITE', 'TRANSACTIONAL_ID', transactionalId)
      if (request.enable2Pc) permissions.require('TWO_PHASE_COMMIT', 'TRANSACTIONAL_ID', transactionalId)
    } else if (!permissions.allowsQuietly('IDEMPOTENT_WRITE', 'CLUSTER') && !permissions.allowsSome('WRITE', 'TOPIC')) {
      return failed(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    }
    if ((producerId === -1) !== (producerEpoch === -1)) return failed(ErrorCode.INVALID_REQUEST)
    if (transactionalId === null) return idempotent(producerIds)
    const { errorCode, ...identity } = await transactions.initProducerId({
      transactionalId,
      transactionTimeoutMs: request.transactionTimeoutMs,
      enable2Pc: request.enable2Pc,
      keepPreparedTransaction: request.keepPreparedTxn,
      expected: producerId === -1 ? null : { producerId, producerEpoch },
      ...(config?.().get('transaction.fast.restart.enable') ? { waitsForPrevious: true } : {}),
    })
    return { errorCode: fencedErrorFor(errorCode, apiVersion >= PRODUCER_FENCED_FROM), ...identity }
  },
)

async function idempotent(producerIds: Pick<ProducerIdBlocks, 'next'>): Promise<IdentityResult> {
  try {
    return { errorCode: ErrorCode.NONE, producerId: await producerIds.next(), producerEpoch: 0 }
  } catch (error) {
    if (error instanceof ApiError) return failed(error.code)
    throw error
  }
}

function failed(errorCode: ErrorCode): IdentityResult {
  return { errorCode, producerId: -1, producerEpoch: -1 }
}
