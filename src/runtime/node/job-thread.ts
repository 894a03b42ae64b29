import type { Worker } from 'node:worker_threads'
import { startThread } from '#storage/system/node-start-thread.js'
import type { Millis } from '../ports.js'
import { startTimer } from './real-time.js'

/** A thread without jobs ends after this time, which frees its memory. */
export const IDLE_MS: Millis = 10_000
/** After a thread has failed, jobs are refused for this time, so that they do not keep starting new threads. */
export const RETRY_MS: Millis = 10_000
/** How many jobs are sent to the thread at once. This bounds memory, because sending a job copies its data. */
const SENT_MAX = 2

export interface JobMessage<Job> {
  readonly id: number
  readonly job: Job
}

export interface OutcomeMessage<Outcome> {
  readonly id: number
  readonly outcome: Outcome
}

/** Prepares a job for `postMessage`. Returns the job to send, and the buffers to transfer. */
export type Pack<Job> = (job: Job) => readonly [Job, ArrayBuffer[]]

interface Pending<Job, Outcome> extends JobMessage<Job> {
  readonly resolve: (outcome: Outcome) => void
  readonly reject: (error: unknown) => void
}

/** Returns the URL of a worker script in the same folder as `moduleUrl`. In the bundle, scripts are CommonJS. */
export function scriptBeside(moduleUrl: string, name: string): URL {
  return new URL(`${name}.${moduleUrl.endsWith('.cjs') ? 'cjs' : 'js'}`, moduleUrl)
}

export function startWorker(script: URL, workerData?: unknown): Worker {
  return startThread(script, { workerData, resourceLimits: { maxYoungGenerationSizeMb: 4 } })
}

/** One worker thread and its jobs, in the order of their arrival. The thread starts with the first job. */
export class JobThread<Job, Outcome> {
  readonly #script: URL
  readonly #pack: Pack<Job>
  readonly #waiting: Pending<Job, Outcome>[] = []
  readonly #sent = new Map<number, Pending<Job, Outcome>>()
  #worker: Worker | null = null
  #failure: unknown = null
  #nextId = 0
  #cancelIdle = (): void => {}

  constructor(script: URL, pack: Pack<Job> = job => [job, []]) {
    this.#script = script
    this.#pack = pack
  }

  attempt(job: Job): Promise<Outcome> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    return new Promise((resolve, reject) => {
      this.#waiting.push({ id: this.#nextId++, job, resolve, reject })
      this.#send()
    })
  }

  #send(): void {
    this.#cancelIdle()
    try {
      while (this.#sent.size < SENT_MAX && this.#waiting.length > 0) {
        const pending = this.#waiting.shift()!
        this.#sent.set(pending.id, pending)
        const [job, moved] = this.#pack(pending.job)
        this.#worker ??= this.#start()
        const message: JobMessage<Job> = { id: pending.id, job }
        this.#worker.postMessage(message, moved)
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
    const worker = startWorker(this.#script)
    const onEnd = (error: unknown): void => {
      if (this.#worker === worker) this.#fail(error)
    }
    worker.on('error', onEnd)
    worker.on('exit', code => onEnd(new Error(`the thread ended with code ${code}`)))
    worker.on('message', ({ id, outcome }: OutcomeMessage<Outcome>) => {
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
