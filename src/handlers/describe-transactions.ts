import { ErrorCode } from '#protocol/errors.js'
import { DescribeTransactions } from '#protocol/messages/describe-transactions.js'
import { notDescribed } from '../coordinator/transaction/transaction-admin.js'
import type { TransactionServices } from '../coordinator/transaction/transaction-coordinator.js'
import { handler } from '../request/handler.js'
import { RepeatedItems } from './support/repeated-items.js'

const DENIED = ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED

/**
 * DescribeTransactions 0.
 * Behaviour: describes transactional ids that this broker coordinates, with the partitions of the open transaction.
 *            TRANSACTIONAL_ID_NOT_FOUND for an unknown one. An id that the request names twice is described twice (see
 *            `RepeatedItems` for the limit).
 * Needs:     DESCRIBE on the transactional id. Omits topics without DESCRIBE.
 */
export const describeTransactions = handler(
  DescribeTransactions,
  async ({ transactions }: TransactionServices<'describe'>, request, _context, permissions) => {
    const ids = [...new Set(request.transactionalIds)].filter(id =>
      permissions.allows('DESCRIBE', 'TRANSACTIONAL_ID', id),
    )
    const described = await transactions.describe(ids)
    const states = new Map(
      described.map(({ topics, ...state }) => [
        state.transactionalId,
        {
          ...state,
          topics: topics
            .filter(({ name }) => permissions.allows('DESCRIBE', 'TOPIC', name))
            .map(({ name, partitions }) => ({ topic: name, partitions })),
        },
      ]),
    )
    const repeated = new RepeatedItems()
    return {
      transactionStates: request.transactionalIds.map(id => {
        const state = states.get(id) ?? { ...notDescribed(id, DENIED), topics: [] }
        repeated.addIfRepeated(id, state)
        return state
      }),
    }
  },
)
