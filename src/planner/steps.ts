/** Work that pauses often, so that `inSlices` can run it on an event loop that has other duties. */
export type Steps<Result = void> = Generator<void, Result>

/** Whether a loop over cheap rounds should pause at this round. */
export function isPause(round: number): boolean {
  return (round & 255) === 0
}

export function finished<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}
