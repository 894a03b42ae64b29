/** Runs Ajv and re2js under a time limit, because a Budget cannot count the steps inside those libraries. */
import { type Context, createContext, runInContext } from 'node:vm'
import { leaveBriefWork } from '../budget.js'
import { FormatError } from '../format.js'

export const TIME_MS_MAX = 1000

let context: Context | undefined

export function tooSlow(subject: string): FormatError {
  return new FormatError(`${subject} takes longer than ${TIME_MS_MAX} ms`)
}

/** Runs `work` with a timeout. `work` must not change shared state, because V8 may terminate it at any point. */
export function withinTimeLimit<T>(subject: string, work: () => T): T {
  leaveBriefWork()
  context ??= createContext()
  context.work = work
  try {
    return runInContext('work()', context, { timeout: TIME_MS_MAX })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error
    throw tooSlow(subject)
  } finally {
    context.work = undefined
  }
}
