import { KafkaClient } from '@kafkats/client'

const ATTEMPTS_MAX = 3

/** Calls `handle` for each job until `signal` aborts. A job that throws is tried again, by any worker. */
export async function runWorker({ brokers, clientId, signal, handle, onReady = () => {} }) {
  const client = new KafkaClient({ brokers, clientId, logLevel: 'error' })
  await client.connect()
  const onJob = async job => {
    try {
      await handle(job.value.toString())
    } catch {
      return job.deliveryCount < ATTEMPTS_MAX ? job.release() : job.reject()
    }
    await job.ack()
  }
  try {
    // Take one job at a time, so that idle workers get the others.
    const consumer = client.shareConsumer({ groupId: 'workers', maxRecords: 1, acquireMode: 'record_limit' })
    consumer.once('partitionsAssigned', onReady)
    await consumer.runEach('jobs', onJob, { concurrency: 1, signal })
  } finally {
    await client.disconnect()
  }
}
