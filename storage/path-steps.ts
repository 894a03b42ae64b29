/** An operation off the event loop that finds its file by a path. */
export interface PathStep {
  readonly path: string
  /** A synchronous call is about to change `changed`, which is the path of the step or a folder above it. */
  beforeChange(changed: string): void
}

/** The error of a step whose folder was moved. Another folder may have taken the name in the meantime. */
export function movedError(path: string): Error {
  return Object.assign(new Error(`ENOENT: ${path} was moved or removed`), { code: 'ENOENT' })
}

/**
 * Keeps synchronous calls from overtaking asynchronous ones. A thread resolves a path some time after its operation was
 * started. By then the event loop may have renamed or replaced the file, and the thread would act on another one.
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
    for (const step of this.#steps) {
      if (step.path === path || step.path.startsWith(`${path}/`)) step.beforeChange(path)
    }
  }
}
