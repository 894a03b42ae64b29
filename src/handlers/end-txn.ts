import { EndTxn } from '#protocol/messages/end-txn.js'
import { fencedErrorFor } from '../coordinator/coordinator-error.js'
import type { TransactionServices } from '../coordinator/transaction/transaction-coordinator.js'
import { handler } from '../request/handler.js'

/**
 * EndTxn 0-5.
 * Behaviour: commits or aborts the transaction. Responds when the decision is durable; the markers follow.
 * Needs:     WRITE on the transactional id.
 * Versions:  1 throttling, 2 PRODUCER_FENCED (KIP-588), 3 flexible, 4 TRANSACTION_ABORTABLE, 5 transaction version 2:
 *            the response has the producer's identity for the next transaction (KIP-890).
 */
export const endTxn = handler(
  EndTxn,
  async ({ transactions }: TransactionServices<'end'>, request, { apiVersion }, permissions) => {
    permissions.require('WRITE', 'TRANSACTIONAL_ID', request.transactionalId)
    const { transactionalId, producerId, producerEpoch, committed: isCommit } = request
    const transactionVersion = apiVersion >= 5 ? 2 : 0
    const end = { transactionalId, producerId, producerEpoch, isCommit, transactionVersion }
    const next = await transactions.end(end)
    const errorCode = fencedErrorFor(next.errorCode, apiVersion >= 2)
    return { errorCode, producerId: next.producerId, producerEpoch: next.producerEpoch }
  },
)
