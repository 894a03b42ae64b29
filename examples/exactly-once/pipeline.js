import { Kafka, logLevel } from 'kafkajs'

const GROUP = 'receipts'

/**
 * Starts a pipeline that writes exactly one receipt for each payment. Run one instance at a time.
 * After an error, the pipeline stops and `crashed` resolves. A new instance continues at the last committed offset.
 */
export async function startPipeline(brokers) {
  const client = new Kafka({ brokers, logLevel: logLevel.NOTHING })

  const producer = client.producer({ transactionalId: 'receipts', idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  // The first transaction() aborts what the previous instance left open. Do that before the consumer reads its offsets.
  let transaction = await producer.transaction()

  const consumer = client.consumer({ groupId: GROUP, retry: { retries: 0, restartOnFailure: async () => false } })
  const crashed = new Promise(resolve => consumer.on(consumer.events.CRASH, event => resolve(event.payload.error)))
  await consumer.connect()
  await consumer.subscribe({ topic: 'payments', fromBeginning: true })
  await consumer.run({
    autoCommit: false,
    eachMessage: async ({ topic, partition, message }) => {
      await transaction.send({ topic: 'receipts', messages: [{ value: `received ${message.value}` }] })
      // A group commits the offset of the next record to read.
      const offset = String(BigInt(message.offset) + 1n)
      await transaction.sendOffsets({
        consumerGroupId: GROUP,
        topics: [{ topic, partitions: [{ partition, offset }] }],
      })
      await transaction.commit()
      transaction = await producer.transaction()
    },
  })

  const stop = async () => {
    await consumer.disconnect()
    await producer.disconnect()
  }
  return { crashed, stop }
}
