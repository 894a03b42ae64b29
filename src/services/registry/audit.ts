import { type AuditLog, NOT_LOGGED_IN, SUCCESS } from '../../request/audit/audit-log.js'
import { principalText } from '../../security/principal.js'
import type { Caller } from '../http/logins.js'
import type { HttpRequest, HttpResponse, Route } from '../http/route.js'

/** The action of each route that changes the registry. A route that is missing here is logged by its pattern. */
const ACTIONS: Readonly<Record<string, string>> = {
  'POST /subjects/:subject/versions': 'RegisterSchema',
  'POST /subjects/:subject/versions/:version/tags': 'TagSchema',
  'DELETE /subjects/:subject/versions/:version': 'DeleteSchemaVersion',
  'DELETE /subjects/:subject': 'DeleteSubject',
  'PUT /config/:subject?': 'SetRegistryConfig',
  'DELETE /config/:subject?': 'DeleteRegistryConfig',
  'PUT /mode/:subject?': 'SetRegistryMode',
  'DELETE /mode/:subject?': 'DeleteRegistryMode',
}
/** The routes that change nothing. */
const READING = /^(GET |POST \/compatibility\/|POST \/subjects\/:subject$|POST \/$)/
const FLAGS = ['permanent', 'force', 'recursive']
/** The fields of a response that are logged. Others, such as a schema or its rules, may contain secrets. */
const FIELDS = ['id', 'version', 'mode', 'compatibility']

/** Wraps a route so that it writes to the audit log, unless it only reads. */
export function withAudit(
  route: Route,
  log: Pick<AuditLog, 'write'>,
  callerOf: (request: HttpRequest) => Caller | undefined,
): Route {
  const pattern = `${route.method} ${route.path.replace('/contexts/:context', '')}`
  if (READING.test(pattern)) return route
  const handle = async (request: HttpRequest) => {
    let response: HttpResponse = { status: 500 }
    try {
      response = await route.handle(request)
      return response
    } finally {
      const caller = callerOf(request)
      const principal = caller === undefined ? NOT_LOGGED_IN : principalText(caller.principal)
      const actor = { principal, client: caller?.clientAddress ?? request.clientAddress }
      log.write(ACTIONS[pattern] ?? pattern, actor, describe(route, request, response))
    }
  }
  return { ...route, handle }
}

function describe({ method }: Route, { params, query }: HttpRequest, { status, body }: HttpResponse) {
  const { subject, context, version } = params
  const isSuccess = status === 200
  // The response to a deletion has the old values, which would read like new ones.
  const hasNewValues = isSuccess && method !== 'DELETE' && typeof body === 'string' && body.startsWith('{')
  const fields: Record<string, unknown> = hasNewValues ? JSON.parse(body) : {}
  const values = [
    ['context', context],
    ['version', version],
    ...FLAGS.map(name => [name, query.get(name)]),
    ...FIELDS.map(name => [name === 'version' && version ? 'newVersion' : name, fields[name]]),
  ]
  return {
    object: subject ? `subject ${subject}` : 'registry',
    details: values.filter(([, value]) => value != null).map(pair => pair.join('=')),
    result: isSuccess ? SUCCESS : `HTTP ${status}`,
  }
}
