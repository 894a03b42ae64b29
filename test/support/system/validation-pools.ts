/** Validation threads that a test controls: a fake pool, the real pool on a fake machine, and a single real thread. */
import { once } from 'node:events'
import type { TestContext } from 'node:test'
import type { Worker } from 'node:worker_threads'
import { batchPositions, sizeInBytes } from '#protocol/records/batch.js'
import { type RecordSummary, summarizeBatch } from '#protocol/records/validate.js'
import { IDLE_MS } from '#src/runtime/node/job-thread.js'
import * as time from '#src/runtime/node/real-time.js'
import { NodeValidationPool, type PoolHost, PROCESS_HOST } from '#src/runtime/node/validation-pool.js'
import { ValidationSlots } from '#src/runtime/node/validation-slots.js'
import type { Millis, Summaries, ValidationPool } from '#src/runtime/ports.js'
import { keepingLogger } from '../quiet-logger.js'

/** The summary that a thread must deliver for a flawless batch. */
export function summaryOf(batch: Buffer): RecordSummary {
  const { timestampDeltaMin, timestampDeltaMax, indexOfMax, nullKeys, recordBytesMax } = summarizeBatch(batch, 0)!
  return { timestampDeltaMin, timestampDeltaMax, indexOfMax, nullKeys, recordBytesMax }
}

/** A pool that keeps each result until the test releases it. */
export class ManualPool implements ValidationPool {
  /** `release` delivers the true summaries, unless it gets others. */
  readonly jobs: { readonly batches: number; readonly release: (summaries?: Summaries) => void }[] = []
  isRefusing = false
  /** The limit that came with the latest offer. */
  threadsMax = -1

  isWanted(): boolean {
    return true
  }

  summarize(buffer: Buffer, positions: readonly number[], threadsMax: number): Promise<Summaries> | null {
    this.threadsMax = threadsMax
    if (this.isRefusing || positions.length === 0) return null
    const found = positions.map(at => summarizeBatch(Buffer.from(buffer.subarray(at, at + sizeInBytes(buffer, at))), 0))
    return new Promise(resolve => {
      this.jobs.push({ batches: positions.length, release: (summaries = found) => resolve(summaries) })
    })
  }

  /** Releases all results so far, the latest first. */
  releaseAll(): void {
    for (const job of this.jobs.splice(0).reverse()) job.release()
  }
}

/** A machine with real threads, whose load and time the test sets. */
class TestHost implements PoolHost {
  readonly workers: Worker[] = []
  /** The threads for which the machine has room. */
  room = 8
  /** Whether the event loop is idle between any two requests. */
  isLoopIdle = false
  /** A `stuck` thread starts, but never finishes a job. An `absent` one cannot be created. */
  nextThread: 'sound' | 'stuck' | 'absent' = 'sound'
  #cores = 0
  #cpu: Millis = 0
  #cpuAt: Millis = 0
  #idle: Millis = 0
  /** Only `run` moves this clock. In real time, a slow start of a thread would end a window of the pool. */
  #now: Millis = 0
  readonly #idleTimers = new Set<() => void>()

  constructor(t: TestContext) {
    const { startTimer } = time
    t.after(time.keepProcessAlive())
    t.after(() => Promise.all(this.workers.map(worker => worker.terminate())))
    const restore = time.replaceTime({
      ...time,
      now: () => this.#now,
      startTimer: (delayMs, wake) => {
        if (delayMs !== IDLE_MS) return startTimer(delayMs, wake)
        this.#idleTimers.add(wake)
        return () => void this.#idleTimers.delete(wake)
      },
    })
    t.after(restore)
  }

  /** Lets time pass. From now on, the process uses this many cores. */
  run(ms: Millis, cores: number): void {
    this.cpuTime()
    this.#cores = cores
    this.#now += ms
  }

  /** Fires the timers that end idle threads. They never fire by themselves. */
  fireIdleTimers(): void {
    const timers = [...this.#idleTimers]
    this.#idleTimers.clear()
    for (const wake of timers) wake()
  }

  cpuTime(): Millis {
    const at = time.now()
    this.#cpu += (at - this.#cpuAt) * this.#cores
    this.#cpuAt = at
    return this.#cpu
  }

  idleTime(): Millis {
    return this.isLoopIdle ? ++this.#idle : this.#idle
  }

  threadsMax(): number {
    return this.room
  }

  startWorker(slots: ValidationSlots): Worker {
    if (this.nextThread === 'absent') throw new Error('no more threads')
    // A stuck thread watches other slots than the pool's.
    const worker = PROCESS_HOST.startWorker(this.nextThread === 'stuck' ? new ValidationSlots(1) : slots)
    this.workers.push(worker)
    return worker
  }

  /** Waits until the latest thread has started. Call this in the turn that has created it. */
  async started(): Promise<void> {
    await once(this.workers.at(-1)!, 'message')
  }
}

/** The real pool, in a process that has been using `cores`. */
export function poolOnTestHost(t: TestContext, cores: number) {
  const host = new TestHost(t)
  const logger = keepingLogger()
  const pool = new NodeValidationPool(logger, host)
  host.run(1000, cores)
  return { pool, host, logger }
}

/** Starts a real thread with one slot. Returns a function that has it summarize batches, one call at a time. */
export async function startValidationThread(t: TestContext) {
  const slots = new ValidationSlots(1)
  const worker = PROCESS_HOST.startWorker(slots)
  t.after(() => worker.terminate())
  await once(worker, 'message')
  return async (batches: readonly Buffer[]): Promise<Summaries> => {
    const buffer = Buffer.concat(batches)
    slots.listen()
    slots.put(0, buffer, [...batchPositions(buffer)])
    await once(worker, 'message')
    return slots.take(0)!
  }
}
