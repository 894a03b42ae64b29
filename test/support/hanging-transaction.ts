import assert from 'node:assert/strict'
import { DescribeProducers } from '#protocol/messages/describe-producers.js'
import { askAddress } from './cluster-client.js'
import { TransactionalProducer } from './transactional-producer.js'
import { eventually } from './wait.js'

/** Without this option, leaders refuse the write that makes a transaction hang. */
export const UNVERIFIED = { 'transaction.partition.verification.enable': 'false' }

/**
 * Makes a transaction hang in the usual way: a batch arrives after the marker of its transaction. Writes the values
 * 'early' and 'late', and returns the producer, which has no open transaction.
 */
export async function hangTransaction(address: string, id: string, topic: string, isCommitted = false) {
  const producer = new TransactionalProducer(() => [address], id, 0)
  await producer.init()
  await producer.send(topic, 0, ['early'])
  await producer.end(isCommitted)
  // The coordinator responds before it writes the marker.
  await eventually(async () => {
    const { topics } = await askAddress(address, DescribeProducers, {
      topics: [{ name: topic, partitionIndexes: [0] }],
    })
    const own = topics[0]!.partitions[0]!.activeProducers.find(one => one.producerId === producer.identity.producerId)
    assert.equal(own?.currentTxnStartOffset, -1)
  })
  await producer.sendLate(topic, 0, ['late'])
  return producer
}
