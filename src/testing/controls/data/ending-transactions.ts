import { ListTransactions } from '#protocol/messages/list-transactions.js'
import { poll } from '../../../base/retry.js'
import { TRANSACTION_TOPIC } from '../../../controller/internal-topics.js'
import type { Operation } from './operation.js'

/** A transaction cannot end while one of its partitions is offline, which must not block reads of other topics. */
const WAIT_MS_MAX = 5000
const PAUSE_MS = 1

/**
 * Waits for the markers of the transactions that are ending now. A producer's commit returns before they are written,
 * so a read right after it would miss the committed records. Throws NotYet.
 */
export async function waitForEndingTransactions(operation: Operation): Promise<void> {
  let ending: number[] | undefined
  await poll(Math.min(WAIT_MS_MAX, operation.leftMs), PAUSE_MS, async () => {
    const leaders = operation.image.topics.byName(TRANSACTION_TOPIC)?.partitions.map(({ leader }) => leader) ?? []
    const request = { stateFilters: ['PrepareCommit', 'PrepareAbort'], producerIdFilters: ending ?? [] }
    const responses = await Promise.all(
      [...new Set(leaders)].filter(id => id >= 0).map(id => operation.call(id, ListTransactions, request)),
    )
    ending = responses.flatMap(({ transactionStates }) => transactionStates.map(({ producerId }) => producerId))
    return ending.length === 0
  })
}
