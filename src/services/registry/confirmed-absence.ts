import type { ReplayedState } from '../../serde/registry/stored/replayed-log.js'
import type { HttpRequest, Route } from '../http/route.js'
import { errors } from './operations/errors.js'
import type { TopicLog } from './store/topic-log.js'

const NOT_FOUND = 404

/**
 * Wraps a route so that it never answers 404 from stale state, because clients take "not found" as final. If the
 * schemas topic had no reachable leader, it waits for one and repeats the request, or returns a retriable error.
 */
export function withConfirmedAbsence(
  route: Route,
  log: Pick<TopicLog<ReplayedState>, 'staleReads' | 'confirm'>,
): Route {
  const handle = async (request: HttpRequest) => {
    const { staleReads } = log
    const response = await route.handle(request)
    if (response.status !== NOT_FOUND || log.staleReads === staleReads) return response
    try {
      await log.confirm()
    } catch (error) {
      const { status, code, message } = errors.storeFailed((error as Error).message)
      return { ...response, status, body: JSON.stringify({ error_code: code, message }) }
    }
    return route.handle(request)
  }
  return { ...route, handle }
}
