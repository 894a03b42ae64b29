import { call, runNow } from './node-jobs.js'

/** An asynchronous operation that accesses a file by path, and so can race with a rename. */
export interface PathStep {
  readonly path: string
  /** Called before a synchronous call renames or removes `changed`, which is `path` or a folder above it. */
  beforeChange(changed: string): void
  /** Called with the new path if that change was a rename of `path`, or of a folder above it. */
  afterRename?(path: string): void
}

/** Creates the ENOENT error for a path that was renamed or removed, and may now lead to another file. */
export function movedError(path: string): Error {
  return Object.assign(new Error(`ENOENT: ${path} was moved or removed`), { code: 'ENOENT' })
}

/**
 * Warns running asynchronous operations before a synchronous call changes their path. A thread resolves a path some
 * time after its operation was started, so after a rename it could act on the wrong file.
 */
export class PathSteps {
  readonly #steps = new Set<PathStep>()

  async during<T>(step: PathStep, run: () => Promise<T>): Promise<T> {
    this.#steps.add(step)
    try {
      return await run()
    } finally {
      this.#steps.delete(step)
    }
  }

  beforeChange(path: string): void {
    for (const step of this.#steps) if (isWithin(step, path)) step.beforeChange(path)
  }

  rename(from: string, to: string): void {
    this.beforeChange(from)
    this.beforeChange(to)
    runNow(call('rename', from, to))
    for (const step of this.#steps) if (isWithin(step, from)) step.afterRename?.(to + step.path.slice(from.length))
  }
}

function isWithin(step: PathStep, path: string): boolean {
  return step.path === path || step.path.startsWith(`${path}/`)
}
