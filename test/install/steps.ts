export interface Step {
  readonly name: string
  readonly run: () => Promise<void>
}

/** Runs `jobs` steps at a time and prints their results. Returns how many failed. */
export async function runSteps(steps: readonly Step[], jobs: number): Promise<number> {
  const waiting = [...steps]
  let failed = 0
  const work = async () => {
    for (let step = waiting.shift(); step !== undefined; step = waiting.shift()) {
      const startedAt = Date.now()
      const error = await step.run().then(
        () => null,
        (cause: unknown) => (cause instanceof Error ? cause.message : String(cause)),
      )
      if (error !== null) failed++
      process.stdout.write(`${error === null ? 'ok  ' : 'FAIL'} ${step.name} (${Date.now() - startedAt} ms)\n`)
      if (error !== null) process.stdout.write(`${error.replace(/^/gm, '       ')}\n`)
    }
  }
  await Promise.all(Array.from({ length: jobs }, work))
  return failed
}
