import { HttpError } from '../../base/http.js'
import { type AuditLog, NOT_LOGGED_IN, SUCCESS } from '../../request/audit/audit-log.js'
import { ANONYMOUS, principalText, userPrincipal } from '../../security/principal.js'
import type { HttpRequest, HttpResponse } from '../http/route.js'
import type { ConsoleRoute } from './route.js'
import type { User } from './user.js'

/** Producing a record is not an administrative change. */
const PRODUCE_PATH = '/api/messages'
/** The query parameters that name an object. The body is never logged, because it may contain a password. */
const NAMES = ['topic', 'subject']

/**
 * Logs a request that may change the cluster, when its response is ready. The change itself gets its own line, but
 * brokers see it come from the console's host. Only this line has the address of the browser.
 */
export async function auditConsoleRequest(
  log: Pick<AuditLog, 'write'> | undefined,
  { method, path }: ConsoleRoute,
  { clientAddress, query }: HttpRequest,
  user: User | null,
  response: Promise<HttpResponse>,
): Promise<HttpResponse> {
  if (log === undefined || path === PRODUCE_PATH) return response
  let result = SUCCESS
  try {
    return await response
  } catch (error) {
    result = `HTTP ${error instanceof HttpError ? error.status : 500}`
    throw error
  } finally {
    const principal = user === null ? NOT_LOGGED_IN : principalText(userPrincipal(user.identity.name ?? ANONYMOUS.name))
    const name = NAMES.find(one => query.has(one))
    const object = name === undefined ? 'cluster' : `${name} ${query.get(name)}`
    log.write(`Console ${method} ${path}`, { principal, client: clientAddress }, { object, result })
  }
}
