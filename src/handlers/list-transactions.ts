import { ListTransactions } from '#protocol/messages/list-transactions.js'
import type { TransactionServices } from '../coordinator/transaction/transaction-coordinator.js'
import { handler } from '../request/handler.js'

/**
 * ListTransactions 0-2.
 * Behaviour: lists the transactional ids that this broker coordinates. COORDINATOR_LOAD_IN_PROGRESS until all of them
 *            are loaded. An unknown state in the filter is reported as unknown and matches nothing.
 * Needs:     nothing, but lists only transactional ids with DESCRIBE.
 * Versions:  1 duration (KIP-994), 2 pattern for transactional ids (KIP-1152).
 */
export const listTransactions = handler(
  ListTransactions,
  async ({ transactions }: TransactionServices<'list'>, request, _context, permissions) => {
    const { transactions: all, ...rest } = await transactions.list({
      states: request.stateFilters,
      producerIds: request.producerIdFilters,
      durationMs: request.durationFilter,
      transactionalIdPattern: request.transactionalIdPattern,
    })
    const transactionStates = all.filter(({ transactionalId }) =>
      permissions.allowsQuietly('DESCRIBE', 'TRANSACTIONAL_ID', transactionalId),
    )
    return { ...rest, transactionStates }
  },
)
