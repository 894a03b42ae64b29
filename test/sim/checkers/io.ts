import type { File } from '#storage/disk.js'
import { failureMarkerName } from '#storage/file-names.js'
import type { SimNode } from '../node.js'
import type { World } from '../world.js'
import { Violation } from './history.js'

/** The threads of one directory: for writes, reads, syncs, removals and the probe, and those of the metadata log. */
const THREADS_MAX = 4 + 8 + 4 + 4 + 1 + 5

/** What the adaptive mode does on the event loop while it takes a directory to be fast. */
const INLINE_WHILE_FAST = ['append', 'space']
/** The same if all topics sync every write. */
const INLINE_WHILE_SYNCING = ['space']

/** Checks how one process uses its disk. */
export class IoChecker {
  readonly #world: World
  readonly #node: SimNode
  /** The number of operations on threads, by directory. */
  readonly #running = new Map<string, number>()
  readonly #changing = new Set<File>()
  /** The inodes of segments with a failed append. */
  readonly #failed = new WeakSet<object>()

  constructor(world: World, node: SimNode) {
    this.#world = world
    this.#node = node
  }

  /** The code under test must not catch the error, so this does not throw. */
  #fail(text: string): void {
    this.#world.fail(new Violation(text))
  }

  /** The event loop makes a call that waits if the device is slow, whether or not it is slow now. */
  blocks(operation: string, path: string): void {
    const { id, state, ioMode } = this.#node
    const allowed = this.#world.plan.isFlushed ? INLINE_WHILE_SYNCING : INLINE_WHILE_FAST
    if (state !== 'up' || ioMode === 'inline' || (ioMode === 'adaptive' && allowed.includes(operation))) return
    // A process that is about to exit has nothing else to do.
    if (path.endsWith(failureMarkerName) && this.#node.mayEnd) return
    const { stackTraceLimit } = Error
    Error.stackTraceLimit = 30
    const stack = new Error().stack!.split('\n').filter(line => line.includes('/dist/') && !line.includes('/test/'))
    Error.stackTraceLimit = stackTraceLimit
    this.#fail(
      `the event loop never waits for a disk: node ${id} (${ioMode}): ${operation} ${path}\n${stack.join('\n')}`,
    )
  }

  /** An operation was given to a thread. `file` is the file that it changes. Call the result when it has ended. */
  began(path: string, file: File | null): () => void {
    const { id, ioMode } = this.#node
    const directory = directoryIn(path)
    const running = (this.#running.get(directory) ?? 0) + 1
    this.#running.set(directory, running)
    if (running > THREADS_MAX && ioMode !== 'inline') {
      this.#fail(`queues are bounded: node ${id} runs ${running} operations in ${directory} at once`)
    }
    if (file !== null && this.#changing.has(file)) {
      this.#fail(`writes keep their order: node ${id} changes ${path} on two threads at once`)
    }
    if (file !== null) this.#changing.add(file)
    return () => {
      this.#running.set(directory, this.#running.get(directory)! - 1)
      if (file !== null) this.#changing.delete(file)
    }
  }

  /** Runs an append. After one has failed, a later one would leave a gap in the offsets of the log. */
  appends(path: string, inode: object, append: () => void): void {
    if (this.#failed.has(inode)) {
      this.#fail(`writes keep their order: node ${this.#node.id} appends to ${path} after a failed append`)
    }
    try {
      append()
    } catch (error) {
      if (path.endsWith('.log')) this.#failed.add(inode)
      throw error
    }
  }
}

/** The log directory of a path, or of the description of an I/O operation. */
export function directoryIn(what: string): string {
  return /\/[^/ ]+/.exec(what)?.[0] ?? ''
}
