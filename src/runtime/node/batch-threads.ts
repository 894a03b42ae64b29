import { Worker } from 'node:worker_threads'
import type { BatchJob, JobOutcome } from '#protocol/records/jobs.js'
import type { BatchThreads } from '../../replication/batch-jobs.js'
import type { Millis } from '../ports.js'
import { startTimer } from './real-time.js'

/** A thread without jobs ends after this time, which frees its memory. */
const IDLE_MS: Millis = 10_000
/** After a thread has failed, jobs are refused for this time, so that not each of them starts another one. */
const RETRY_MS: Millis = 10_000
/** How many jobs a thread has at a time. Only these have a copy of their bytes. */
const SENT_MAX = 2

export interface JobMessage {
  readonly id: number
  readonly job: BatchJob
  readonly isHuge: boolean
}

export interface OutcomeMessage {
  readonly id: number
  readonly outcome: JobOutcome
}

interface Pending extends JobMessage {
  readonly resolve: (outcome: JobOutcome) => void
  readonly reject: (error: unknown) => void
}

/** One worker thread and its jobs, in the order of their arrival. The thread starts with the first job. */
class Lane {
  readonly #script: URL
  readonly #waiting: Pending[] = []
  readonly #sent = new Map<number, Pending>()
  #worker: Worker | null = null
  #failure: unknown = null
  #nextId = 0
  #cancelIdle = (): void => {}

  constructor(script: URL) {
    this.#script = script
  }

  attempt(job: BatchJob, isHuge: boolean): Promise<JobOutcome> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    return new Promise((resolve, reject) => {
      this.#waiting.push({ id: this.#nextId++, job, isHuge, resolve, reject })
      this.#send()
    })
  }

  #send(): void {
    this.#cancelIdle()
    try {
      while (this.#sent.size < SENT_MAX && this.#waiting.length > 0) {
        const pending = this.#waiting.shift()!
        const { id, job, isHuge } = pending
        this.#sent.set(id, pending)
        const bytes = Buffer.allocUnsafeSlow(job.bytes.length)
        bytes.set(job.bytes)
        this.#worker ??= this.#start()
        const message: JobMessage = { id, job: { ...job, bytes }, isHuge }
        this.#worker.postMessage(message, [bytes.buffer as ArrayBuffer])
        this.#worker.ref()
      }
    } catch (error) {
      this.#fail(error)
    }
    if (this.#sent.size > 0 || this.#worker === null) return
    this.#worker.unref()
    this.#cancelIdle = startTimer(IDLE_MS, () => this.#stop())
  }

  #start(): Worker {
    // The options of the process may load the code of a test runner or a tracer, which the thread does not need.
    const worker = new Worker(this.#script, { execArgv: [], resourceLimits: { maxYoungGenerationSizeMb: 4 } })
    const onEnd = (error: unknown): void => {
      if (this.#worker === worker) this.#fail(error)
    }
    worker.on('error', onEnd)
    worker.on('exit', code => onEnd(new Error(`the thread ended with code ${code}`)))
    worker.on('message', ({ id, outcome }: OutcomeMessage) => {
      this.#sent.get(id)?.resolve(outcome)
      this.#sent.delete(id)
      this.#send()
    })
    return worker
  }

  #stop(): void {
    void this.#worker?.terminate()
    this.#worker = null
  }

  #fail(error: unknown): void {
    this.#stop()
    this.#failure = error
    startTimer(RETRY_MS, () => {
      this.#failure = null
    })
    for (const { reject } of [...this.#sent.values(), ...this.#waiting.splice(0)]) reject(error)
    this.#sent.clear()
  }
}

/** The bundle has the script of the threads as CommonJS, next to the script with this module. */
function ownScript(): URL {
  return new URL(import.meta.url.endsWith('.cjs') ? 'batch-worker.cjs' : 'batch-worker.js', import.meta.url)
}

/** Huge jobs have a thread of their own, because they may take minutes. */
export function createBatchThreads(script = ownScript()): BatchThreads {
  const [usual, huge] = [new Lane(script), new Lane(script)]
  return { attempt: (job, isHuge) => (isHuge ? huge : usual).attempt(job, isHuge) }
}

let shared: BatchThreads | undefined

/** The threads of this process. All of its nodes share them. */
export function processBatchThreads(): BatchThreads {
  return (shared ??= createBatchThreads())
}
