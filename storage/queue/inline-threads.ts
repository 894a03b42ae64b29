import type { DiskThreads } from '../disk.js'
import type { QueueContext } from './queue-context.js'

/**
 * How long operations may occupy the event loop without a break. After that time, the next operation runs in a thread,
 * so that other work gets a turn.
 */
const SLICE_MS = 10

/**
 * Runs the small operations of `context.threads` on the event loop while the device is fast. A shutdown needs a dozen
 * such operations for each log, and handing an operation to a thread costs more than the operation itself.
 */
export function inlineThreads(context: QueueContext): DiskThreads {
  const { threads, system, now } = context
  let sliceEnd = -Infinity
  const run = async <T>(inline: () => T, onThread: () => Promise<T>): Promise<T> => {
    if (context.isFast && now() < sliceEnd) return inline()
    const result = await onThread()
    sliceEnd = now() + SLICE_MS
    return result
  }

  return {
    ...threads,
    open: (path, options) =>
      run(
        () => system.open(path, options),
        () => threads.open(path, options),
      ),
    append: (file, chunks) =>
      run(
        () => file.append(chunks),
        () => threads.append(file, chunks),
      ),
    close: file =>
      run(
        () => file.close(),
        () => threads.close(file),
      ),
    rename: (from, to) =>
      run(
        () => system.rename(from, to),
        () => threads.rename(from, to),
      ),
    makeDirectory: path =>
      run(
        () => system.makeDirectory(path),
        () => threads.makeDirectory(path),
      ),
  }
}
