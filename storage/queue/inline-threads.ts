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
  const either =
    <Values extends unknown[], T>(onThread: (...values: Values) => Promise<T>, inline: (...values: Values) => T) =>
    async (...values: Values): Promise<T> => {
      if (context.isFast && now() < sliceEnd) return inline(...values)
      const result = await onThread.apply(threads, values)
      sliceEnd = now() + SLICE_MS
      return result
    }

  return {
    ...threads,
    open: either(threads.open, (path, options?) => system.open(path, options)),
    append: either(threads.append, (file, chunks) => file.append(chunks)),
    close: either(threads.close, file => file.close()),
    rename: either(threads.rename, (from, to) => system.rename(from, to)),
    makeDirectory: either(threads.makeDirectory, path => system.makeDirectory(path)),
  }
}
