import type { Disk, DiskThreads } from '#storage/disk.js'
import { withMethods } from '../../../base/objects.js'

/**
 * Wraps the disk for one run of a node, to imitate `kill -9`. A node killed in-process would continue its asynchronous
 * I/O. So `kill` blocks new operations, and lets the next start wait for those in progress.
 */
export class KillableDisk {
  readonly disk: Disk
  readonly #underWay = new Set<Promise<unknown>>()
  #isKilled = false

  constructor(disk: Disk) {
    this.disk = withMethods(disk, {
      replaceFileAsync: (path, content, isStale) =>
        this.#run(() => disk.replaceFileAsync(path, content, () => this.#isKilled || isStale?.() === true)),
      removeAsync: path => this.#run(() => disk.removeAsync(path)),
      removeDirectoryAsync: path => this.#run(() => disk.removeDirectoryAsync(path)),
      syncDirectoryAsync: path => this.#run(() => disk.syncDirectoryAsync(path)),
      threads: () => this.#watchedThreads(disk.threads?.() ?? null),
    })
  }

  /** Blocks new operations. Resolves when all operations in progress have ended. */
  async kill(): Promise<void> {
    this.#isKilled = true
    await Promise.allSettled(this.#underWay)
  }

  /**
   * Wraps the disk's threaded operations so that they fail after the kill. If they seemed to succeed, the node would
   * acknowledge unwritten records. Only `close` still works, so that no descriptor stays open.
   */
  #watchedThreads(threads: DiskThreads | null): DiskThreads | null {
    if (threads === null) return null
    const get = (target: DiskThreads, name: keyof DiskThreads) => {
      // Leave out grouped appends, so that each append passes the check below.
      if (name === 'groupWriter') return undefined
      const operation = target[name]
      if (typeof operation !== 'function') return operation
      return (...parameters: unknown[]): Promise<unknown> => {
        if (this.#isKilled && name !== 'close') return Promise.reject(killedError())
        return this.#track(Reflect.apply(operation, target, parameters))
      }
    }
    return new Proxy(threads, { get })
  }

  #run(begin: () => Promise<void>): Promise<void> {
    return this.#isKilled ? Promise.resolve() : this.#track(begin())
  }

  #track<T>(step: Promise<T>): Promise<T> {
    this.#underWay.add(step)
    const over = () => this.#underWay.delete(step)
    step.then(over, over)
    return step
  }
}

function killedError(): Error {
  return Object.assign(new Error('ECANCELED: the node was killed'), { code: 'ECANCELED' })
}
