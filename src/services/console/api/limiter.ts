import { Limiter } from '#storage/queue/limiter.js'
import { HttpError } from '../../../base/http.js'

const WAITING_MAX = 200

/** Returns a function that runs at most `runningMax` tasks at a time, and fails with 503 if its queue is full. */
export function limiter(runningMax: number): <T>(task: () => Promise<T>) => Promise<T> {
  const slots = new Limiter(runningMax)
  return async task => {
    if (slots.waiting >= WAITING_MAX) throw new HttpError(503, 'too many requests are waiting: try again')
    return await slots.run(task)
  }
}
