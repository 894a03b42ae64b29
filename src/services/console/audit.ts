import { HttpError } from '../../base/http.js'
import { type AuditLog, NOT_LOGGED_IN, SUCCESS } from '../../request/audit/audit-log.js'
import { ANONYMOUS, principalText, userPrincipal } from '../../security/principal.js'
import type { HttpRequest, HttpResponse } from '../http/route.js'
import type { ConsoleRoute } from './route.js'
import type { User } from './user.js'

/** Producing a record is not an administrative change. */
const PRODUCE_PATH = '/api/messages'

type Fields = Readonly<Record<string, unknown>>

/** How the requests under each path name their object. No other field is logged, because it may be a password. */
const OBJECTS: readonly (readonly [pathPrefix: string, namesOf: (fields: Fields) => Fields])[] = [
  ['/api/topic', ({ topic }) => ({ topic })],
  ['/api/subject', ({ subject }) => ({ subject })],
  ['/api/groups/', ({ group }) => ({ group })],
  ['/api/access/users', ({ user }) => ({ user })],
  ['/api/access/quotas', ({ entity }) => pick(Object(entity), ['client-id', 'ip', 'user'])],
  [
    '/api/configs',
    ({ type, name }) => (type === 'topic' || type === 'broker' || type === 'group' ? { [type]: name } : {}),
  ],
  ['/api/nodes/uncordon', ({ broker }) => ({ broker })],
]

/**
 * Logs a request that may change the cluster, when its response is ready. The change itself gets its own line, but
 * brokers see it come from the console's host. Only this line has the address of the browser.
 */
export async function auditConsoleRequest(
  log: Pick<AuditLog, 'write'> | undefined,
  route: ConsoleRoute,
  request: HttpRequest,
  user: User | null,
  response: Promise<HttpResponse>,
): Promise<HttpResponse> {
  const { method, path } = route
  if (log === undefined || path === PRODUCE_PATH) return response
  let result = SUCCESS
  try {
    return await response
  } catch (error) {
    result = `HTTP ${error instanceof HttpError ? error.status : 500}`
    throw error
  } finally {
    const principal = user === null ? NOT_LOGGED_IN : principalText(userPrincipal(user.identity.name ?? ANONYMOUS.name))
    const object = await objectOf(route, request, user)
    log.write(`Console ${method} ${path}`, { principal, client: request.clientAddress }, { object, result })
  }
}

async function objectOf({ method, path }: ConsoleRoute, request: HttpRequest, user: User | null): Promise<string> {
  const [, namesOf] = OBJECTS.find(([prefix]) => path.startsWith(prefix)) ?? []
  if (namesOf === undefined) return 'cluster'
  // Look only where the route does, so that a client cannot have another object logged than the one it changes.
  const isInQuery = method === 'DELETE' || path.startsWith('/api/subject')
  // Do not spend memory on the body of a client that has not logged in.
  const readBody = () => (user === null ? null : request.json().catch(() => null))
  const fields = isInQuery ? Object.fromEntries(request.query) : Object(await readBody())
  const names = Object.entries(namesOf(fields)).filter(
    ([, name]) => typeof name === 'string' || typeof name === 'number',
  )
  return names.map(pair => pair.join(' ')).join(', ') || 'cluster'
}

function pick(fields: Fields, names: readonly string[]): Fields {
  return Object.fromEntries(names.map(name => [name, fields[name]]))
}
