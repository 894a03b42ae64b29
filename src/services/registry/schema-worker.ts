/** The worker thread that processes large schemas. Any error other than a schema error terminates it. */
import { parentPort } from 'node:worker_threads'
import type { JobMessage, OutcomeMessage } from '../../runtime/node/job-thread.js'
import { type SchemaJob, SchemaJobs, type SchemaOutcome } from '../../serde/formats/jobs.js'

const jobs = new SchemaJobs()
parentPort?.on('message', async ({ id, job }: JobMessage<SchemaJob>) => {
  const message: OutcomeMessage<SchemaOutcome> = { id, outcome: await jobs.run(job) }
  parentPort!.postMessage(message)
})
