import type { BatchJob, JobOutcome } from '#protocol/records/jobs.js'
import type { BatchThreads } from '../ports.js'
import { JobThread, type Pack, scriptBeside } from './job-thread.js'

export type SizedJob = BatchJob & { readonly isHuge: boolean }

const withOwnBytes: Pack<SizedJob> = job => {
  const bytes = Buffer.allocUnsafeSlow(job.bytes.length)
  bytes.set(job.bytes)
  return [{ ...job, bytes }, [bytes.buffer as ArrayBuffer]]
}

/** Creates the two threads for batch jobs. Huge jobs get their own thread, because they may take minutes. */
export function createBatchThreads(script = scriptBeside(import.meta.url, 'batch-worker')): BatchThreads {
  const newThread = () => new JobThread<SizedJob, JobOutcome>(script, withOwnBytes)
  const [usual, huge] = [newThread(), newThread()]
  return { attempt: (job, isHuge) => (isHuge ? huge : usual).attempt({ ...job, isHuge }) }
}

let shared: BatchThreads | undefined

/** Returns the batch threads that all nodes of this process share. */
export function processBatchThreads(): BatchThreads {
  return (shared ??= createBatchThreads())
}
