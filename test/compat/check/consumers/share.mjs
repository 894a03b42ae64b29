// Variants: default, early (which accepts a record before the work).
import { KafkaClient } from '@kafkats/client'
import { brokers, variant, work } from './work.mjs'

const client = new KafkaClient({ brokers, clientId: 'shop', logLevel: 'error' })
await client.connect()
const consumer = client.shareConsumer({ groupId: 'billing', maxRecords: 1, acquireMode: 'record_limit' })
const onJob = async job => {
  if (variant === 'early') await job.ack()
  await work(job.key)
  if (variant !== 'early') await job.ack()
}
await consumer.runEach('orders', onJob, { concurrency: 1 })
