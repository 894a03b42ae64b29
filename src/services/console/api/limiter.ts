import { HttpError } from '../../http/route.js'

const WAITING_MAX = 200

/** Runs a limited number of tasks at a time, which bounds their memory. The others wait in order. */
export function limiter(runningMax: number): <T>(task: () => Promise<T>) => Promise<T> {
  const waiting: (() => void)[] = []
  let running = 0
  return async task => {
    if (waiting.length >= WAITING_MAX) throw new HttpError(503, 'too many requests are waiting: try again')
    if (running < runningMax) running++
    else await new Promise<void>(resolve => waiting.push(resolve))
    try {
      return await task()
    } finally {
      if (waiting.length > 0) waiting.shift()!()
      else running--
    }
  }
}
