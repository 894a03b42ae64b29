import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { partitionOf } from '../../../base/java-order.js'
import { TRANSACTION_TOPIC } from '../../../controller/internal-topics.js'
import type { Operation } from './operation.js'

const TRANSACTION_TIMEOUT_MS = 1000

/** Fences the producer of a transactional id, which aborts its open transaction. */
export async function fence(operation: Operation, transactionalId: string): Promise<void> {
  const topic = operation.image.topics.byName(TRANSACTION_TOPIC)
  if (topic === undefined) return
  const request = { transactionalId, transactionTimeoutMs: TRANSACTION_TIMEOUT_MS }
  await operation.retry(async () => {
    const coordinator = operation.led(topic, partitionOf(transactionalId, topic.partitions.length))
    operation.expect(await operation.toLeader([coordinator], InitProducerId, request), 'the transaction coordinator')
  })
}
