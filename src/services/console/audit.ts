import { HttpError } from '../../base/http.js'
import { type AuditLog, NOT_LOGGED_IN, SUCCESS } from '../../request/audit/audit-log.js'
import { ANONYMOUS, principalText, userPrincipal } from '../../security/principal.js'
import type { HttpRequest, HttpResponse } from '../http/route.js'
import type { ConsoleRoute } from './route.js'
import type { User } from './user.js'

/** Requests to this path are not audited, because producing a record is not an administrative change. */
const PRODUCE_PATH = '/api/messages'

type Fields = Readonly<Record<string, unknown>>

/** The request fields that name the changed resource, by path. Other fields are not logged: they may be passwords. */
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
 * Writes an audit log line for a console request that may change the cluster, once the response is ready. The broker
 * also logs the change, but with the console's address. Only the line written here has the browser's address.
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
  // Read the resource's name from the same place as the route: the query or the body. Otherwise a client could change
  // one resource and have a different one logged.
  const isInQuery = method === 'DELETE' || path.startsWith('/api/subject')
  // To save memory, do not read the request body unless the client has signed in.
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
