import { Limiter } from '#storage/queue/limiter.js'
import { HttpError } from '../../../base/http.js'

const WAITING_MAX = 200

/** Runs a limited number of tasks at a time, which bounds their memory. The others wait in order. */
export function limiter(runningMax: number): <T>(task: () => Promise<T>) => Promise<T> {
  const slots = new Limiter(runningMax)
  return async task => {
    if (slots.waiting >= WAITING_MAX) throw new HttpError(503, 'too many requests are waiting: try again')
    return await slots.run(task)
  }
}
