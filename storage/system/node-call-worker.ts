import type { Worker } from 'node:worker_threads'
import type { CallWorker } from './call-lanes.js'
import { startThread } from './node-start-thread.js'

/** A call for a worker: the name of a `node:fs` function, 'prefetch' or 'writeAll', and its arguments. */
export interface NamedCall {
  readonly name: string
  readonly parameters: readonly unknown[]
  settle(error: unknown, result?: unknown): void
}

export interface WorkerEvents {
  onReady(): void
  /** Called when the worker has ended. `wasReady` is false if it could not start. */
  onEnd(wasReady: boolean): void
}

interface Answer {
  readonly result?: unknown
  readonly carrier?: Uint8Array
  readonly error?: { readonly message: string }
}

/** The maximum size of one read or write. The size is limited because the data is copied between threads. */
const COPY_BYTES_MAX = 1024 * 1024
const IDLE_MS = 30_000

const script = `
const fs = require('node:fs')
const { parentPort } = require('node:worker_threads')
let scratch
function writeAll(bytes, plan) {
  for (let index = 0, start = 0; index < plan.length; index += 3) {
    const descriptor = plan[index], position = plan[index + 1], length = plan[index + 2]
    for (let done = 0; done < length; ) {
      done += fs.writeSync(descriptor, bytes, start + done, length - done, position + done)
    }
    start += length
  }
}
function answer(name, parameters) {
  if (name === 'writeAll') return { result: writeAll(...parameters) }
  if (name === 'prefetch') {
    scratch ??= new Uint8Array(${COPY_BYTES_MAX})
    return { result: fs.readSync(parameters[0], scratch, 0, Math.min(parameters[2], scratch.length), parameters[1]) }
  }
  const result = fs[name + 'Sync'](...parameters)
  if (!name.includes('stat')) return { result }
  const { size, mtimeMs, mode, uid, gid, dev, ino, type, blocks, bavail, bsize, frsize } = result
  return { result: { size, mtimeMs, mode, uid, gid, dev, ino, type, blocks, bavail, bsize, frsize } }
}
parentPort.on('message', ([name, parameters, carrier]) => {
  try {
    parentPort.postMessage({ ...answer(name, parameters), carrier }, carrier ? [carrier.buffer] : [])
  } catch (error) {
    parentPort.postMessage({ error: { ...error, code: error.code, message: error.message } })
  }
})
parentPort.postMessage({})
`

/** A worker thread that makes synchronous system calls. It ends when it has been idle for a while. */
export class NodeCallWorker implements CallWorker<NamedCall> {
  readonly #worker: Worker
  readonly #events: WorkerEvents
  #running: { readonly call: NamedCall; readonly done: (hasEnded: boolean) => void } | null = null
  #state: 'starting' | 'ready' | 'ended' = 'starting'
  /** Whether the worker has completed a call since the last idle check. */
  #isUsed = false
  /**
   * Takes the data of reads and writes to the worker and back. With a new buffer for each call, every thread would
   * collect tens of MiB of garbage.
   */
  #carrier: Uint8Array | undefined

  constructor(events: WorkerEvents) {
    this.#events = events
    // `trackUnmanagedFds: false` keeps the files that the worker opened from being closed when it exits. The empty
    // `env` keeps it from loading the process's preload modules.
    const resourceLimits = { maxYoungGenerationSizeMb: 1, codeRangeSizeMb: 4 }
    this.#worker = startThread(script, { eval: true, trackUnmanagedFds: false, env: {}, resourceLimits })
    this.#worker.on('message', (answer: Answer) => this.#onAnswer(answer))
    this.#worker.on('error', error => this.#end(error))
    this.#worker.on('exit', () => this.#end(null))
  }

  run(call: NamedCall, done: (hasEnded: boolean) => void): void {
    this.#running = { call, done }
    this.#worker.ref()
    const [descriptor, data, ...rest] = call.parameters
    if (call.name === 'writev') {
      this.#postWithCarrier(call, carrier => [descriptor, [copyFirstBytes(data as Uint8Array[], carrier)], ...rest])
    } else if (call.name === 'read' && !((data as Uint8Array).buffer instanceof SharedArrayBuffer)) {
      const length = Math.min(rest[1] as number, COPY_BYTES_MAX)
      this.#postWithCarrier(call, carrier => [descriptor, carrier, 0, length, rest[2]])
    } else {
      this.#worker.postMessage([call.name, call.parameters])
    }
  }

  #postWithCarrier({ name }: NamedCall, parametersWith: (carrier: Uint8Array) => unknown[]): void {
    const carrier = this.#carrier ?? new Uint8Array(COPY_BYTES_MAX)
    this.#carrier = undefined
    this.#worker.postMessage([name, parametersWith(carrier), carrier], [carrier.buffer as ArrayBuffer])
  }

  #onAnswer({ result, carrier, error }: Answer): void {
    this.#worker.unref()
    this.#isUsed = true
    if (this.#running === null) {
      this.#state = 'ready'
      this.#endIfIdle()
      this.#events.onReady()
      return
    }
    const { call, done } = this.#running
    this.#running = null
    const [, target, offset] = call.parameters as [number, Uint8Array, number]
    if (carrier !== undefined && call.name === 'read') target.set(carrier.subarray(0, result as number), offset)
    this.#carrier ??= carrier
    done(false)
    call.settle(error && Object.assign(new Error(error.message), error), result)
  }

  #endIfIdle(): void {
    if (this.#state === 'ended') return
    if (this.#isUsed || this.#running !== null) afterDelay(IDLE_MS, () => this.#endIfIdle())
    else this.#end(null)
    this.#isUsed = false
  }

  #end(cause: unknown): void {
    if (this.#state === 'ended') return
    const wasReady = this.#state === 'ready'
    this.#state = 'ended'
    void this.#worker.terminate()
    // Fail the running call with EIO, because it is unknown whether it took effect.
    this.#running?.call.settle(
      Object.assign(new Error('EIO: a thread for files has ended', { cause }), { code: 'EIO' }),
    )
    this.#events.onEnd(wasReady)
    this.#running?.done(true)
  }
}

function copyFirstBytes(chunks: readonly Uint8Array[], bytes: Uint8Array): Uint8Array {
  let at = 0
  for (const chunk of chunks) {
    const part = chunk.subarray(0, bytes.length - at)
    bytes.set(part, at)
    at += part.length
  }
  return bytes.subarray(0, at)
}

type WaitAsync = (cell: Int32Array, index: number, value: number, ms: number) => { readonly value: Promise<string> }

/**
 * Calls `wake` after `ms`, which must be more than 0. It does not keep the process alive, and the fake timers of test
 * libraries do not stop it.
 */
export function afterDelay(ms: number, wake: () => void): void {
  const { waitAsync } = Atomics as unknown as { readonly waitAsync: WaitAsync }
  void waitAsync(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms).value.then(wake)
}
