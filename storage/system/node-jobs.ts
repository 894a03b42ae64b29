/** Sequences of system calls that are written once, and run either on the event loop or off it. */
import fs from 'node:fs'
import { type Calls, offLoop } from './node-calls.js'
import { patientlyNow } from './node-patience.js'

/** A generator that yields system calls, and is resumed with their results or errors. */
export type SystemJob<T> = Generator<readonly [name: keyof Calls, ...parameters: unknown[]], T, unknown>

export function* call<Name extends keyof Calls>(
  name: Name,
  ...parameters: Parameters<Calls[Name]>
): SystemJob<ReturnType<Calls[Name]>> {
  return (yield [name, ...parameters]) as ReturnType<Calls[Name]>
}

/** Returns null if the job fails. */
export function* attempt<T>(job: SystemJob<T>): SystemJob<T | null> {
  try {
    return yield* job
  } catch {
    return null
  }
}

export function runNow<T>(job: SystemJob<T>): T {
  let step = job.next()
  while (!step.done) {
    const [name, ...parameters] = step.value
    let result: unknown
    try {
      result = patientlyNow(name, () => Reflect.apply(Reflect.get(fs, `${name}Sync`), fs, parameters))
    } catch (error) {
      step = job.throw(error)
      continue
    }
    step = job.next(result)
  }
  return step.value
}

export async function runOffLoop<T>(job: SystemJob<T>, run: typeof offLoop = offLoop): Promise<T> {
  let step = job.next()
  while (!step.done) {
    const running: Promise<unknown> = Reflect.apply(run, undefined, step.value)
    step = await running.then(
      result => job.next(result),
      error => job.throw(error),
    )
  }
  return step.value
}
