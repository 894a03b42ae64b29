import { Worker, type WorkerOptions } from 'node:worker_threads'
import { hasRoomForThread } from './node-limits.js'

/**
 * Starts a worker thread. Every thread starts here, which `test/tidy.test.ts` checks. Throws if the process cannot have
 * another thread, so each caller needs a way to do its work without one.
 */
export function startThread(script: URL | string, options: WorkerOptions): Worker {
  if (!hasRoomForThread()) throw new Error('the limit of address space (ulimit -v) leaves no room for a thread')
  // Clear `execArgv`, which may preload a test runner or a tracer that the thread does not need.
  return new Worker(script, { ...options, execArgv: [] })
}
