import type { HttpRequest, Route } from '../http/route.js'
import type { ReplayedState } from './store/log.js'
import type { TopicLog } from './store/topic-log.js'

const NOT_FOUND = 404
const STORE_ERROR = 50001

/**
 * While the schemas topic has no leader, reads use the state in memory, which may lack the last writes. Clients take
 * "not found" as final. So such a response first waits for a leader, or becomes an error after which clients try again.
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
      return {
        ...response,
        status: 500,
        body: JSON.stringify({ error_code: STORE_ERROR, message: (error as Error).message }),
      }
    }
    return route.handle(request)
  }
  return { ...route, handle }
}
