import { availableParallelism } from 'node:os'
import type { Worker } from 'node:worker_threads'
import { compressionCode, sizeInBytes } from '#protocol/records/batch.js'
import { hasRoomForThread } from '#storage/system/node-limits.js'
import type { Logger, Millis, Summaries, ValidationPool } from '../ports.js'
import { readCgroupCpuLimit } from './cgroup-limits.js'
import { IDLE_MS, RETRY_MS, scriptBeside, startWorker } from './job-thread.js'
import { availableMemory } from './memory.js'
import { idleTime, now, startTimer } from './real-time.js'
import { ValidationSlots } from './validation-slots.js'

/**
 * The time that a thread saves for each byte of a batch, in nanoseconds, by compression code. It saves none without
 * compression or with snappy and lz4: their check costs only a few times as much as moving the bytes to another core.
 */
const NANOS_PER_BYTE = [0, 7, 0, 0, 4]
/** Less work than this stays on the event loop, because a hand-over takes about a fifth of it. */
const JOB_NANOS_MIN = 100_000

/** The process counts as busy if it has used this much of a core in the last window. */
const BUSY_CORES = 0.7
const WINDOW_MS: Millis = 250
/**
 * If the process gets no more than this with its threads, the event loop alone is faster: the other cores are taken, or
 * the clients send too little at once. The threads then rest, twice as long after each such window.
 */
const USEFUL_CORES = 1.1
const REST_MS_MAX: Millis = 4000

/** When this many jobs for each thread are unfinished, the event loop does the next one itself. */
const SLOTS_PER_THREAD = 6
/** Another thread starts when this many jobs for each are unfinished. */
const BACKLOG_PER_THREAD = 2
/** A thread needs up to 40 MiB. A node gets at most one for this much of its memory. */
const MEMORY_PER_THREAD_BYTES = 256 * 1024 * 1024

/** What the pool asks of its process and machine. Tests replace it. */
export interface PoolHost {
  /** The CPU time of all threads so far. */
  cpuTime(): Millis
  /** How long the event loop has been idle so far. */
  idleTime(): Millis
  /** The most threads for which the machine has cores and memory. */
  threadsMax(): number
  startWorker(slots: ValidationSlots): Worker
}

export const PROCESS_HOST: PoolHost = {
  cpuTime() {
    const { user, system } = process.cpuUsage()
    return (user + system) / 1000
  },
  idleTime,
  threadsMax() {
    // Bun and Deno do not report the idle time of their event loops.
    if (process.versions.bun !== undefined || process.versions.deno !== undefined) return 0
    if (!hasRoomForThread()) return 0
    // One core is the event loop's. A process that exceeds its CPU limit is paused, and the loop with it.
    const cores = Math.min(availableParallelism(), readCgroupCpuLimit())
    return Math.floor(Math.min(cores - 1, availableMemory() / MEMORY_PER_THREAD_BYTES))
  },
  startWorker: ({ count, memory }) => startWorker(scriptBeside(import.meta.url, 'batch-worker'), { count, memory }),
}

/**
 * Validates gzip and zstd batches on threads while the event loop is the bottleneck. That is the case if the process
 * uses most of a core, and a request has had to wait for the loop. Threads start one at a time while those that run are
 * busy too, and all end together when there is no work. If one fails, the loop takes over all unfinished jobs.
 */
export class NodeValidationPool implements ValidationPool {
  readonly #logger: Logger
  readonly #host: PoolHost
  /** The cores that the process has used in the last window. */
  #cores = 0
  #windowAt: Millis = now()
  #windowCpu: Millis
  /** Whether a thread was ready when the window began, and how many jobs the threads have got since. */
  #wasReady = false
  #windowJobs = 0
  #restMs: Millis = 0
  #restUntil: Millis = 0
  /** The idle time of the event loop when the last job was offered. */
  #idleAtOffer: Millis = -1

  #slots: ValidationSlots | null = null
  /** The caller's limit when `#slots` were made. Their number is fixed, so another limit needs new slots. */
  #slotsThreadsMax = 0
  #workers: Worker[] = []
  /** How many of `#workers` have started. */
  #ready = 0
  /** For each slot, the function that delivers its result; null if it is free. */
  #jobs: (((summaries: Summaries) => void) | null)[] = []
  #unfinished = 0
  #wasUsed = false
  #cancelIdle = (): void => {}
  /** No thread starts before this time. */
  #retryAt: Millis = 0
  #hasWarned = false

  constructor(logger: Logger, host = PROCESS_HOST) {
    this.#logger = logger
    this.#host = host
    this.#windowCpu = host.cpuTime()
  }

  isWanted(requestBytes: number, code: number): boolean {
    if (requestBytes * (NANOS_PER_BYTE[code] ?? 0) < JOB_NANOS_MIN) return false
    const time = now()
    if (time - this.#windowAt >= WINDOW_MS) this.#endWindow(time)
    return this.#cores >= BUSY_CORES && time >= this.#restUntil
  }

  #endWindow(time: Millis): void {
    const cpu = this.#host.cpuTime()
    this.#cores = (cpu - this.#windowCpu) / (time - this.#windowAt)
    if (this.#wasReady && this.#windowJobs > 0) {
      // A single poor window may be a stall of the disk, so it is followed by no rest.
      if (this.#cores < USEFUL_CORES) this.#restUntil = time + this.#restMs
      this.#restMs = this.#cores < USEFUL_CORES ? Math.min(2 * this.#restMs || WINDOW_MS, REST_MS_MAX) : 0
    }
    this.#windowAt = time
    this.#windowCpu = cpu
    this.#wasReady = this.#ready > 0
    this.#windowJobs = 0
  }

  summarize(buffer: Buffer, positions: readonly number[], threadsMax: number): Promise<Summaries> | null {
    let nanos = 0
    for (const at of positions) nanos += sizeInBytes(buffer, at) * (NANOS_PER_BYTE[compressionCode(buffer, at)] ?? 0)
    if (nanos < JOB_NANOS_MIN) return null
    if (this.#slots !== null && threadsMax !== this.#slotsThreadsMax) this.#stop()

    // A request that finds the loop and the threads idle would only be slowed down by a hand-over.
    const idle = this.#host.idleTime()
    const hasWaited = idle === this.#idleAtOffer || this.#unfinished > 0
    this.#idleAtOffer = idle
    if (!hasWaited) return null

    this.#collect()
    if (this.#unfinished >= this.#ready * BACKLOG_PER_THREAD) this.#grow(threadsMax)
    if (this.#unfinished >= this.#ready * SLOTS_PER_THREAD) return null
    const slot = this.#jobs.indexOf(null)
    this.#slots!.put(slot, buffer, positions)
    this.#unfinished++
    this.#windowJobs++
    this.#wasUsed = true
    return new Promise(resolve => {
      this.#jobs[slot] = resolve
    })
  }

  #collect(): void {
    const jobs = this.#jobs
    for (let slot = 0; slot < jobs.length; slot++) {
      const summaries = jobs[slot] === null ? null : this.#slots!.take(slot)
      if (summaries === null) continue
      jobs[slot]!(summaries)
      jobs[slot] = null
      this.#unfinished--
    }
  }

  /** Starts another thread, unless the machine has no time for those that run. */
  #grow(threadsMax: number): void {
    const count = this.#workers.length
    if (count >= threadsMax || count > this.#ready || this.#cores < count * BUSY_CORES + BUSY_CORES / 2) return
    if (now() < this.#retryAt) return
    try {
      if (this.#slots === null) {
        const allowed = Math.min(threadsMax, this.#host.threadsMax())
        if (allowed < 1) return this.#stop(RETRY_MS)
        this.#slots = new ValidationSlots(allowed * SLOTS_PER_THREAD)
        this.#slotsThreadsMax = threadsMax
        this.#jobs = new Array(this.#slots.count).fill(null)
        this.#stopWhenIdle()
      }
      if (count * SLOTS_PER_THREAD < this.#slots.count) this.#startWorker(this.#slots)
    } catch (error) {
      this.#fail(error)
    }
  }

  #startWorker(slots: ValidationSlots): void {
    const worker = this.#host.startWorker(slots)
    this.#workers.push(worker)
    const onEnd = (error: unknown): void => {
      if (this.#slots === slots) this.#fail(error)
    }
    worker.on('error', onEnd)
    worker.on('exit', code => onEnd(new Error(`the thread ended with code ${code}`)))
    worker.on('message', (hasStarted: boolean) => {
      if (this.#slots !== slots) return
      if (hasStarted) this.#ready++
      slots.listen()
      this.#collect()
    })
    worker.unref()
  }

  #stopWhenIdle(): void {
    this.#wasUsed = false
    this.#cancelIdle = startTimer(IDLE_MS, () => (this.#wasUsed ? this.#stopWhenIdle() : this.#stop()))
  }

  #fail(error: unknown): void {
    const message = 'a worker thread failed: batches are validated on the event loop, which uses one core'
    if (!this.#hasWarned) this.#logger.warn({ err: error }, message)
    this.#hasWarned = true
    this.#stop(RETRY_MS)
  }

  /** Ends all threads, and leaves their jobs to the event loop. Later threads get new slots. */
  #stop(pauseMs: Millis = 0): void {
    this.#cancelIdle()
    this.#retryAt = now() + pauseMs
    for (const worker of this.#workers.splice(0)) void worker.terminate()
    this.#slots = null
    this.#ready = 0
    for (const resolve of this.#jobs.splice(0)) resolve?.([])
    this.#unfinished = 0
  }
}
