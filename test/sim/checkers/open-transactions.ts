import { ErrorCode } from '#protocol/errors.js'
import { DescribeProducers } from '#protocol/messages/describe-producers.js'
import { ListTransactions } from '#protocol/messages/list-transactions.js'
import type { ClusterClient } from '../client/cluster-client.js'
import { isPassing, unexpected } from '../client/errors.js'
import type { World } from '../world.js'

const ENDED = new Set(['Empty', 'CompleteCommit', 'CompleteAbort'])

/**
 * No transaction stays open: coordinators end abandoned transactions after their timeout, and every partition gets its
 * marker. Returns the first open transaction, or null. Rejects with PeerError.
 */
export async function findOpenTransaction(world: World, client: ClusterClient): Promise<string | null> {
  for (const { hostName } of world.brokers) {
    const request = { stateFilters: [], producerIdFilters: [] }
    const answer = await client.askAt({ host: hostName, port: 9092 }, ListTransactions, 0, request)
    if (isPassing(answer.errorCode)) return `${hostName} cannot list its transactions`
    if (answer.errorCode !== ErrorCode.NONE) throw unexpected('ListTransactions', answer.errorCode)
    const open = answer.transactionStates.find(({ transactionState }) => !ENDED.has(transactionState))
    if (open !== undefined) return `${open.transactionalId} is in state ${open.transactionState}`
  }
  for (const { name, partitions } of world.truth.image.topics.all()) {
    for (const [partition, { leader }] of partitions.entries()) {
      const topics = [{ name, partitionIndexes: [partition] }]
      const answer = await client.ask(leader, DescribeProducers, 0, { topics })
      const { errorCode, activeProducers } = answer.topics[0]!.partitions[0]!
      if (errorCode !== ErrorCode.NONE) return `the producers of ${name}-${partition} are not known`
      const open = activeProducers.find(({ currentTxnStartOffset }) => currentTxnStartOffset >= 0)
      if (open === undefined) continue
      return `a transaction of producer ${open.producerId} in ${name}-${partition} has no marker`
    }
  }
  return null
}
