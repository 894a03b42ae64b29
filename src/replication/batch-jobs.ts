import { type BatchJob, completeJob, type JobOutcome, jobSteps, type RunBatchJob } from '#protocol/records/jobs.js'
import type { BatchThreads, Logger } from '../runtime/ports.js'
import type { WorkBudget } from '../runtime/work-budget.js'

/**
 * Returns a function that runs batch jobs on the worker threads. If the threads fail or there are none, as in the
 * simulator, the job runs on the event loop in slices that `budget` allows.
 */
export function batchJobRunner(threads: BatchThreads | undefined, budget: WorkBudget, logger: Logger): RunBatchJob {
  let hasWarned = false
  const attempt = async (job: BatchJob, isHuge: boolean): Promise<JobOutcome> => {
    try {
      if (threads !== undefined) return await threads.attempt(job, isHuge)
    } catch (error) {
      const message = 'a worker thread failed: large batches are handled on the event loop, which delays other clients'
      if (!hasWarned) logger.warn({ err: error }, message)
      hasWarned = true
    }
    return attemptOnLoop(job, isHuge, budget)
  }
  return job => completeJob(job, attempt)
}

async function attemptOnLoop(job: BatchJob, isHuge: boolean, budget: WorkBudget): Promise<JobOutcome> {
  const steps = jobSteps({ ...job, bytes: Buffer.from(job.bytes) }, isHuge)
  const slice = (): JobOutcome | null => {
    while (budget.admit()) {
      const step = steps.next()
      if (step.done === true) return step.value
    }
    return null
  }
  const source = {}
  for (;;) {
    const outcome = await budget.later(source, job.bytes.length, slice)
    if (outcome !== null) return outcome
  }
}
