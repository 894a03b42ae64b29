/**
 * The worker script for batch-threads.ts and validation-pool.ts. Any error other than invalid batch data terminates the
 * thread.
 */

import { parentPort, workerData } from 'node:worker_threads'
import { type JobOutcome, jobSteps } from '#protocol/records/jobs.js'
import type { SizedJob } from './batch-threads.js'
import { prepareCodecs } from './codecs.js'
import type { JobMessage, OutcomeMessage } from './job-thread.js'
import { now, soon } from './real-time.js'
import { ValidationSlots } from './validation-slots.js'

/** The time slice of a job. Jobs take turns, so that a long job does not hold up the others. */
const SLICE_MS = 10

/** Returns bytes that can be transferred to another thread. A view into a larger buffer is copied. */
function movable(bytes: Uint8Array): Uint8Array {
  return bytes.length === bytes.buffer.byteLength ? bytes : new Uint8Array(bytes)
}

function send(id: number, outcome: JobOutcome): void {
  let moved: Uint8Array | null = null
  const result = outcome.is === 'done' ? outcome.result : null
  if (result instanceof Uint8Array) {
    moved = movable(result)
    outcome = { is: 'done', result: moved }
  } else if (result !== null && 'rewritten' in result && result.rewritten !== null) {
    moved = movable(result.rewritten)
    outcome = { is: 'done', result: { ...result, rewritten: moved } }
  }
  const message: OutcomeMessage<JobOutcome> = { id, outcome }
  parentPort!.postMessage(message, moved === null ? [] : [moved.buffer as ArrayBuffer])
}

function proceed(id: number, steps: Iterator<void, JobOutcome>): void {
  const until = now() + SLICE_MS
  let step = steps.next()
  while (step.done !== true && now() < until) step = steps.next()
  if (step.done === true) send(id, step.value)
  else soon(() => proceed(id, steps))
}

prepareCodecs()
if (workerData?.memory !== undefined) {
  parentPort!.postMessage(true)
  new ValidationSlots(workerData.count, workerData.memory).serve(() => parentPort!.postMessage(false))
}
parentPort?.on('message', ({ id, job }: JobMessage<SizedJob>) => {
  proceed(id, jobSteps({ ...job, bytes: Buffer.from(job.bytes.buffer) }, job.isHuge))
})
